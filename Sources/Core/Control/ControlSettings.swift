public import Cluster
public import Timing

/// The controllers' timeouts. They only bound waiting; none decides who may write.
public struct ControlSettings: Hashable, Sendable {
  /// The tolerance: see `tolerating(_:)`.
  public private(set) var tolerance = Tolerance.shortest
  /// A manager that is silent for so long gets no new role, but keeps those that it has.
  public private(set) var suspectAfter = Tolerance.shortest.duration
  /// Whether the node's configuration sets `nodeLostAfter`, which then wins over the tolerance.
  public var overridesNodeLost = false
  /// Whether the node's configuration sets `databaseFailoverAfter`, which then wins over the tolerance.
  public var overridesFailover = false
  /// A node that is silent for so long is lost, and its tasks are replaced.
  public var nodeLostAfter = Tolerance.shortest.nodeLostAfter
  /// A node's report counts for this long after the node was last heard. A dead node that is not yet marked
  /// lost must not justify stopping tasks that serve elsewhere.
  public var nodeHeardWithin: Duration = .seconds(1)
  /// Tasks are replaced when their node's container engine is unreachable for this long. An engine upgrade
  /// takes less.
  public var engineAwayWithin: Duration = .seconds(30)
  /// A task counts as done if its node is still up this long after the task ended.
  public var doneAfter: Duration = .seconds(10)
  /// A primary whose node is silent for so long is replaced by its secondary.
  public var databaseFailoverAfter = Tolerance.shortest.duration
  /// While the secondary still reaches the primary's server, the primary's manager may be silent this long.
  public var databaseManagerGrace: Duration = .seconds(30)
  /// The longest that a flapping node is kept from becoming the secondary again; zero turns damping off.
  public var databaseFlapHoldLimit: Duration = .seconds(30)
  /// A primary whose node alone has lost the outside for this long hands over to its secondary.
  public var databaseOutsideAfter: Duration = .seconds(10)
  /// A switchover waits this long for the old primary's shutdown checkpoint, which only saves it a rewind.
  public var shutdownCheckpointWithin: Duration = .seconds(2)
  /// A primary whose server is down for so long, though its manager reports, is replaced by its secondary.
  public var databaseRestartWithin: Duration = .seconds(5)
  /// A secondary that must take over is promoted anyway after it has been starting for this long.
  public var databaseStartWithin: Duration = .seconds(30)
  /// A switchover that has not stopped the old primary by then is abandoned.
  public var switchoverWithin: Duration = .seconds(30)
  /// A zone that has been back for so long gets its share of the tasks again.
  public var rebalanceAfter: Duration = .seconds(30)
  /// A rollout without any progress for so long has failed.
  public var progressWithin: Duration = .seconds(600)
  /// Caches' positions are committed at most so often.
  public var cachePositionInterval: Duration = .seconds(1)

  public init() {}

  /// The time between the suspicion of a node and its failover.
  var suspicionLasts: Duration {
    Duration(nanoseconds: databaseFailoverAfter.nanoseconds - suspectAfter.nanoseconds)
  }

  /// Adapts a node's configured settings, which suit the shortest tolerance, to that of the cluster.
  public func tolerating(_ tolerance: Tolerance) -> ControlSettings {
    var result = self
    result.tolerance = tolerance
    result.suspectAfter = databaseFailoverAfter
    if !overridesNodeLost { result.nodeLostAfter = max(nodeLostAfter, tolerance.nodeLostAfter) }
    if !overridesFailover { result.databaseFailoverAfter = max(databaseFailoverAfter, tolerance.duration) }
    return result
  }
}
