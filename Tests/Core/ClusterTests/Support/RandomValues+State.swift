import Raft
import WireFormat

@testable import Cluster

extension RandomValues {
  mutating func task() -> DesiredTask {
    var task = DesiredTask(
      id: taskID(), service: serviceName(), slot: int(), node: name(), revision: uint(), attempt: int())
    task.isDone = bool()
    task.hasFailed = bool()
    task.followsUncountedFailure = bool()
    return task
  }

  mutating func slotData() -> SlotData {
    var data = SlotData.blank
    data.slot = int()
    data.node = text()
    data.task = taskID()
    data.index = uint()
    data.formerNode = optional { $0.text() }
    return data
  }

  mutating func anonymousVolume() -> AnonymousVolume {
    let identity = TaskIdentity(service: serviceName(), slot: int(), revision: 0)
    var volume = AnonymousVolume(name: text(), target: text(), task: taskID(), identity: identity)
    volume.task = taskID()
    volume.isWritten = bool()
    volume.keptMilliseconds = optional { Int64($0.uint() >> 2) + 1 }
    volume.isSuperseded = bool()
    volume.hasWorked = bool()
    return volume
  }

  mutating func serviceState() -> ServiceState {
    var state = ServiceState(specification: service(), revision: uint())
    state.keptRoutes = list { $0.keptRoute() }
    state.isLeaving = bool()
    state.createdAt = uint()
    state.unflushedUpdate = uint()
    state.slotData = list { $0.slotData() }
    state.replicaPlacement = optional { $0.bool() ? .pinned : .split }
    state.previousRevision = optional { $0.uint() }
    state.rollbackRevision = optional { $0.uint() }
    state.fallback = optional {
      var fallback = Fallback(revision: $0.uint())
      fallback.predatesMigration = $0.bool()
      fallback.isUnproven = $0.bool()
      return fallback
    }
    state.gate = raw(3)
    state.wait = optional {
      var wait = UpdateWait.blank
      wait.services = $0.texts()
      wait.deployment = $0.optional { $0.uint() }
      return wait
    }
    state.updatedService = optional { $0.text() }
    state.revisions = list { $0.revision() }.sorted { $0.number < $1.number }
    state.rollout = optional { $0.rollout() }
    state.stoppedAt = uint()
    return state
  }

  mutating func keptRoute() -> KeptRoute {
    var kept = KeptRoute(HostRoute(host: text(), path: text(), port: int()), ownPath: text(), since: uint())
    kept.isDraining = bool()
    kept.options = routeOptions()
    return kept
  }

  mutating func revision() -> ServiceState.Revision {
    var revision = ServiceState.Revision(number: uint(), template: template())
    revision.routes = list { $0.hostRoute() }
    return revision
  }

  mutating func rollout() -> Rollout {
    var rollout = Rollout(from: uint(), to: uint(), phase: rolloutPhase(), failures: int())
    rollout.isFinished = bool()
    return rollout
  }

  mutating func rolloutPhase() -> Rollout.Phase {
    switch below(5) {
    case 0: .updating
    case 1: .paused(reason: failure())
    case 2: .completed
    case 3: .rollingBack(.failure(failure()))
    default: .rolledBack(reason: failure())
    }
  }

  mutating func node() -> Node {
    var node = Node(description: nodeDescription(), availability: raw(2), health: raw(2))
    node.assignedLabels = optional { [Setting($0.name(), $0.text())] }
    node.isDrainedForShutdown = optional { _ in true }
    node.allowsDowntime = optional { _ in true }
    node.isRemovedManager = optional { _ in true }
    return node
  }

  mutating func nodeDescription() -> NodeDescription {
    var description = NodeDescription(name: text(), zone: text(), address: text())
    description.labels = settings()
    description.operatingSystem = text()
    description.architecture = text()
    description.isManager = bool()
    description.nanoCPUs = int64()
    description.memoryBytes = int64()
    description.runsContainers = bool()
    description.runsDatabases = bool()
    description.runsBalancer = bool()
    description.cache = optional { $0.text() }
    description.version = text()
    description.guardKey = octets()
    return description
  }

  mutating func database() -> Database {
    var database = Database(
      specification: databaseSpecification(), stack: name(), epoch: uint(), mode: databaseMode())
    database.incarnation = uint()
    database.backups = backups()
    database.systemIdentifier = optional { $0.uint() }
    database.lineage.completeness = [.complete, .inDoubt, .lacksCommits(heldBy: [name(), name()])][below(3)]
    database.lineage.acknowledged = optional { $0.position() }
    database.lineage.since = uint()
    database.lineage.uncompared = optional { $0.uncompared() }
    database.isPaused = bool()
    database.expected = optional {
      guard $0.bool() else { return .present }
      return .exported(
        .init(name: $0.name(), systemIdentifier: $0.uint(), epoch: $0.uint(), reaching: $0.position()))
    }
    database.condition = [.normal, .failed, .conflict(with: name())][below(3)]
    database.majorVersion = optional { $0.int() }
    database.upgrade = optional { $0.upgrade() }
    database.vacuum = optional { $0.vacuumRun() }
    database.parameterChange = optional {
      ParameterChange(
        id: $0.uint(), parameters: [Setting($0.name(), $0.text())], rejection: $0.optional { $0.failure() })
    }
    database.request = optional { DatabaseRequest(id: $0.uint(), kind: $0.raw(2), nodes: $0.texts()) }
    database.transitions = list {
      DatabaseTransition(
        index: $0.uint(), wallClockMilliseconds: $0.int64(), epoch: $0.uint(), mode: $0.databaseMode(),
        reason: $0.transitionReason())
    }
    return database
  }

  mutating func databaseMode() -> Database.Mode {
    switch below(8) {
    case 0: .waiting
    case 1: .initializing(primary: name())
    case 2: .solo(primary: name())
    case 3: .syncing(primary: name(), secondary: name())
    case 4: .sync(primary: name(), secondary: name())
    case 5: .switching(from: name(), to: name())
    case 6: .stopped(from: name(), to: name(), at: lsn())
    default: .promoting(primary: name(), from: name())
    }
  }

  mutating func purges() -> [Purge] {
    let hosts = [nil, name(), name(), text()]
    return list {
      switch $0.below(8) {
      case 0: return .ban(expression: $0.text())
      case 1: return .key(name: $0.text(), soft: $0.bool())
      case 2 where $0.bool():
        let request = ForwardedPurge(
          stack: $0.optional { $0.name() }, host: $0.style == .full ? hosts[1] : hosts[$0.below(4)],
          path: $0.text(),
          headers: $0.list { Setting($0.name(), $0.text()) })
        return $0.bool() ? .request(request) : .flush(stack: $0.text())
      default: break
      }
      return .address(host: $0.style == .full ? hosts[1] : hosts[$0.below(4)], path: $0.text())
    }
  }

  mutating func purgeBatch(after index: Index) -> PurgeQueue.Batch {
    var batch = PurgeQueue.Batch(
      index: index + 1 + UInt64(below(1000)), purges: purges(), wallClockMilliseconds: int64())
    batch.sender = optional { values in PurgeQueue.Sender(stack: values.optional { $0.text() }) }
    return batch
  }

  /// Read from bytes: only `apply` can fill a queue otherwise.
  mutating func purgeQueue() -> PurgeQueue {
    var index = Index(1 + below(1000))
    var writer = WireWriter()
    writer.field(2, index)
    for _ in 0...below(4) {
      let batch = purgeBatch(after: index)
      index = batch.index
      writer.field(1, batch)
    }
    writer.field(3, index + 1)
    return try! PurgeQueue(decoding: writer.bytes)
  }

  mutating func cache() -> Cache {
    var cache = Cache(
      name: text(), node: text(), position: uint(), isNew: bool(), task: optional { $0.taskID() })
    cache.lackingSinceMilliseconds = optional { $0.int64() }
    cache.outdatedBy = uint()
    cache.awaitsFlush = bool()
    return cache
  }

  mutating func outcome() -> Outcome {
    switch below(7) {
    case 0: .accepted
    case 1: .unchanged
    case 2: .refused(.coded(.unroutableAddress(worker: text(), address: text())))
    case 3: .refused(.coded(.replicasWouldSplit(service: serviceName(), volume: text())))
    case 4: .refused(.coded(.volumeInUse(volume: text(), user: text())))
    case 5: .refused(.coded(.sharing(SharingRefusal(raw(17), volume: text(), subject: text()))))
    default: .refused(reason: text())
    }
  }

  mutating func historyRecord() -> HistoryRecord {
    HistoryRecord(
      index: uint(), wallClockMilliseconds: int64(), origin: text(), summary: text(), outcome: outcome())
  }
}
