import Cluster
import Raft

extension RandomValues {
  mutating func proposal() -> Proposal {
    Proposal(
      request: optional { $0.requestID() }, origin: text(), wallClockMilliseconds: int64(),
      intent: intent(), isShared: bool())
  }

  mutating func intent() -> Intent {
    if below(9) == 0 { return serviceOperation() }
    if below(20) == 0 { return .ingress(text(), ingressChange()) }
    if below(20) == 0 { return .volume(volumeChange()) }
    return switch below(29) {
    case 25, 26, 27: .access(accessChange())
    case 28: .shutdown(node: text(), isShuttingDown: bool())
    case 0: .deploy(stack())
    case 1: .remove(stack: text())
    case 2: .scale(serviceName(), replicas: int())
    case 3: bool() ? .promote(database: text()) : .clusterBackup(clusterBackupChange())
    case 4: bool() ? .purge(purges()) : .flushCache(text())
    case 5: .drain(node: text(), allowsDowntime: bool())
    case 6:
      bool() ? (bool() ? .activate(node: text()) : .adoption(adoptionChange())) : .settings(settingsChange())
    case 7: .register(nodeDescription())
    case 8: .health(node: name(), raw(2))
    case 9: .assign(remove: list { $0.taskID() }, add: list { $0.assignment() })
    case 10: .rollout(serviceName(), revision: uint(), rolloutEvent())
    case 11: .database(databaseStep())
    case 12: .managers(managerChange())
    case 13: .managerStep(managerStep())
    case 14:
      .recovery(
        Recovery(survivor: NodeID(uint()), excluded: list { NodeID($0.uint()) }, reason: text()))
    case 15: bool() ? .forget(node: text()) : .endDeployment(uint(), stack: text())
    case 16: bool() ? .raise(FeatureLevel(rawValue: uint())) : .elapsed(deadline: text(), duration())
    case 17: bool() ? .done(list { $0.taskID() }) : .handOver(serviceName(), list { $0.keptRoute() })
    case 18:
      bool() ? .failed(list { $0.taskID() }) : .slotData(taskID(), formerNode: optional { "n" + $0.text() })
    case 19: .takeOver(database: text(), on: text())
    case 20: .release(serviceName(), from: text())
    case 21: .network(networkChange())
    case 23: .job(serviceName(), jobChange())
    case 22: below(2) == 0 ? .databaseChange(text(), databaseChange()) : .backup(text(), backupChange())
    default: .cachePositions(list { CachePosition(cache: $0.text(), position: $0.uint()) })
    }
  }

  mutating func settingsChange() -> SettingsChange {
    switch below(5) {
    case 0: .tolerance(Tolerance(duration()))
    case 1: .initialize(Tolerance(duration()))
    case 2: .values(settings())
    case 3: .recovery(bool() ? .rehearsal : .confirmed, of: text())
    default: .endFormerTolerance(replacedAt: uint())
    }
  }

  mutating func managerChange() -> ManagerChange {
    ManagerChange(
      adding: optional { random in
        ManagerMember(
          id: random.uint(), name: random.text(), zone: random.text(), address: random.text(),
          peersPort: random.int(), operatorsPort: random.int())
      },
      removing: optional { NodeID($0.uint()) })
  }

  mutating func managerStep() -> ManagerStep {
    switch below(4) {
    case 0: .disk(NodeID(uint()), Incarnation(high: uint(), low: uint()))
    case 1: .completed(uint())
    case 2: .release(node: name())
    default: .abandoned(uint())
    }
  }

  mutating func assignment() -> Assignment {
    var assignment = Assignment(
      service: serviceName(), slot: int(), node: name(), revision: uint(), attempt: int())
    assignment.followsUncountedFailure = bool()
    return assignment
  }

  mutating func rolloutEvent() -> RolloutEvent {
    switch below(5) {
    case 0: .failed(count: int())
    case 1: .completed
    case 2: .paused(reason: failure())
    case 3: .formerVersionFails
    default: .rollBack(reason: failure())
    }
  }

  mutating func databaseStep() -> DatabaseStep {
    var step = DatabaseStep(
      database: name(), expectedEpoch: uint(), mode: databaseMode(),
      systemIdentifier: optional { $0.uint() })
    step.reason = transitionReason()
    step.acknowledged = optional { $0.position() }
    step.uncompared = optional { $0.uncompared() }
    return step
  }

  mutating func transitionReason() -> DatabaseTransition.Reason? {
    optional { .init(rawValue: UInt64($0.below(10) + 1))! }
  }

  mutating func verdict() -> ParameterVerdict {
    ParameterVerdict(change: uint(), rejection: optional { $0.failure() })
  }

  mutating func databaseChange() -> DatabaseChange {
    switch below(13) {
    case 11: .acknowledged(epoch: uint(), position())
    case 12: .conflict(epoch: uint(), with: name())
    case 8: .cancelReinit
    case 9: .failed(epoch: uint())
    case 10: .recovered
    case 7: .maintenance(maintenanceChange())
    case 0: .restart(nodes: texts())
    case 1: .reinit(node: text())
    case 2: .pause
    case 3: .resume
    case 4: .remove
    case 5: .validated(verdict())
    default: .completed(request: uint(), node: name())
    }
  }
}
