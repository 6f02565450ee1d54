import DequeModule
import Raft

// MARK: The list

extension State {
  /// Everything that is under way. It is derived at each call, so a controller asks only when it has something to begin.
  public var operations: [ClusterOperation] {
    var list = serviceOperations + databases.values.flatMap(operations(of:)) + runOperations
    list += volumeMoves.compactMap(operation) + fillOperations + batchOperations + nodeOperations
    for stack in heldStacks where !list.contains(where: { $0.heldStacks.contains(stack) }) {
      var hold = ClusterOperation(id: .init(.stackHold, stack), phase: "held", claims: [.stack(stack)])
      hold.owner = holdOwners[stack].map { "\($0)" }
      hold.stopsServices = true
      list.append(hold)
    }
    return list
  }

  /// An operation whose number is the index of the entry that began it.
  func operation(
    _ kind: ClusterOperation.Kind, _ subject: String, since index: Index, _ phase: String,
    claims: [ClusterOperation.Resource] = [], on nodes: [String]
  ) -> ClusterOperation {
    var operation = ClusterOperation(
      id: .init(kind, subject, index), phase: phase, claims: claims, nodes: Set(nodes).sorted())
    if index > 0, let record = history.intents.last(where: { $0.index <= index }), record.index == index {
      operation.owner = record.origin
    }
    return operation
  }

  private var serviceOperations: [ClusterOperation] {
    var list: [ClusterOperation] = []
    for (name, service) in services {
      guard let rollout = service.rollout, rollout.isMoving, !service.isJob else { continue }
      let phase = rollout.phase == .updating ? "updating" : "rolling back"
      list.append(
        operation(.rollout, "\(name)", since: rollout.number, phase, on: tasks(of: name).map(\.node)))
    }
    for (name, job) in jobs {
      for run in job.runs where run.phase == .running {
        let nodes = run.tasks.filter { $0.phase == .running }.map(\.node)
        var running = operation(.jobRun, "\(name)", since: run.index, "running", on: nodes)
        running.id.number = UInt64(run.number)
        list.append(running)
      }
    }
    for (stack, ingress) in ingresses {
      guard let other = ingress.requestedHolder ?? ingress.handover?.node else { continue }
      let handover = ingress.handover?.isRerouting == true ? "rerouting" : "handing over"
      let phase = ingress.requestedHolder == nil ? handover : "requested"
      list.append(operation(.ingressMove, stack, since: 0, phase, on: [other, ingress.holder ?? other]))
    }
    for (name, certificate) in certificates {
      guard let order = certificate.order else { continue }
      list.append(operation(.certificateOrder, name, since: order.id, "ordering", on: [order.node]))
    }
    return list
  }

  private var nodeOperations: [ClusterOperation] {
    var list = nodes.values.filter { $0.availability == .drained && hasWork(on: $0.name) }.map {
      operation(.drain, $0.name, since: 0, "emptying", on: [$0.name])
    }
    if let begun = managers.change {
      let new = begun.change.adding.map { [$0.name] } ?? []
      let phase = begun.isTakenBack ? "cancelling" : new.isEmpty ? "leaving" : "joining"
      list.append(operation(.managerChange, begun.change.subject, since: begun.index, phase, on: new))
    }
    return list
  }

  private func hasWork(on node: String) -> Bool {
    tasks.values.contains { $0.node == node && !$0.isDone } || !servicesReturning(to: node).isEmpty
      || databases.values.contains { $0.mayServe(on: node) }
      || ingresses.values.contains { $0.holder == node }
  }

  private func operations(of database: Database) -> [ClusterOperation] {
    let name = database.specification.name
    var list: [ClusterOperation] = []
    func add(_ kind: ClusterOperation.Kind, since index: Index, _ phase: String, on nodes: [String]) {
      let claims: [ClusterOperation.Resource] = nodes.isEmpty ? [] : [.database(name)]
      list.append(operation(kind, name, since: index, phase, claims: claims, on: nodes))
    }
    if database.mode.changesPrimary {
      let first = database.transitions.reversed().prefix { $0.mode.changesPrimary }.last
      let kind: ClusterOperation.Kind = (first?.mode ?? database.mode).isPromotion ? .failover : .switchover
      let phase = database.mode.isPromotion ? "promoting" : "stopping"
      add(kind, since: first?.index ?? 0, phase, on: database.members)
    }
    if let request = database.request {
      // A node that has left the database is copied when it returns, and holds nothing up until then.
      let nodes = request.nodes.filter(database.members.contains)
      add(request.operationKind, since: request.id, nodes.isEmpty ? "waiting" : "working", on: nodes)
    }
    if let upgrade = database.upgrade, upgrade.isUnderWay || upgrade.wantsRollback {
      let nodes = [upgrade.node, upgrade.secondary ?? upgrade.node]
      if upgrade.isUnderWay {
        add(.databaseUpgrade, since: upgrade.id, "\(upgrade.phase)", on: nodes)
      } else {
        add(.upgradeRollback, since: 0, "requested", on: nodes)
      }
    }
    if let change = database.parameterChange, change.rejection == nil {
      list.append(operation(.parameterCheck, name, since: change.id, "checking", on: database.members))
    }
    if let vacuum = database.vacuum, vacuum.finishedAt == nil, database.specification.vacuumSchedule != nil {
      let id = ClusterOperation.ID(.vacuum, name, UInt64(clamping: vacuum.startedAt))
      list.append(ClusterOperation(id: id, phase: "working", nodes: Array(database.members.prefix(1))))
    }
    return list
  }

  private func operation(of name: ServiceName, _ move: VolumeMove) -> ClusterOperation? {
    guard move.phase != .ended else { return nil }
    var moving = operation(
      .volumeMove, "\(name)", since: move.id, "\(move.phase)",
      claims: move.storage.map { .volume($0.source) }, on: [move.from, move.to])
    moving.deadline = deadline(of: move)
    moving.isIrreversible = move.isInstalled
    if move.stopsServices { addStop(of: services.users(of: move.storage.map(\.source)), to: &moving) }
    return moving
  }

  private var fillOperations: [ClusterOperation] {
    sharedVolumes.values.compactMap { volume in
      guard let attempt = volume.fill?.attempt else { return nil }
      var filling = operation(
        .volumeSharing, volume.source, since: attempt.id, "\(attempt.phase)",
        claims: [.volume(volume.source)],
        on: [attempt.node])
      filling.deadline = deadline(of: attempt)
      if attempt.stopsServices { addStop(of: services.users(of: [volume.source]), to: &filling) }
      return filling
    }
  }

  // MARK: Backups, drills and restores

  private var runOperations: [ClusterOperation] {
    var list = volumes.values.compactMap { volume in volume.backups.run.map { operation(of: $0, volume) } }
    for database in databases.values {
      guard let run = database.backups.run else { continue }
      let own = operation(of: run, database)
      // The two runs of a joint restore are one operation.
      guard let place = list.firstIndex(where: { $0.id == own.id }) else {
        list.append(own)
        continue
      }
      list[place].claims += own.claims.filter { [list] in !list[place].claims.contains($0) }
      list[place].nodes = Set(list[place].nodes + own.nodes).sorted()
    }
    return list
  }

  private func operation(of run: BackupRun, _ volume: VolumeState) -> ClusterOperation {
    let source = volume.specification.source
    var running = operation(
      run.request.volumeKind, volume.name, since: run.id, "\(run.phase)", claims: [.volume(source)],
      on: [run.node])
    running.deadline = deadline(of: run, volume)
    running.isIrreversible = run.phase == .opening
    if volume.isBeingReplaced {
      running.claims.append(.stack(volume.stack))
      addStop(
        of: services.keys.filter { $0.stack == volume.stack } + services.users(of: [source]), to: &running)
    } else if run.phase.keepsServicesStopped {
      addStop(of: services.users(of: [source], writing: true), to: &running)
    }
    return running
  }

  private func operation(of run: BackupRun, _ database: Database) -> ClusterOperation {
    let name = database.specification.name
    var running = operation(
      run.request.databaseKind, name, since: run.id, "\(run.phase)", claims: [.backups(database: name)],
      on: [run.node])
    running.deadline = deadline(ofDatabaseRun: run)
    guard run.request.isInPlace else { return running }
    running.claims.append(.database(name))
    running.isIrreversible = run.phase == .opening
    if run.phase == .stopping || run.phase == .opening {
      running.claims.append(.stack(database.stack))
      addStop(of: services.keys.filter { $0.stack == database.stack }, to: &running)
    }
    let joined = volumes.values.first { [$0.backups.run?.id, $0.backups.lastRestore?.id].contains(run.id) }
    if let joined, run.request.isJoint { running.id = .init(.jointRestore, joined.name, run.id) }
    return running
  }

  private func addStop(of services: [ServiceName], to operation: inout ClusterOperation) {
    operation.stopsServices = true
    operation.nodes = Set(operation.nodes + services.flatMap(returnNodes)).sorted()
  }
}

extension ManagerChange {
  var subject: String { "\((adding?.node ?? removing)?.rawValue ?? 0)" }
}

extension DatabaseRequest {
  var operationKind: ClusterOperation.Kind { kind == .restart ? .databaseRestart : .databaseReinit }
}

extension Rollout {
  /// The newer of the rollout's revisions, which stays the same when it turns back.
  var number: UInt64 { max(from, to) }
}

extension Database.Mode {
  var changesPrimary: Bool {
    switch self {
    case .switching, .stopped, .promoting, .abandoning: true
    case .waiting, .initializing, .solo, .syncing, .sync: false
    }
  }
}

extension BackupRequest {
  var databaseKind: ClusterOperation.Kind {
    switch kind {
    case .backup: .databaseBackup
    case .drill: .databaseDrill
    case .restore: source == nil ? .databaseRestore : .databaseCopy
    }
  }

  var volumeKind: ClusterOperation.Kind {
    switch kind {
    case .backup: .volumeBackup
    case .drill: .volumeDrill
    case .restore: isJoint ? .jointRestore : .volumeRestore
    }
  }
}
