import Cluster

extension DatabaseReconciler {
  /// Tells the driver of this node's backup work whenever that changes.
  func reconcileBackups(_ state: State, others: [Report], _ desired: inout [Action]) {
    guard state.nodes[node, \.description.runsDatabases] == true else { return }
    var plan = BackupPlan()
    for (name, database) in state.databases {
      if database.specification.backup != nil { plan.databases.append(name) }
      if let spool = database.spoolWork(on: node) { plan.spools.append(spool) }
      if let proof = database.repositoryWork(on: node, others: others) { plan.repositories.append(proof) }
      if let archive = database.archiveWork, database.primary == node { plan.archives.append(archive) }
      if let seed = database.backups.seed, seed.node == node { plan.seeds.append(seed.token) }
      guard let run = database.backups.run, run.node == node else { continue }
      if run.phase == .stopping { plan.seeds.append(run.token) }
      guard run.phase == .working else { continue }
      plan.work.append(database.backups.work(for: run, of: database.effectiveSpecification, in: state))
    }
    if plan != backupPlan { desired.append(.backups(plan)) }
  }
}

extension Database {
  fileprivate func spoolWork(on node: String) -> SpoolWork? {
    let stanzas = backups.formerStanzas + [backups.generation?.stanza].compactMap(\.self)
    guard let settings = specification.backup, !stanzas.isEmpty else { return nil }
    return SpoolWork(
      database: specification.name, settings: settings, stanzas: stanzas, isIdle: !members.contains(node))
  }

  /// Nothing is written into a repository that may be another database's.
  fileprivate func repositoryWork(on node: String, others: [Report]) -> RepositoryWork? {
    guard specification.zones.count > 1, members.contains(node), backups.ownsRepository,
      let settings = effectiveSpecification.backup, settings.stanza != nil
    else { return nil }
    let name = specification.name
    let marks = members.sorted().compactMap { member in
      let seen = others.first { $0.description.name == member }?.databases.first { $0.database == name }
      return seen?.backup?.mark.map { Setting(member, $0) }
    }
    return RepositoryWork(database: name, settings: settings, marks: marks)
  }

  fileprivate var archiveWork: ArchiveWork? {
    guard let settings = effectiveSpecification.backup, settings.stanza != nil else { return nil }
    var archive = ArchiveWork(database: specification.name, settings: settings)
    archive.expectsBackup = !backups.needsBackup && backups.run?.request.kind != .backup
    if backups.run?.request.kind == .drill { archive.drill = backups.run?.token }
    return archive
  }
}
