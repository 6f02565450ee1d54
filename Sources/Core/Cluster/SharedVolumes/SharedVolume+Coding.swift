public import WireFormat

extension SharedVolume: WireRecord {
  public static let blank = Self(stack: "", specification: .blank, secret: "", generation: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &stack)
    coder.field(2, &specification)
    coder.field(3, &secret)
    coder.field(4, &isDeclared)
    coder.field(5, &generation)
    coder.field(6, &data)
    coder.field(7, &isInForce)
    coder.field(8, &fill)
    coder.field(9, &isDeleted)
  }
}

extension SharedVolume.DataIdentity: WireRecord {
  static let blank = Self(systemIdentifier: 0, since: 0)

  mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &systemIdentifier)
    coder.field(2, &since)
  }
}

extension SharedVolume.Fill: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &attempt)
    coder.field(2, &failures)
    coder.field(3, &lastFailure)
    coder.field(4, &stopsInVain)
  }
}

extension SharedVolume.Attempt: WireRecord {
  public static let blank = Self(id: 0, token: "", node: "", phase: .copying)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id)
    coder.field(2, &token)
    coder.field(3, &node)
    coder.field(4, &origin)
    coder.field(5, &phase)
    coder.field(6, &stopsServices)
  }
}

extension SharingChange: WireRecord {
  public static let blank = delete

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a change of a shared volume") {
      $0.add(1, .delete)
      $0.add(2, at: 1, Self.beginAttempt) { if case .beginAttempt(let node) = $0 { node } else { nil } }
      $0.add(3, at: 1, 2, Self.endStep) {
        if case .endStep(let id, let outcome) = $0 { (id, outcome) } else { nil }
      }
      $0.add(4, at: 1, 2, Self.found) {
        if case .found(let generation, let isFilled) = $0 { (generation, isFilled) } else { nil }
      }
      $0.add(5, .deleted)
    }
  }
}

extension MountObservation: WireRecord {
  public static let blank = Self(
    id: SharedMount.ID(source: "", generation: 0), instance: "", address: "", condition: .starting)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id.source)
    coder.field(2, &id.generation)
    coder.field(3, &instance)
    coder.field(4, &address)
    coder.field(5, &condition)
    coder.field(6, &message)
    coder.field(7, &usedBytes)
    coder.field(8, &root)
    coder.skipUnknownFields()
  }
}

extension SharedVolume.Attempt.Phase: WireRepresentable {}
extension MountObservation.Condition: WireRepresentable {}
