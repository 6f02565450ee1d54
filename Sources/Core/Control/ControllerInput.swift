public import Cluster
public import Raft

/// Control: the leader's controllers, as pure functions from the committed state and the nodes' reports to
/// intents that move the cluster towards the desired state. Every decision is committed before it takes
/// effect, so a later leader can continue the work.

/// The input of one controller pass.
public struct ControllerInput: Sendable {
  /// The state is on the heap, because the scheduler and each plan hold the input.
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
  /// The state's index in this leader's first pass. It has seen the whole life of a task that a later entry placed.
  public var watchedAfter = Index.max
  /// The leader's own node.
  public var leader = ""
  /// Whether the pass evaluates its assertions: see `Controllers.failedAssertion`.
  public var checksAssertions = false
  /// The index is built at the start of a pass.
  var index = TaskIndex.empty
  var cut: ZoneCut?
  /// The nodes that have not heard the leader for `databaseManagerGrace`.
  var longDeaf: [String] = []
  /// The nodes whose load balancer has failed: see `Controllers.nodesWithFailedBalancer`.
  var failedBalancers: [String] = []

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
  func hasHeard(_ node: String) -> Bool {
    guard let heardAt = heard[node] else { return false }
    return heardAt >= listeningSince
  }

  /// How long a node has been silent during this leadership. A leader hears every manager several times a
  /// second.
  func silenceAsLeader(of node: String) -> Duration {
    min(silence(of: node), now - leadingSince)
  }

  /// Whether an operation stops waiting for a node. A manager that returns in time does the work again. One that is heard
  /// but does not hear the leader learns of no further step, so it is absent too.
  func isAbsent(_ node: String, _ settings: ControlSettings) -> Bool {
    silence(of: node) >= max(settings.databaseManagerGrace, settings.nodeLostAfter) || longDeaf.contains(node)
  }

  /// The node's last report; nil if the node has been silent for `limit`.
  func report(of node: String, within limit: Duration) -> Report? {
    silence(of: node) < limit ? reports[node] : nil
  }

  /// The nodes without an engine: see `TaskIndex.engineless`.
  var engineless: [String] { index.engineless }

  /// The task's phase: see `TaskIndex.phase(of:)`.
  func phase(of task: DesiredTask) -> TaskReport.Phase? { index.phase(of: task) }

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
