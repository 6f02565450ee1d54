import Cluster
import Control
import Manager
import Raft

/// The operations that the log lists, and the work that the machines have done for them.
struct OperationLedger: Sendable {
  /// Only the models record these effects.
  enum Effect: Hashable, Sendable {
    /// The last step of the run or move with this token, on a database or a volume.
    case run(String, of: String)
    case maintenance(MaintenanceStep, of: String)
    /// A server was stopped or copied for this restart or reinitialization.
    case request(Index, on: String)
    /// A promotion since the last switchover or failover began.
    case promotion(of: String, on: String)
  }

  /// The running operations, in the newest state.
  var running: [ClusterOperation] = []
  /// The effects that each of them needs for a success.
  var promises: [ClusterOperation.ID: [Effect]] = [:]
  var effects: Set<Effect> = []
  var completed: [ClusterOperation.Kind: Int] = [:]
  /// The tasks whose containers were started, and those that have passed a health check.
  var launched: [DesiredTask] = []
  var healthy: Set<TaskID> = []
  /// By token, where the two halves of restores have ended.
  var databasePoints: [String: RestorePoint] = [:]
  var volumePoints: [String: RestorePoint] = [:]
  var conversions: [DataLine] = []
  var upgrades: [CommittedUpgrade] = []
  /// The entry of the last rollback of an upgrade in the example's stack, which ends that stack's tasks.
  var rolledBackAt: Index = 0
  /// The log's tasks as last seen.
  var tasks = SortedMap<TaskID, DesiredTask>()
  /// The services that operations have stopped, and since when nothing has kept each from getting a task.
  var stopped = SmallMap<ServiceName, Instant>()
  /// By machine, the last entry at which the leader had no need to wait for its containers.
  var unobservedAt: [Int: Index] = [:]
  /// By machine, the last sample at which the leader knew of no fault of its engine.
  var engineSeenAt: [Int: Instant] = [:]
  /// The database of the cron job's `tercet.backup-first`, and the last entry proposed without that label.
  var backupFirst: (database: String, since: Index)?
  /// The last entry that was read.
  var index: Index = 0
  var nextSample = Instant.origin
}

// MARK: Reading the log

extension ClusterSimulation {
  /// The operations that have succeeded, and had their effect.
  var completedOperations: [ClusterOperation.Kind: Int] { operations.completed }

  /// Call this when a manager has applied entries that none had applied before.
  mutating func noteOperations(in state: State) {
    let before = operations.running
    let running = state.operations
    operations.running = running
    for operation in before where !running.contains(where: { $0.id == operation.id }) {
      if state.result(of: operation.id) == .succeeded { checkSuccess(of: operation, in: state) }
      operations.promises[operation.id] = nil
      noteForEventJob(endOf: operation, in: state)
    }
    for operation in running where operations.promises[operation.id] == nil {
      operations.promises[operation.id] = state.promises(of: operation)
      guard operation.kind == .switchover || operation.kind == .failover else { continue }
      for node in operation.nodes { operations.effects.remove(.promotion(of: operation.subject, on: node)) }
    }
    if hasUpgrades { for database in state.databases.values { noteUpgrade(of: database) } }
    if running.contains(where: \.stopsServices) { noteStops(in: state) }
    operations.tasks = state.tasks
    operations.index = state.appliedIndex
    for name in operations.stopped.keys where !state.services.has(name) || !state.tasks(of: name).isEmpty {
      operations.stopped[name] = nil
    }
    let label = state.services[ExampleStack.cron]?.specification.labels[Service.backupFirstLabel]
    if label != operations.backupFirst?.database {
      // The leader may have decided to start a run while the deploy was not yet committed.
      let decided = leader.flatMap { machines[$0].process?.read { $0.raft.lastPosition.index } } ?? 0
      operations.backupFirst = label.map { ($0, max(decided, state.appliedIndex)) }
    }
  }

  private mutating func noteStops(in state: State) {
    for task in operations.tasks.values where !task.isDone && !state.isJob(task.service) {
      guard isStoppedOnPurpose(task.service, in: state) else { continue }
      operations.stopped[task.service] = now
    }
    let isReplacing = state.databases.values.contains { $0.backups.seed?.isInPlace == true }
    for index in machines.indices {
      if state.nodes[machines[index].name]?.health != .ready || isEngineGivenUp(index) {
        operations.unobservedAt[index] = state.appliedIndex
      } else if !isReplacing {
        operations.unobservedAt[index] = nil
      }
    }
  }

  private func lacksEngine(_ index: Int) -> Bool {
    let name = machines[index].name
    return leader.flatMap { machines[$0].process?.read { $0.reporting.reports[name]?.lacksEngine } } == true
  }

  /// A jump of the leader's clock shortens its wait.
  private func isEngineGivenUp(_ index: Int) -> Bool {
    let patience =
      faults["clock jump"] == nil ? machines[index].configuration.control.engineAwayWithin : .zero
    return lacksEngine(index) && now - operations.engineSeenAt[index, default: .origin] >= patience
  }

  /// Lost entries take their operations along, and their numbers are used again.
  mutating func forgetLostOperations() {
    operations.running = []
    operations.promises = [:]
    operations.tasks = SortedMap()
    operations.stopped = SmallMap()
  }

  mutating func sampleOperations() {
    operations.nextSample = now + .seconds(1)
    for index in machines.indices where !lacksEngine(index) { operations.engineSeenAt[index] = now }
    archiveAll()
    checkBackupTurns()
    continueCommands()
    if !operations.stopped.isEmpty { checkStoppedServices() }
    if !work.successes.isEmpty { sampleWork() }
    sampleAnonymousVolumes()
  }
}
