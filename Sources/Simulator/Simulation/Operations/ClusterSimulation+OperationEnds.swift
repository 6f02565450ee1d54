import Cluster
import Manager
import Timing

// MARK: `Invariant.stoppedServicesReturn`

extension ClusterSimulation {
  private static let returnsWithin = Duration.seconds(10)

  /// Whether a hold, a backup, a restore or a move keeps the service from running.
  func isStoppedOnPurpose(_ service: ServiceName, in state: State) -> Bool {
    state.backups.isStoppedForRestore(stack: service.stack) || state.storage.volumeStop(of: service) != nil
  }

  /// A drain would have left the service running, so it excuses nothing. The goals check that the new task serves.
  /// A service has not stopped yet while its old container still runs.
  mutating func checkStoppedServices() {
    let state = newestState
    for (name, since) in operations.stopped {
      guard let state, isInForce(.stoppedServicesReturn), let service = state.services[name],
        state.desiredTasks(of: service) > 0, !hasRunningContainer(of: name),
        !isExcused(.stoppedServicesReturn, by: [.stoppedOnPurpose: isStoppedOnPurpose(name, in: state)]),
        !isExcused(.stoppedServicesReturn, by: [.awaitsOperator: hasReasonToWait(name, in: state)])
      else {
        operations.stopped[name] = now
        continue
      }
      guard now - since > Self.returnsWithin else { continue }
      violate(
        .stoppedServicesReturn,
        "an operation has stopped \(name), which gets no new task; problems \(problems)")
    }
  }

  private func hasRunningContainer(of name: ServiceName) -> Bool {
    machines.contains { $0.isOn && $0.containers.running.contains { $0.isRunning && $0.isOf(name) } }
  }

  /// Whether the leader can commit, and hears every machine and its engine.
  var canSchedule: Bool {
    guard let leader, hasQuorum(leader), let nodes = newestNodes else { return false }
    return machines.indices.allSatisfy { index in
      let engine = machines[index].containers
      return isAwake(index) && nodes[machines[index].name]?.health == .ready
        && !machines[index].disk.isStalled && !machines[index].disk.isLost
        && network.isSound(from: index, to: leader, at: now)
        && network.isSound(from: leader, to: index, at: now)
        && !engine.isDown && !engine.isFailing && !engine.isFull && engine.images.registry == .working
    }
  }
}

// MARK: `Invariant.operationsEnd`

extension ClusterSimulation {
  private static let operationEndsWithin = Duration.seconds(60)

  /// Describes work on data that is still under way. Backups and drills begin by themselves at any time.
  var operationShortfall: String? {
    operations.running.first { $0.kind.occupiesNodes && !$0.kind.isRoutine || $0.stopsServices }
      .map { "\($0.id.summary) is \($0.phase)" }
  }

  /// Call this when all faults have ended. As with `checkDrainFinishes`, only a failure changes the
  /// simulation.
  mutating func checkOperationsEnd() {
    guard let state = newestState else { return }
    var waiting = waitingServices(in: state).map(\.name).filter { hasReasonToWait($0, in: state) }.map(
      \.description)
    // A run after the store's outage is retried only when the store is back.
    if isStoreRefused(in: state), state.jobs[ExampleStack.repair]?.awaitedServices.isEmpty == false {
      waiting.append(ExampleStack.repair.description)
    }
    if !waiting.isEmpty { grant(.awaitsOperator, for: .operationsEnd) }
    // Only an operator ends these operations.
    let awaited = operations.running.filter {
      $0.kind != .stackHold && $0.kind != .drain
        && !([.rollout, .jobRun].contains($0.kind) && waiting.contains($0.subject))
    }.map(\.id)
    guard !awaited.isEmpty else { return }
    var trial = self
    let isLimited = awaited.contains {
      $0.kind == .ingressMove || $0.subject == ExampleStack.route.description
    }
    let waits = isExcused(.operationsEnd, by: [.rateLimit: isLimited && rateLimitWait > .zero])
    trial.run(within: Self.operationEndsWithin + (waits ? rateLimitWait : .zero)) {
      !$0.operations.running.contains { awaited.contains($0.id) }
    }
    if trial.isGoingOn, let stuck = trial.operations.running.first(where: { awaited.contains($0.id) }) {
      trial.violate(.operationsEnd, "\(stuck.id.summary) stays \(stuck.phase); problems \(trial.problems)")
    }
    if !trial.isGoingOn { self = trial }
  }

  /// Acts as an operator once all faults have ended, and ends whatever waits for a decision.
  ///
  /// - Returns: the time of the last decision, or else of the call.
  mutating func finishOperations() -> Instant {
    desk.commands = []
    desk.isRehearsing = false
    var decidedAt = now
    for _ in 0..<30 where isGoingOn {
      moveAbandonedCopiesAway()
      guard let state = newestState else { break }
      let intents = decisions(in: state)
      guard !intents.isEmpty || operationShortfall != nil || !state.batches.running.isEmpty else { break }
      if let leader { for intent in intents { submit(intent, to: leader) } }
      if !intents.isEmpty { decidedAt = now }
      run(for: .seconds(2))
    }
    // A recovery ends before its databases have their secondaries. That first copy is no sign of flapping.
    if desk.soleCopies != nil { run(within: .seconds(10)) { $0.meets(.onePrimary) } }
    return decidedAt
  }

  /// A revert has taken the only copy of data that was made after the snapshot, or a recovery has lost a removal.
  private func remedyForVanishedData(of database: Database) -> Intent? {
    let name = database.specification.name
    let copies = machines.compactMap { $0.databases[name] }
      .flatMap { [$0] + $0.upgrade.kept + $0.upgrade.converted.map(\.data) }
    guard let identifier = database.systemIdentifier, !copies.contains(where: { $0.identifier == identifier })
    else { return nil }
    if database.upgrade?.phase == .upgraded { return .databaseChange(name, .maintenance(.rollBackUpgrade)) }
    return databaseNames.contains(name)
      ? .backup(name, .begin(BackupRequest(.restore))) : .databaseChange(name, .remove)
  }

  /// Whether a machine has other data under the database's name, as after a restore or a copy.
  private func hasReplacedData(of database: Database) -> Bool {
    machines.contains { machine in
      machine.databases[database.specification.name]?.identifier.map { $0 != database.systemIdentifier }
        == true
    }
  }

  private func decisions(in state: State) -> [Intent] {
    var intents: [Intent] = state.heldStacks.filter { state.batches.recovery(of: $0) == nil }.map {
      .volume(.hold(stack: $0, false, owner: .recovery))
    }
    intents += teamRepairs(in: state)
    if state.isRehearsal { intents.append(.settings(.recovery(.confirmed))) }
    for (name, database) in state.databases {
      if database.isPaused { intents.append(.databaseChange(name, .resume)) }
      let mayBeRemoved = recovery != nil && !databaseNames.contains(name) && !hasReplacedData(of: database)
      if losses.hasReverted || mayBeRemoved, let remedy = remedyForVanishedData(of: database) {
        intents.append(remedy)
      }
      if database.isInDoubt, database.backups.run == nil, hasReplacedData(of: database),
        reportedProblems.contains(where: { $0.code == .databasePrimaryLost && $0.advisesRestoring(name) })
      {
        var request = BackupRequest(.restore)
        if database.specification.backup == nil {
          request.source = CopySource(database: ExampleStack.database)
        }
        intents.append(.backup(name, .begin(request)))
      }
      // The cron job waits for this backup.
      if name == operations.backupFirst?.database, database.backups.run == nil,
        database.backups.isSuspended || database.backups.failures > 0
      {
        var request = BackupRequest(.backup)
        request.startsOver = database.backups.isSuspended
        intents.append(.backup(name, .begin(request)))
      }
    }
    // The handover waits for a job that an operator has stopped, and the status says to repeat it.
    for (stack, ingress) in state.ingresses where ingress.handover?.isRerouting == true {
      if case .failed(let job, _, _) = state.rerouting(ofStack: stack),
        state.jobs[job]?.runs.last?.phase == .stopped
      {
        intents.append(.job(job, .run))
      }
    }
    // A service has no version that could run until a stopped migration is repeated.
    if state.workloads.latestRun(.before, of: ExampleStack.web)?.phase == .stopped,
      state.services.values.contains(where: { $0.gate == .beforeFirstVersion })
    {
      intents.append(.job(UpdateCommands.Stage.before.job(of: ExampleStack.web), .run))
    }
    if state.jobs[ExampleStack.awaitedJob]?.runs.last?.hasFailed ?? false {
      intents.append(.job(ExampleStack.awaitedJob, .run))
    }
    // Every move of the ingress waits for this job, which waits for the store. So do the updates of its group.
    let isStoreAwaited =
      state.reroutes(ExampleStack.repair)
      || state.services.keys.contains { state.awaitedUpdate(of: $0) == ExampleStack.store }
    if isStoreAwaited, isStoreRefused(in: state),
      let node = state.pins.pinnedNode(of: ExampleStack.store)
    {
      intents.append(.volume(.accept(source: ExampleStack.storeVolume, node: node)))
    }
    if let store = state.volumes.backedUp(source: ExampleStack.storeVolume), store.awaitsRestore,
      store.backups.run == nil
    {
      intents.append(.volume(.backup(store.name, .begin(BackupRequest(.restore)))))
    }
    return intents
  }
}
