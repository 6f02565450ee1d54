public import Cluster
public import Raft

/// Control: the leader's controllers, as pure functions from the committed state and the nodes' reports to
/// intents that move the cluster towards the desired state. Every decision is committed before it takes
/// effect, so a later leader can continue the work.

/// The input of one controller pass.
public struct ControllerInput: Sendable {
  /// On the heap, because the scheduler and each plan hold the input.
  @Indirect public var state: State
  /// The last report of each node, by node.
  public var reports: SortedMap<String, Report>
  /// When each node was last heard from. A node that was never heard counts from `listeningSince`.
  public var heard: SortedMap<String, Instant>
  public var listeningSince: Instant
  /// When this manager became the leader. Before that, not every node contacted it often.
  public var leadingSince: Instant
  public var now: Instant
  /// The leader's wall clock at `now`, in milliseconds since 1970; 0 if it is unknown. Only schedules depend on it.
  public var wallClockMilliseconds: Int64 = 0
  /// When this manager last found a leader after it had known none for `nodeLostAfter`, or after its start.
  public var leaderlessUntil: Instant?
  /// By node, since when its reports have shown each task as ended, also under earlier leaders. Looked up only.
  public var endedSince: [String: [TaskID: Instant]] = [:]
  /// The leader's own node.
  public var leader = ""
  /// Whether the pass evaluates its assertions: see `Controllers.failedAssertion`.
  public var checksAssertions = false
  /// Built at the start of a pass.
  var index = TaskIndex.empty
  var cut: ZoneCut?

  public init(
    state: State, reports: SortedMap<String, Report>, heard: SortedMap<String, Instant>,
    listeningSince: Instant, leadingSince: Instant, now: Instant
  ) {
    self.state = state
    self.reports = reports
    self.heard = heard
    self.listeningSince = listeningSince
    self.leadingSince = leadingSince
    self.now = now
  }

  /// How long a node has been silent.
  public func silence(of node: String) -> Duration {
    now - max(heard[node] ?? listeningSince, listeningSince)
  }

  /// The minimum age of a node's last report, including any pause of this manager.
  func age(of node: String) -> Duration { now - (heard[node] ?? listeningSince) }

  /// Whether a node has been heard since `listeningSince`.
  func hasHeard(_ node: String) -> Bool { heard[node].map { $0 >= listeningSince } ?? false }

  /// How long a node has been silent during this leadership. A leader hears every manager several times a
  /// second.
  func silenceAsLeader(of node: String) -> Duration {
    min(silence(of: node), now - leadingSince)
  }

  /// The node's last report; nil if the node has been silent for `limit`.
  func report(of node: String, within limit: Duration) -> Report? {
    silence(of: node) < limit ? reports[node] : nil
  }

  /// See `TaskIndex.engineless`.
  var engineless: [String] { index.engineless }

  /// See `TaskIndex.phase(of:)`.
  func phase(of task: Task) -> TaskReport.Phase? { index.phase(of: task) }

  /// The copies on the nodes that were heard within `limit`.
  func copies(of database: Database, within limit: Duration) -> DatabaseCopies {
    var copies = DatabaseCopies(database)
    for (node, report) in reports { copies.add(report, isFresh: silence(of: node) < limit) }
    return copies
  }

  func database(_ name: String, on node: String) -> DatabaseObservation? {
    reports[node]?.databases.first { $0.database == name }
  }
}

/// The controllers' timeouts. They only bound waiting; none decides who may write.
public struct ControlSettings: Hashable, Sendable {
  /// A node that is silent for so long is lost, and its tasks are replaced.
  public var nodeLostAfter: Duration = .seconds(2)
  /// A node's report counts for this long after the node was last heard. A dead node that is not yet marked
  /// lost must not justify stopping tasks that serve elsewhere.
  public var nodeHeardWithin: Duration = .seconds(1)
  /// Tasks are replaced when their node's container engine is unreachable for this long. An engine upgrade
  /// takes less.
  public var engineAwayWithin: Duration = .seconds(30)
  /// A task counts as done if its node is still up this long after the task ended.
  public var doneAfter: Duration = .seconds(10)
  /// A primary whose node is silent for so long is replaced by its secondary.
  public var databaseFailoverAfter: Duration = .milliseconds(600)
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
  /// A purge's second pass is complete once its manager has run for this long: a minute for the slowest fetch
  /// in progress (`VarnishCache.Configuration`), plus a margin to notice.
  public var secondPassWithin: Duration = .seconds(65)

  public init() {}
}
