import Cluster

extension DatabaseReconciler {
  /// Tells the driver of this node's backup work whenever that changes.
  func planBackups(_ pass: Pass, in state: State, into desired: inout [Action]) {
    guard state.nodes.runsDatabases(node) else { return }
    var plan = BackupPlan()
    for (name, database) in state.databases where database.hasBackupWork {
      if database.specification.backup != nil || database.backups.run != nil { plan.databases.append(name) }
      if let spool = database.spoolWork(on: node) { plan.spools.append(spool) }
      if let proof = database.repositoryWork(on: node, others: pass.others) {
        plan.repositories.append(proof)
      }
      if database.primary == node, let archive = database.archiveWork(in: state) {
        plan.archives.append(archive)
      }
      if let seed = database.backups.seed, seed.node == node { plan.seeds.append(seed.token) }
      guard let run = database.backups.run, run.node == node else { continue }
      if run.phase == .stopping { plan.seeds.append(run.token) }
      guard run.phase == .working, !pass.facts.waitingRuns.contains(run.token) else { continue }
      // The leader ends a copy whose source was removed.
      let work =
        run.request.source == nil
        ? database.work(for: run, in: state) : database.copyWork(for: run, in: state)
      if let work { plan.work.append(work) }
    }
    if plan != backupPlan { desired.append(.backups(plan)) }
  }
}

extension Database {
  fileprivate var hasBackupWork: Bool {
    specification.backup != nil || backups.run != nil || backups.seed != nil
  }

  fileprivate func work(for run: BackupRun, in state: State) -> BackupWork {
    var work = backups.work(for: run, of: effectiveSpecification, in: state)
    work.neededPoints = state.backups.neededPoints(of: self)
    work.volumePoints = state.backups.newestPoints(of: self)
    return work
  }

  fileprivate func copyWork(for run: BackupRun, in state: State) -> BackupWork? {
    var work: BackupWork
    if let original = state.backups.source(of: run.request) {
      work = original.work(for: run, in: state)
      work.hasSourceServer = original.completeCopies.contains(run.node)
    } else if let source = run.request.source, source.repository != nil {
      var foreign = specification
      foreign.name = source.database
      foreign.backup = source.repository
      work = BackupWork(token: run.token, request: run.request, specification: foreign)
    } else {
      return nil
    }
    work.target = specification
    return work
  }

  fileprivate func spoolWork(on node: String) -> SpoolWork? {
    let stanzas = backups.formerStanzas + [backups.generation?.stanza].compactMap(\.self)
    guard let settings = specification.backup, !stanzas.isEmpty else { return nil }
    return SpoolWork(
      database: specification.name, settings: settings, stanzas: stanzas, isIdle: !members.contains(node))
  }

  /// Nothing is written into a repository that may be another database's.
  fileprivate func repositoryWork(on node: String, others: [Report]) -> RepositoryWork? {
    guard specification.zones.count > 1, members.contains(node), backups.ownsRepository,
      let settings = effectiveSpecification.backup, settings.stanza != nil,
      settings.bucket == nil || !backups.lacksBackup
    else { return nil }
    let name = specification.name
    let marks = members.sorted().compactMap { member in
      let seen = others.first { $0.description.name == member }?.databases.first { $0.database == name }
      return seen?.backup?.mark.map { Setting(member, $0) }
    }
    return RepositoryWork(database: name, settings: settings, marks: marks)
  }

  fileprivate func archiveWork(in state: State) -> ArchiveWork? {
    guard let settings = effectiveSpecification.backup, settings.stanza != nil else { return nil }
    var archive = ArchiveWork(database: specification.name, settings: settings)
    archive.expectsBackup = !backups.needsBackup && backups.run?.request.kind != .backup
    if backups.run?.request.kind == .drill { archive.drill = backups.run?.token }
    archive.restorePoints = state.backups.volumes(matching: self).compactMap(\.backups.run).filter(
      \.phase.isMarking
    )
    .map(\.stepID)
    return archive
  }
}
