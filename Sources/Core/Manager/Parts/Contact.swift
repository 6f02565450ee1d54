import Cluster
import Raft

/// When this manager last heard its peers and the leader, and the messages that it holds back for them.
struct Contact: Sendable {
  /// When each node was last heard from, whatever it said.
  var heard = SortedMap<String, Instant>()
  /// The feature level that each other manager last announced.
  var levels = SortedMap<NodeID, UnderstoodLevel>()
  /// Silence counts from here at the earliest: the start, or the end of a pause of half the tolerance.
  var listeningSince: Instant
  /// Likewise, but also for a pause that is short beside the tolerance.
  var runningSince: Instant
  /// Likewise, but only a late step counts as a pause: without heartbeats a manager idles between its reports.
  var awakeSince: Instant
  var lastStep: Instant
  /// Whether the state has been current at some time since the start. Until then this node leaves its
  /// containers and servers alone, because the restored state may be stale.
  var hasBeenCurrent = false
  /// When the state was last known to be the cluster's: the leader, or the majority that this leader has, was heard.
  var confirmedAt: Instant
  /// When contact was last regained: after the start, after an absence long enough to count as lost, or with
  /// a new leader.
  var returnedAt: Instant
  /// The end of the last period without a leader that was long enough to hide the loss of a node.
  var leaderlessUntil: Instant?
  var leases = LeaseRenewal()
  var lapse = LeaseLapse()
  /// Only a leader adds to them, but they are still sent after its term has ended.
  var heldAppends = HeldAppends()

  init(at now: Instant) {
    listeningSince = now
    runningSince = now
    awakeSince = now
    lastStep = now
    confirmedAt = now
    returnedAt = now
  }
}
