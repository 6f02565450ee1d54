import Timing
public import WireFormat

extension VolumeState: WireRecord {
  public static let blank = Self(stack: "", specification: .blank)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &stack)
    coder.field(2, &specification)
    coder.field(3, &backups)
    coder.field(4, &awaitsRestore)
    coder.field(10, &expected)
  }
}

extension VolumeMove: WireRecord {
  public static let blank = Self(id: 0, token: "", from: "", to: "", services: [], storage: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id)
    coder.field(2, &token)
    coder.field(3, &from)
    coder.field(4, &to)
    coder.field(5, &services)
    coder.field(6, &storage)
    coder.field(7, &phase)
    coder.field(8, &stoppedMilliseconds)
    coder.field(9, &outcome)
    coder.field(20, &isInstalled)
  }
}

extension StaleCopy: WireRecord {
  public static let blank = Self(token: "", node: "", storage: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &token)
    coder.field(2, &node)
    coder.field(3, &storage)
  }
}

extension VolumeChange: WireRecord {
  public static let blank = hold(stack: "", false)

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a volume change") {
      $0.add(1, at: 1, 2, Self.backup) {
        if case .backup(let volume, let change) = $0 { (volume, change) } else { nil }
      }
      $0.add(2, at: 1, 2, Self.move) {
        if case .move(let service, let node) = $0 { (service, node) } else { nil }
      }
      $0.add(3, Self.cancelMove) { if case .cancelMove(let service) = $0 { service } else { nil } }
      for (number, owner) in [(4, HoldOwner.unnamed), (30, .recovery)] {
        $0.add(number, at: 1, 2, { .hold(stack: $0, $1, owner: owner) }) {
          if case .hold(let stack, let isHeld, owner) = $0 { (stack, isHeld) } else { nil }
        }
      }
      $0.add(5, at: 1, 2, Self.endStep) {
        if case .endStep(let id, let outcome) = $0 { (id, outcome) } else { nil }
      }
      $0.add(6, at: 1, 2, Self.accept) {
        if case .accept(let source, let node) = $0 { (source, node) } else { nil }
      }
      $0.add(7, at: 1, 2, Self.confirm) {
        if case .confirm(let confirmation, let node) = $0 { (confirmation, node) } else { nil }
      }
      $0.add(8, at: 1, Self.forget) { if case .forget(let source) = $0 { source } else { nil } }
      $0.add(9, at: 1, Self.endSearches) { if case .endSearches(let results) = $0 { results } else { nil } }
      $0.add(10, at: 1, 2, Self.shared) {
        if case .shared(let source, let change) = $0 { (source, change) } else { nil }
      }
      $0.add(20, Self.beginBatch) { if case .beginBatch(let goal) = $0 { goal } else { nil } }
      $0.add(21, Self.cancelBatch) { if case .cancelBatch(let id) = $0 { id } else { nil } }
      $0.add(22, at: 1, 2, Self.advanceBatch) {
        if case .advanceBatch(let id, let summary) = $0 { (id, summary) } else { nil }
      }
    }
  }
}

extension VolumeStepReport: WireRecord {
  public static let blank = Self(id: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id)
    coder.field(2, &progress)
    coder.field(3, &outcome)
    coder.skipUnknownFields()
  }
}

extension VolumeMove.Phase: WireRepresentable {}
extension HoldOwner: WireRepresentable {}
