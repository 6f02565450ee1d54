import Cluster
import Manager
import Raft

/// The operations that the log lists, and the work that the machines have done for them.
struct OperationLedger: Sendable {
  /// Only the models record these.
  enum Effect: Hashable, Sendable {
    /// The last step of the run or move with this token, on a database or a volume.
    case run(String, of: String)
    case maintenance(MaintenanceStep, of: String)
    /// A server was stopped or copied for this restart or reinitialization.
    case request(Index, on: String)
    case promotion(of: String, on: String)
    case launch(ServiceName, image: String)
  }

  /// In the newest state.
  var running: [ClusterOperation] = []
  /// The effects that each of them needs for a success.
  var promises: [ClusterOperation.ID: [Effect]] = [:]
  var effects: Set<Effect> = []
  var completed: [ClusterOperation.Kind: Int] = [:]
  /// By service and machine, the newest task whose container was started.
  var launches: [ServiceName: [Int: TaskID]] = [:]
  /// By token, where the two halves of restores have ended.
  var databasePoints: [String: RestorePoint] = [:]
  var volumePoints: [String: RestorePoint] = [:]
  var conversions: [DataLine] = []
  var upgrades: [CommittedUpgrade] = []
  /// The log's tasks as last seen.
  var tasks = SortedMap<TaskID, Task>()
  /// The services that operations have stopped, and since when nothing has kept each from getting a task.
  var stopped = SmallMap<ServiceName, Instant>()
  /// By machine, the last entry at which the leader could not see its containers.
  var unobservedAt: [Int: Index] = [:]
  /// The database of the cron job's `tercet.backup-first`, and an entry at which it had that label.
  var backupFirst: (database: String, since: Index)?
  var nextSample = Instant.origin
}

// MARK: Reading the log

extension ClusterSimulation {
  /// Those that have succeeded, and had their effect.
  var completedOperations: [ClusterOperation.Kind: Int] { operations.completed }

  /// Call it when a manager has applied entries that none had applied before.
  mutating func noteOperations(in state: State) {
    let (before, running) = (operations.running, state.operations)
    operations.running = running
    for operation in running where operations.promises[operation.id] == nil {
      operations.promises[operation.id] = state.promises(of: operation)
    }
    for operation in before where !running.contains(where: { $0.id == operation.id }) {
      if state.result(of: operation.id) == .succeeded { checkSuccess(of: operation, in: state) }
      operations.promises[operation.id] = nil
    }
    if hasUpgrades { for database in state.databases.values { noteUpgrade(of: database) } }
    if running.contains(where: \.stopsServices) { noteStops(in: state) }
    operations.tasks = state.tasks
    for name in operations.stopped.keys where !state.services.has(name) || !state.tasks(of: name).isEmpty {
      operations.stopped[name] = nil
    }
    let label = state.services[ExampleStack.cron]?.specification.labels[Service.backupFirstLabel]
    if label != operations.backupFirst?.database {
      operations.backupFirst = label.map { ($0, state.appliedIndex) }
    }
  }

  private mutating func noteStops(in state: State) {
    for task in operations.tasks.values where !task.isDone && !state.isJob(task.service) {
      if isStoppedOnPurpose(task.service, in: state) { operations.stopped[task.service] = now }
    }
    let reports = leader.flatMap { machines[$0].process?.read { $0.reporting.reports } }
    for index in machines.indices {
      let node = machines[index].name
      if state.nodes[node]?.health != .ready || reports?[node]?.lacksEngine == true {
        operations.unobservedAt[index] = state.appliedIndex
      }
    }
  }

  /// Lost entries take their operations along, and their numbers are used again.
  mutating func forgetLostOperations() {
    (operations.running, operations.promises) = ([], [:])
    (operations.tasks, operations.stopped) = (SortedMap(), SmallMap())
  }

  mutating func noteLaunch(_ launch: TaskLaunch, on index: Int) {
    let task = launch.task
    operations.effects.insert(.launch(task.service, image: launch.template.image))
    let known = operations.launches[task.service]?[index] ?? task.id
    operations.launches[task.service, default: [:]][index] =
      known.placedAt > task.id.placedAt ? known : task.id
  }

  mutating func sampleOperations() {
    operations.nextSample = now + .seconds(1)
    archiveAll()
    continueCommands()
    if !operations.stopped.isEmpty { checkStoppedServices() }
  }
}
