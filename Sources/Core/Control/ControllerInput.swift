public import Cluster
public import Raft

/// Control: what the leader decides. Pure: from the committed state and the nodes' reports to the intents that
/// bring the cluster nearer to what is wanted. Every decision is committed before it has an effect, so a later
/// leader goes on where this one was.

/// What the leader looks at when it decides.
public struct ControllerInput: Sendable {
  public var state: State
  /// The last report of each node, by node.
  public var reports: SortedMap<String, Report>
  /// When each node was last heard from, by node; a node never heard from counts from when this manager began
  /// to listen.
  public var heard: SortedMap<String, Instant>
  public var listeningSince: Instant
  /// Since when this manager leads: before that not everyone spoke to it often.
  public var leadingSince: Instant
  public var now: Instant
  /// The leader's wall clock at `now`, in milliseconds since 1970; 0 if it is unknown. Only schedules depend on it.
  public var wallClockMilliseconds: Int64 = 0
  /// The leader's own node.
  public var leader = ""
  /// Nodes whose container engine has been away for so long that their tasks count as lost.
  var engineless: [String] = []
  /// Built at the start of a pass.
  var index = TaskIndex()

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

  /// For how long nothing has been heard from a node.
  public func silence(of node: String) -> Duration {
    now - max(heard[node] ?? listeningSince, listeningSince)
  }

  /// How old what a node has said is at least, whatever this manager did meanwhile.
  func age(of node: String) -> Duration { now - (heard[node] ?? listeningSince) }

  /// Whether anything has been heard from a node since this manager listens.
  func hasHeard(_ node: String) -> Bool { heard[node].map { $0 >= listeningSince } ?? false }

  /// For how long a node has kept silent towards this leader, who hears every manager several times a second.
  func silenceAsLeader(of node: String) -> Duration {
    min(silence(of: node), now - leadingSince)
  }

  /// The last report of a node, if it is not silent: what it says is still so.
  func report(of node: String, within limit: Duration) -> Report? {
    guard silence(of: node) < limit else { return nil }
    return reports[node]
  }

  /// How a task is, as its node last said; nil when the node has not spoken of it. What is done stays so.
  /// A message lacks the container's output, because decisions quote it in the log.
  func phase(of task: Task) -> TaskReport.Phase? {
    if task.isDone { return .ended(succeeded: !task.hasFailed, message: "") }
    let phase = index.phase(of: task)
    guard case .ended(let succeeded, let message)? = phase else { return phase }
    return .ended(succeeded: succeeded, message: ContainerObservation.withoutOutput(message))
  }

  func database(_ name: String, on node: String) -> DatabaseObservation? {
    reports[node, \.databases]?.first { $0.database == name }
  }
}

/// The times the controllers keep. All are bounds on waiting; none decides who may write.
public struct ControlSettings: Hashable, Sendable {
  /// A node that is silent for so long is lost, and its tasks are replaced.
  public var nodeLostAfter: Duration = .seconds(2)
  /// What a node has said counts for so long after it was last heard: one that has gone, and is not lost yet, must not
  /// be the reason to take away what serves elsewhere.
  public var nodeHeardWithin: Duration = .seconds(1)
  /// Tasks are replaced whose node's container engine does not answer for so long: an upgrade of it takes less.
  public var engineAwayWithin: Duration = .seconds(30)
  /// A job has done its work when its node is still there so long after it ended.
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
  /// A secondary that is to take over and has been starting for so long is promoted all the same.
  public var databaseStartWithin: Duration = .seconds(30)
  /// A switchover that has not stopped the old primary by then is given up.
  public var switchoverWithin: Duration = .seconds(30)
  /// A zone that has been back for so long gets its share of the tasks again.
  public var rebalanceAfter: Duration = .seconds(30)
  /// A rollout without any progress for so long has failed.
  public var progressWithin: Duration = .seconds(600)
  /// Caches' positions are committed at most so often.
  public var cachePositionInterval: Duration = .seconds(1)
  /// A cache's purges are through, with their second pass, when its manager has worked on for so long: a minute for the
  /// slowest page that was being fetched (`VarnishCache.Configuration`), and what it takes to notice.
  public var secondPassWithin: Duration = .seconds(65)

  public init() {}
}
