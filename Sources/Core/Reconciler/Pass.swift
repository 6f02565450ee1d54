import Cluster
import Timing

/// The number of a local action, unique within the process.
package typealias ActionID = UInt64

/// The key of most memos. Passes get the same one until the excerpt changes, so it compares in constant time.
struct SharedExcerpt: Equatable, Sendable {
  @Indirect var state: StateExcerpt
}

/// The inputs of one reconcile pass, besides the state. `Reconciler.reconcile` describes them.
struct Pass {
  /// The excerpt of the state, for results that a `Memo` keeps.
  let excerpt: SharedExcerpt
  let others: [Report]
  var facts: LocalFacts
  let wasAway: Bool
  let isCatchingUp: Bool
  let mayBeStale: Bool
  let now: Instant

  /// The report of another node; nil if that node has not been heard recently.
  func report(of node: String) -> Report? { others.first { $0.description.name == node } }
}

/// The facts that one resource of a node needs from another, as of the start of a pass or a report.
struct LocalFacts {
  /// The containers, or nil while the container engine cannot be seen.
  var containers: [ContainerObservation]?
  /// The containers as they were before the engine stopped answering.
  var lastContainers: [ContainerObservation]?
  /// The avoided tasks: see `LocalTask.Stage.isAvoided`.
  var avoidedTasks: [TaskID] = []
  /// The ports on which only some of a service's tasks listen.
  var portSplits = SortedMap<ServiceName, [PortSurvey.Split]>()
  /// The tasks that wait for a port: see `TaskReport.awaitsPorts`.
  var tasksAwaitingPorts: [TaskID] = []
  /// The tasks whose containers are being created.
  var launching: [TaskID] = []
  /// The tasks for which the node's network is set up.
  var networkedTasks: [TaskID] = []
  /// The configuration that this process has given to the load balancer.
  var balancing: Balancing?
  var isBalancerDown = false
  /// The node's database servers.
  var databases: [DatabaseObservation] = []
  var volumeSteps: [VolumeStepReport] = []
  /// The node's mounts of shared volumes, or nil until the driver has looked.
  var sharedMounts: [MountObservation]?
  /// Why the node cannot mount a shared volume, by its source.
  var mountRefusals = SortedMap<String, FailureText>()
  /// The orphans that the engine has failed to stop.
  var unstoppableTasks: [TaskID] = []
  /// The tokens of the backups and drills that wait for their turn.
  var waitingRuns: [String] = []
  var holds = HoldReport()
  var outside: OutsideReport?
}

/// The actions that one pass starts, numbered across all resources.
struct ActionBatch {
  var nextID: ActionID
  /// When the next pass is due; a pending retry brings it forward.
  var nextPass: Instant
  var actions: [(ActionID, Action)] = []
}
