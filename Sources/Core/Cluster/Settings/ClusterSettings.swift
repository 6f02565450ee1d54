public import Raft
public import WireFormat

/// The settings that are equal on all nodes. The defaults are the behaviour of the releases without them.
public struct ClusterSettings: Hashable, Sendable {
  /// A longer tolerance that a guard may still be using.
  public struct FormerTolerance: Hashable, Sendable {
    public var tolerance: Tolerance
    /// The entry that last changed the tolerance.
    public var replacedAt: Index
  }

  /// The tolerance that the operator has chosen. The guards get it with their next lease.
  public private(set) var tolerance = Tolerance.shortest
  /// Nil once every guard has the chosen tolerance.
  public private(set) var formerTolerance: FormerTolerance?

  public init() {}

  /// The tolerance of the controllers. It is never shorter than that of a guard, which would fence too late.
  public var toleranceInForce: Tolerance { formerTolerance?.tolerance ?? tolerance }

  mutating func apply(_ change: SettingsChange, at index: Index) -> Outcome {
    switch change {
    case .initialize(let new), .tolerance(let new):
      guard (Tolerance.shortest...Tolerance.longest).contains(new) else {
        return .refused(
          reason: "the tolerance must be between \(Tolerance.shortest) and \(Tolerance.longest), not \(new)")
      }
      guard new != tolerance else { return .unchanged }
      formerTolerance =
        new < toleranceInForce ? FormerTolerance(tolerance: toleranceInForce, replacedAt: index) : nil
      tolerance = new
    case .endFormerTolerance(let replacedAt):
      guard formerTolerance?.replacedAt == replacedAt else { return .unchanged }
      formerTolerance = nil
    }
    return .accepted
  }
}

extension ClusterSettings: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &tolerance, unless: .shortest)
    coder.field(2, &formerTolerance)
  }
}

extension ClusterSettings.FormerTolerance: WireRecord {
  public static let blank = Self(tolerance: .blank, replacedAt: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &tolerance)
    coder.field(2, &replacedAt)
  }
}
