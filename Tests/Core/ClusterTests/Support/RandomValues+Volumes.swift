@testable import Cluster

extension RandomValues {
  mutating func volumeSpecification() -> VolumeSpecification {
    var volume = VolumeSpecification(name: text(), source: text(), backup: backupSettings())
    volume.awaitsRestore = optional { $0.bool() }
    volume.procedure.profile = optional { _ in .zodb }
    volume.procedure.service = optional { $0.text() }
    volume.procedure.database = optional { $0.text() }
    volume.procedure.before = texts()
    volume.procedure.after = texts()
    volume.procedure.check = texts()
    volume.procedure.stops = bool()
    volume.procedure.timeLimit = duration()
    volume.procedure.excludedJobs = texts()
    return volume
  }

  mutating func volumeChange() -> VolumeChange {
    switch below(16) {
    case 0: .backup(text(), backupChange())
    case 1: .move(serviceName(), to: optional { $0.text() })
    case 2: .cancelMove(serviceName())
    case 3: .hold(stack: text(), bool(), owner: bool() ? .recovery : .unnamed)
    case 4: .accept(source: text(), node: optional { $0.text() })
    case 5: .confirm(volumeConfirmation(), node: text())
    case 6: .beginBatch(.recover(stacks: texts()))
    case 7: .beginBatch(.restore(volumes: texts(), backupRequest()))
    case 8: .beginBatch(.gather(serviceName(), on: text()))
    case 9: .beginBatch(.evacuate(node: text()))
    case 10: .cancelBatch(uint())
    case 11: .advanceBatch(uint(), summary: text())
    case 12: .forget(source: text())
    case 13:
      .endSearches(
        list { VolumeSearch.Result(source: $0.text(), since: $0.uint(), node: $0.optional { $0.text() }) })
    case 14: .shared(source: text(), sharingChange())
    default: .endStep(text(), backupOutcome())
    }
  }

  mutating func adoptionChange() -> AdoptionChange {
    let copy = SoleCopies.DatabaseCopy(
      name: text(), systemIdentifier: uint(), epoch: uint(), reaching: position())
    let volume = SoleCopies.VolumeCopy(name: text(), epoch: uint(), backupMilliseconds: Int64(below(9_999)))
    return switch below(4) {
    case 0: .expect(SoleCopies(cluster: text(), node: text(), databases: [copy], volumes: [volume]))
    case 1: .vouch(database: text())
    case 2: .database(copy, epoch: uint())
    default: .volume(text(), isFound: bool())
    }
  }

  mutating func volumeConfirmation() -> VolumeConfirmation {
    VolumeConfirmation(source: text(), epoch: uint(), mark: uint())
  }

  mutating func volumeStepReport() -> VolumeStepReport {
    var report = VolumeStepReport(id: text())
    report.progress = text()
    report.outcome = optional { $0.backupOutcome() }
    return report
  }
}
