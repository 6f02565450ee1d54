import Cluster

extension RandomValues {
  mutating func upgrade() -> DatabaseUpgrade {
    var upgrade = DatabaseUpgrade(id: uint(), to: int(), node: text(), epoch: uint(), oldIdentifier: uint())
    upgrade.phase = raw(7)
    upgrade.from = int()
    upgrade.newIdentifier = uint()
    upgrade.onlyChecks = bool()
    upgrade.wantsRollback = bool()
    upgrade.failure = optional { $0.failure() }
    upgrade.secondary = optional { $0.text() }
    upgrade.oldPosition = optional { $0.position() }
    return upgrade
  }

  mutating func vacuumRun() -> VacuumRun {
    VacuumRun(startedAt: int64(), finishedAt: optional { $0.int64() })
  }

  mutating func maintenanceChange() -> MaintenanceChange {
    switch below(10) {
    case 0: .upgrade(to: int(), onlyChecks: bool())
    case 1: .cancelUpgrade
    case 2: .rollBackUpgrade
    case 3: .finishUpgrade
    case 4: .checked(uint(), from: int())
    case 5: .converted(uint(), systemIdentifier: uint())
    case 6: .rolledBack(uint(), node: text())
    case 7: .failed(uint(), reason: failure())
    case 8: .adopted(upgrade())
    default: .vacuum(vacuumRun())
    }
  }

  mutating func maintenanceObservation() -> MaintenanceObservation {
    var seen = MaintenanceObservation()
    seen.installed = list { $0.int() }
    seen.version = int()
    seen.hasConversion = bool()
    seen.kept = list { .init(version: $0.int(), systemIdentifier: $0.uint()) }
    seen.converted = optional { .init(version: $0.int(), systemIdentifier: $0.uint()) }
    seen.verdict = optional {
      .init(upgrade: $0.uint(), phase: $0.raw(7), failure: $0.optional { $0.failure() })
    }
    seen.convertedFor = uint()
    seen.vacuumed = int64()
    return seen
  }
}
