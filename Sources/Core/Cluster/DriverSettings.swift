/// Tells a node's drivers what to observe. Drivers start with the default value.
public struct DriverSettings: Hashable, Sendable {
  /// The databases in the log, sorted.
  public var databases: [String] = []
  /// The databases that are changing roles, so that their observations are awaited.
  public var movingDatabases: [String] = []
  /// Nil while no request is held.
  public var hold: HoldPlan?
  /// The caches that run in this node's containers. Nil while the containers cannot be seen: the driver keeps the
  /// endpoints that it has.
  public var caches: [CacheEndpoint]?
  /// Nil while the node has no active cluster network.
  public var dataPath: DataPathTargets?

  public init() {}
}
