import Cluster

extension DatabaseReconciler {
  /// Tells the driver of this node's backup work whenever that changes.
  func reconcileBackups(_ state: State, _ desired: inout [Action]) {
    guard state.nodes[node, \.description.runsDatabases] == true else { return }
    var plan = BackupPlan()
    for (name, database) in state.databases {
      if database.specification.backup != nil { plan.databases.append(name) }
      if let archive = database.archiveWork, database.primary == node { plan.archives.append(archive) }
      if let seed = database.backups.seed, seed.node == node { plan.seeds.append(seed.token) }
      guard let run = database.backups.run, run.node == node else { continue }
      if run.phase == .stopping { plan.seeds.append(run.token) }
      guard run.phase == .working else { continue }
      var work = BackupWork(
        token: run.token, request: run.request, specification: database.effectiveSpecification)
      (work.formerStanzas, work.ownsRepository) = (
        database.backups.formerStanzas, database.backups.ownsRepository
      )
      // The primary's manager may be of a release that makes none.
      work.awaitsTestCommit = run.request.kind == .drill && state.featureLevel >= .verifiedEffects
      plan.work.append(work)
    }
    if plan != backupPlan { desired.append(.backups(plan)) }
  }
}

extension Database {
  fileprivate var archiveWork: ArchiveWork? {
    guard let settings = effectiveSpecification.backup, settings.stanza != nil else { return nil }
    var archive = ArchiveWork(database: specification.name, settings: settings)
    archive.expectsBackup = !backups.needsBackup && backups.run?.request.kind != .backup
    if backups.run?.request.kind == .drill { archive.drill = backups.run?.token }
    return archive
  }
}
