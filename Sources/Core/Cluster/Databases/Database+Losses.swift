extension Database {
  public enum Role: Hashable, Sendable {
    case primary, secondary
  }

  /// A reason for which the leader leaves a database in sync waiting for a lost server.
  public enum LossObstacle: Hashable, Sendable, CustomStringConvertible {
    case paused
    case inDoubt
    case neverRelaxes

    public var description: String {
      switch self {
      case .paused: "it is paused, so it does not fail over"
      case .inDoubt: "since the recovery, nobody knows whether its secondary has all commits"
      case .neverRelaxes: "its commits wait for the secondary (relax_after: never)"
      }
    }
  }

  /// Why the other server does not go on alone when the node of this one is lost; nil if it does.
  public func obstacle(toLosing role: Role) -> LossObstacle? {
    switch role {
    case .primary: isPaused ? .paused : isInDoubt ? .inDoubt : nil
    case .secondary: specification.relaxAfter == nil ? .neverRelaxes : nil
    }
  }
}
