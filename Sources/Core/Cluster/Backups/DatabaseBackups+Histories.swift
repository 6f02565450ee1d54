// Whose histories a database or a volume may restore, and when it may write beside them.

extension DatabaseBackups {
  /// Leaves a stanza that holds WAL which the database did not write. The database is then like a new one that finds an
  /// earlier one's backups: it writes and expires nothing, until an operator restores them or starts over.
  mutating func leaveStanza(after conflict: ArchiveConflict, of database: Database, time: Int64) -> String? {
    let stanza = conflict.stanza
    guard database.backups.generation?.stanza == stanza, database.backups.run?.request.kind != .restore else {
      return "stanza \(stanza) is closed or being restored"
    }
    let name = database.specification.name
    let reason = "\(conflict), as after a machine was reverted to a snapshot. " + Backups.choices(for: name)
    endRun(of: name, BackupOutcome(.failed, FailureText(reason)), time: time)
    databases.update(name) { [log] in
      $0.backups.leaveHistories(in: log.cluster)
      $0.backups.suspend(reason, on: database.primary ?? "", time: time)
    }
    return nil
  }
}

extension Backups {
  /// Records the owners that an export names.
  mutating func inherit(_ owners: [BackupOwner]) -> Outcome {
    guard
      owners.allSatisfy({ $0.cluster.utf8.count <= 256 && $0.stanzas.allSatisfy { $0.utf8.count <= 256 } })
    else { return .refused(reason: "a history's cluster or stanza is longer than 256 bytes") }
    guard (ancestors + owners).merged != ancestors else { return .unchanged }
    ancestors = (owners + ancestors).merged
    return .accepted
  }

  /// The histories so far can still be restored, and are never written to or expired again.
  mutating func leaveHistories(in cluster: String) {
    ancestors = owners(in: cluster)
    generation = nil
    formerStanzas = []
    ownsRepository = false
  }

  /// The data of an in-place restore begins a history.
  mutating func takeRestoredData(of run: BackupRun, for name: String, in cluster: String, time: Int64) {
    let refusedBackup = isSuspended ? lastBackup : nil
    closeGeneration()
    failures = 0
    lastBackup = nil
    if let origin = run.origin {
      adopt(origin, of: name, in: cluster, on: run.node, time: time)
    } else if run.request.source != nil {
      // The source's histories do not become its own, and it gains no right to a repository.
      restoredFrom = nil
      lastBackup = refusedBackup
    } else {
      ownsRepository = true
    }
  }

  /// The ways on for a database whose repository holds other data than its own.
  public static func choices(for name: String) -> String {
    "Bring that back with `tercet backup restore \(name) --in-place`, or go on with the present data: "
      + "`tercet backup create \(name) --start-over`"
  }

  /// Whether nothing is written to the repository until an operator decides.
  public var isSuspended: Bool { lastBackup?.outcome.verdict == .foreignRepository }

  mutating func suspend(_ reason: String, on node: String, time: Int64) {
    ownsRepository = false
    lastBackup = BackupResult(
      id: 0, node: node, startedMilliseconds: time, endedMilliseconds: time,
      outcome: BackupOutcome(.foreignRepository, FailureText(reason)))
  }

  /// Records where the data of an in-place restore came from. Reading another cluster's history gives no right to write
  /// to its repository: a staging system does the same.
  private mutating func adopt(
    _ origin: RestoreOrigin, of name: String, in cluster: String, on node: String, time: Int64
  ) {
    restoredFrom = origin
    if !formerStanzas.contains(origin.stanza) {
      ancestors = ([BackupOwner(cluster: origin.cluster, stanzas: [origin.stanza])] + ancestors).merged
    }
    isGuest = !ownsRepository && origin.cluster != cluster
    ownsRepository = !isGuest
    guard isGuest else { return }
    suspend(
      "it was restored from \(origin.history), and writes nothing to that repository by itself. To back it up there "
        + "from now on, run `tercet backup create \(name)`; otherwise deploy it with another `repository`, or without "
        + "`backup:`", on: node, time: time)
  }
}
