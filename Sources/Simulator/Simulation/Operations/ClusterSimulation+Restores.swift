import Cluster
import Manager
import Timing

// MARK: Drills, restores and copies of databases

extension ClusterSimulation {
  /// Builds the data beside the live database.
  mutating func restore(_ work: BackupWork, on index: Int) -> BackupOutcome {
    if machines[index].databases[work.database]?.isDiskFull == true {
      return BackupOutcome(.failed, "the disk is full")
    }
    var outcome = BackupOutcome(.succeeded, "backup \(work.token) is restored")
    var data: DatabaseModel
    if work.specification.backup == nil {
      guard work.hasSourceServer, let server = machines[index].databases[work.specification.name],
        server.server != .stopped, server.unresponsiveSince == nil, !server.isDamaged, !server.hasCorruptPage
      else { return BackupOutcome(.failed, "the source's server cannot be copied") }
      data = server
    } else {
      guard !backups.isDown else { return Self.repositoryDown }
      guard let stanza = chooseStanza(for: work, on: index), let archived = stanza.data(for: work.request)
      else {
        return BackupOutcome(.failed, "no backup of its own fits")
      }
      data = archived
      // The files come from a backup, which damaged data does not get.
      data.isDamaged = false
      if work.target == nil, work.request.kind == .restore {
        outcome.origin = RestoreOrigin(
          cluster: work.writer(of: stanza.history), stanza: stanza.history.stanza, label: work.token)
      }
    }
    if work.request.kind == .drill {
      for (volume, drill) in work.pointDrills
      where chooseStanza(for: drill, on: index)?.data(for: drill.request) == nil {
        return BackupOutcome(.failed, "the restore point of volume \(volume) is out of reach")
      }
      operations.effects.insert(.run(work.token, of: work.database))
    } else {
      backups.restored[index, default: [:]][work.token] = (data, work.request.point)
    }
    return outcome
  }

  /// Another system that was restored from this cluster's backups shares the repository, and has the newest backup.
  private mutating func chooseStanza(for work: BackupWork, on index: Int) -> Stanza? {
    var histories = histories(of: work.specification.name)
    if let own = histories.filter({ $0.cluster == work.owners.first?.cluster }).max(by: {
      $0.lastWritten < $1.lastWritten
    }) {
      histories.append(
        BackupHistory(
          stanza: "foreign", cluster: "foreign", restoredFrom: own.stanza,
          backups: [.init(label: "foreign", isFull: true, ended: own.lastWritten + 1)]))
    }
    switch work.choose(among: histories) {
    // The operator follows the advice of the second.
    case .history(let stanza), .onlyEarlier(let stanza):
      if !backups.stanzas.has(stanza) {
        violate(.restoreIsClean, "\(machines[index].name) restores another cluster's history")
      }
      return backups.stanzas[stanza]
    case .noBackup, .ambiguous: return nil
    }
  }

  /// The restored data begins a new history, and exactly its rows count as acknowledged. From here on, a row that
  /// another server acknowledges breaks `oneWriter`.
  mutating func startRestored(_ token: String, _ model: inout DatabaseModel, of name: String, on index: Int)
    -> ActionResult?
  {
    // The step was carried out before.
    if model.history == fnv1a(token.utf8) {
      model.startPrimary()
      return nil
    }
    guard let (data, point) = backups.restored[index]?[token] else {
      return .failed("the restored data is gone")
    }
    if model.identifier != nil {
      violate(.restoreIsClean, "\(machines[index].name) restored \(name) over data that was not set aside")
    }
    checkTasksStopped(for: name)
    counters[.restores] += 1
    model.copy(data)
    model.history = fnv1a(token.utf8)
    model.timeline += 1
    model.fence = PrimaryFence(at: now)
    model.promote(endOfRecovery: model.history)
    model.hasSlot = false
    promotions[name, default: [:]][model.line] = model.timeline
    beginHistory(of: name, with: Acknowledged(mark: model.wal.mark, machine: index), on: index)
    operations.effects.insert(.run(token, of: name))
    operations.databasePoints[token] = point
    return nil
  }

  /// Positions in the replaced data say nothing about the new.
  mutating func beginHistory(of name: String, with rows: Acknowledged?, on index: Int?) {
    if acknowledgedRows[name]?.mark != rows?.mark { grant(.replacedData, for: .noLostRow) }
    acknowledgedRows[name] = rows
    let old = losses[name]
    losses[name] = LossLedger(
      acknowledged: old.acknowledged, takeoverEpoch: old.takeoverEpoch,
      givenUp: old.givenUp.filter { $0 != index }, lastStep: old.lastStep)
  }

  private mutating func checkTasksStopped(for name: String) {
    guard let state = newestState, let database = state.databases[name],
      database.backups.seed?.isInPlace == true
    else { return }
    for index in machines.indices {
      for old in machines[index].containers.running
      where old.isRunning && old.identity.service.stack == database.stack
        && old.task.placedAt < database.backups.stoppedAt
      {
        violate(
          .restoreIsClean, "\(old.name) still runs with what it read from the replaced data",
          unless: [
            .unobservedNode: operations.unobservedAt[index, default: 0] >= database.backups.stoppedAt,
            .lateStart: orphanedStarts.contains(old.task),
          ])
      }
    }
  }
}
