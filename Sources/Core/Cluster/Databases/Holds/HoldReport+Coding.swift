import Raft
public import WireFormat

extension HoldReport: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &stops)
    coder.field(2, &holds)
    coder.skipUnknownFields()
  }
}

extension HoldReport.Hold: WireRecord {
  public static let blank = Self(stop: .blank, services: [], running: nil)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &stop)
    coder.field(2, &services)
    coder.field(3, &running)
    coder.field(4, &partlyHeld)
    coder.field(5, &isClosed)
    coder.skipUnknownFields()
  }
}

extension PlannedStop: WireRecord {
  public static let blank = Self(id: .blank, phase: .preparing)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id)
    phase = Phase(rawValue: coder.value(2, phase.rawValue)) ?? .stopping
    coder.skipUnknownFields()
  }
}

extension PlannedStop.ID: WireRecord {
  public static let blank = Self(database: "", epoch: 0, isPrimary: false)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &database)
    coder.field(2, &epoch)
    cause = PlannedStop.Cause(wireValue: coder.value(3, cause.wireValue))
    coder.field(4, &isPrimary)
    coder.skipUnknownFields()
  }
}

extension PlannedStop.Cause {
  /// On the wire, a restart is the ID of its request, and a switchover is 0.
  fileprivate var wireValue: Index {
    switch self {
    case .switchover: 0
    case .restart(let request): request
    }
  }

  fileprivate init(wireValue: Index) {
    self = wireValue == 0 ? .switchover : .restart(request: wireValue)
  }
}
