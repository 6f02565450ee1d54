public import WireFormat

extension DatabaseChange: WireRecord {
  public static let blank = pause

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a database change") {
      $0.add(1, at: 1, Self.restart) { if case .restart(let nodes) = $0 { nodes } else { nil } }
      $0.add(2, Self.reinit) { if case .reinit(let node) = $0 { node } else { nil } }
      $0.add(3, .pause)
      $0.add(4, .resume)
      $0.add(5, .remove)
      $0.add(6, Self.validated) { if case .validated(let verdict) = $0 { verdict } else { nil } }
      $0.add(7, at: 1, 3, { request, node in node.map { .completed(request: request, node: $0) } }) {
        if case .completed(let request, let node) = $0 { (request, Optional(node)) } else { nil }
      }
      $0.add(8, .cancelReinit)
      $0.add(9, Self.failed) { if case .failed(let epoch) = $0 { epoch } else { nil } }
      $0.add(10, .recovered)
      $0.add(11, at: 2, 3, Self.acknowledged) {
        if case .acknowledged(let epoch, let position) = $0 { (epoch, position) } else { nil }
      }
      $0.add(12, at: 1, 3, { epoch, node in node.map { .conflict(epoch: epoch, with: $0) } }) {
        if case .conflict(let epoch, let node) = $0 { (epoch, Optional(node)) } else { nil }
      }
      $0.add(58, Self.maintenance) { if case .maintenance(let change) = $0 { change } else { nil } }
    }
  }
}

extension ParameterChange: WireRecord {
  public static let blank = Self(id: 0, parameters: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id)
    coder.field(2, &parameters)
    coder.field(3, &rejection)
  }
}

extension ParameterVerdict: WireRecord {
  public static let blank = Self(change: 0, rejection: nil)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &change)
    coder.field(2, &rejection)
  }
}

extension DatabaseRequest: WireRecord {
  public static let blank = Self(id: 0, kind: .restart, nodes: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id)
    coder.field(2, &kind)
    coder.field(3, &nodes)
  }
}

extension RemovedDatabase: WireRecord {
  public static let blank = Self(epoch: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &epoch)
  }
}

extension DatabaseTransition: WireRecord {
  public static let blank = Self(index: 0, wallClockMilliseconds: 0, epoch: 0, mode: .waiting, reason: nil)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &index)
    coder.field(2, &wallClockMilliseconds)
    coder.field(3, &epoch)
    coder.field(4, &mode)
    coder.field(5, &reason)
    mode = mode.stored(with: reason)
  }
}

extension DatabaseTransition.Reason: WireRepresentable {}
extension DatabaseRequest.Kind: WireRepresentable {}
