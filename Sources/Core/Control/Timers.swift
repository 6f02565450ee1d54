import Cluster
import Raft

/// A condition that must hold for some time before the controllers act on it.
enum Condition: Hashable, Comparable, Sendable {
  case engineAway(node: String)
  case balancerFailed(node: String)
  case takesTasks(node: String)
  case outOfTouch(node: String)
  /// The node reports that it does not hear the leader.
  case deaf(node: String)
  case zonesCut(String, String)
  /// A worker reports a changed description.
  case workerChanged(node: String)

  case healthy(TaskID)
  case notServing(TaskID)
  case starting(TaskID)
  case failed(TaskID)
  /// The task's replacement serves.
  case replaced(TaskID)
  /// The service has unhealthy tasks, and none of its hung containers is being stopped.
  case noHungOrphan(ServiceName)
  /// All tasks of the service are behind failed load balancers, and another node could take one.
  case mayLeaveBalancer(ServiceName)
  case done(TaskID)
  case jobTaskRunning(TaskID)
  /// A node does not reach any task of a service that a job observes.
  case unreached(ServiceName, from: String)

  /// A run of `docker stack deploy` has written nothing since this entry.
  case deploymentSilent(UInt64, since: UInt64)
  /// The rollout is stalled at this number of updated places.
  case rolloutStalled(ServiceName, to: UInt64, updated: Int)
  /// The next places could be updated.
  case rolloutMayGoOn(ServiceName, updated: Int)
  case rolloutComplete(ServiceName, to: UInt64)

  case primaryDown(database: String)
  case primaryUnreached(database: String)
  case secondaryStarting(database: String)
  case secondaryMissing(database: String)
  /// A copy that has to catch up stays at these positions.
  case secondaryStalled(database: String, received: UInt64, replayed: UInt64)
  case secondaryDamaged(database: String)
  case successorUncompared(database: String)
  case positionMoved(database: String)
  case promoting(database: String, epoch: UInt64)
  case onlyCopyFailing(database: String, node: String)
  case switching(database: String)
  case shuttingDown(database: String)
  case stoppedForSwitchover(database: String)
  case outsideLost(database: String)
  case awaitsMediator(database: String)
  /// The primary could go on alone, but its site would be served from the secondary's zone.
  case siteElsewhere(database: String)
  case databaseSteady(database: String, epoch: UInt64)
  case volumeSteady(volume: String, node: String)
  /// The search for a new volume's data has not ended.
  case volumeSearched(volume: String)
  /// A mount of a shared volume in force finds no files.
  case volumeUnfilled(volume: String)
  /// Something keeps a shared volume's fill from beginning.
  case fillHeldUp(volume: String)
  /// The next attempt of a fill could begin.
  case fillFailed(volume: String, failures: Int)
  /// The node of an empty volume's fill cannot work on it, and another node could.
  case fillUnattended(step: String)
  /// The cluster's backup lacks a change, or has failed, since this run.
  case exportDue(after: Index)
  case exportRuns(Index)
  /// The run's node does not report that it works on it.
  case exportUnheard(token: String)
  /// The log has this time for a `ClusterOperation.Deadline`.
  case deadline(String, elapsed: Duration)
  /// A step of a volume's backup waits for its database.
  case databaseAwaited(step: String)

  /// Another node is fitter than the holder.
  case ingressMayMove(stack: String, generation: UInt64)
  /// Another node is fitter, and visitors may not reach the holder at all.
  case ingressUnreached(stack: String, generation: UInt64)
  /// No node is fitter than the holder.
  case ingressSteady(stack: String, generation: UInt64)
  /// No other guard hears that of the holder.
  case ingressUnheard(stack: String)
  case ingressRequested(stack: String)
  /// The ingress's holder is drained and another node could take it, while a job has to follow the holder.
  case ingressLeaving(stack: String, generation: UInt64)
  /// The jobs of the move have succeeded.
  case ingressRerouted(stack: String, generation: UInt64)
  case ingressHandover(stack: String, generation: UInt64)
  /// The former holder has no connections left.
  case ingressIdle(stack: String)
  case certificateDue(String)
  case certificateOutdated(ServiceName)
  case routeDraining(String, since: UInt64)
  case routeFollowed(String, since: UInt64)

  case cachesMoved
  /// The cache is the next of its stack to be flushed after an update.
  case flushIsNext(cache: String)
  /// A backend is down while the cache awaits that flush.
  case flushIsHeld(cache: String)
  /// The stale cache's task is not being replaced, while so many tasks of its service are stale.
  case cacheKept(TaskID, stale: Int, patience: Duration)
  case toleranceLeased(replacedAt: UInt64)
}

/// Tracks how long conditions have held. A condition that is not checked during a whole pass has ended.
struct Timers: Hashable, Sendable {
  private struct Timer: Hashable, Sendable {
    let since: Instant
    /// Whether the timer was read in the current pass.
    var wasAsked = true
  }

  private var timers = SortedMap<Condition, Timer>()
  private var now = Instant.origin

  mutating func begin(at instant: Instant) {
    now = instant
    timers.updateAll { $0.wasAsked = false }
  }

  /// How long the condition has held in consecutive passes; zero the first time.
  mutating func duration(of condition: Condition) -> Duration {
    var since: Instant?
    timers.update(condition) { timer in
      timer.wasAsked = true
      since = timer.since
    }
    if let since { return now - since }
    timers[condition] = Timer(since: now)
    return .zero
  }

  /// Whether the condition has held for `duration`. If not, schedules a pass for when it will have.
  mutating func hasHeld(_ condition: Condition, for duration: Duration, _ pass: inout ControllerPass) -> Bool
  {
    let held = self.duration(of: condition)
    guard held < duration else { return true }
    pass.wait(until: now + Duration(nanoseconds: duration.nanoseconds - held.nanoseconds))
    return false
  }

  /// Whether the condition held in this pass or the one before. Asking does not prolong it.
  func isRunning(_ condition: Condition) -> Bool { timers.has(condition) }

  mutating func forget(_ condition: Condition) { timers[condition] = nil }

  mutating func forgetUnused() { timers.removeAll { _, timer in !timer.wasAsked } }
}
