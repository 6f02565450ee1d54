// A restore builds its data beside the live database. Only then does it change anything, in committed steps:
//
//   into a new database:  working → opening
//   in place:             working → stopping → opening
//
// In place, the database is removed and created again in one entry. Whenever a node learns of that, it
// renames its old directory before it takes another step. The secondary is copied again.

extension DatabaseBackups {
  /// Whether an in-place restore keeps the stack's tasks stopped. Their caches would be ahead of the restored data.
  public func isStoppedForRestore(stack: String) -> Bool {
    databases.values.contains {
      $0.stack == stack && ($0.backups.run?.phase == .stopping || $0.backups.seed?.isInPlace == true)
    }
  }

  /// Why the restored data on a node cannot replace the database's or become a new one; nil if it can.
  public func refusalToRestore(_ request: BackupRequest, _ database: Database, on node: String) -> String? {
    if let reason = request.source.flatMap({ refusalToCopy($0, request, into: database, on: node) }) {
      return reason
    }
    if request.copy != nil {
      guard let copy = copySpecification(request, of: database, on: node) else {
        return "there is no free port for the new database; name one with --port"
      }
      guard !databases.has(copy.name) else {
        return "there is a database \(copy.name) already; remove it, or name another with --into"
      }
      // The stack's own services count too.
      return databases.refusal(of: copy, of: "", beside: services, at: log.level)
    }
    if let reason = database.refusalWhilePaused ?? releasedConflict(ofRestoring: database) { return reason }
    guard database.specification.zones.contains(nodes[node]?.zone ?? "") || database.members.contains(node)
    else {
      return "node \(node) is in none of its zones"
    }
    // A node stops its own server before it starts the restored one. Any other primary might go on beside it.
    if database.primary == node { return nil }
    guard request.node != nil else { return "its primary is no longer on \(node); run the restore again" }
    let other = database.completeCopies.first { $0 != node && nodes[$0]?.health == .ready }
    return other.map { "it is \(database.mode.summary), and \($0) is reachable; restore without --on" }
  }

  /// One copy in the node's zone, without a service name, backups or the source's tuning.
  private func copySpecification(_ request: BackupRequest, of database: Database, on node: String)
    -> DatabaseSpecification?
  {
    let source = database.specification
    func isFree(_ port: Int) -> Bool {
      !PublishedPorts.ofManagers.contains(port)
        && !databases.values.contains { $0.specification.port == port }
        && services.publisher(ofPort: port, besides: "") == nil
    }
    guard let name = request.copy, let port = request.port ?? (source.port...65_535).first(where: isFree)
    else {
      return nil
    }
    let needed = DatabaseParameters.standbyLimits.map(\.name) + ["shared_preload_libraries"]
    var copy = DatabaseSpecification(
      name: name, zones: [nodes[node]?.zone ?? ""], port: port, owner: source.owner,
      password: source.password,
      parameters: source.parameters.filter { needed.contains($0.name) }, clientNetworks: source.clientNetworks
    )
    copy.roles = source.roles?.map { DatabaseRole(name: $0.name, access: $0.access, password: $0.password) }
    copy.locale = source.locale
    copy.clientScope = source.clientScope
    if source.clientScope != nil, !source.scopeNetworks.isEmpty {
      copy.inheritedNetworks = source.scopeNetworks
    }
    return copy
  }

  /// The node has restored the data. Returns whether the run goes on; otherwise it has failed.
  mutating func takeRestoredData(
    of database: Database, _ run: BackupRun, _ outcome: BackupOutcome, time: Int64
  ) -> Bool {
    let name = database.specification.name
    if let reason = refusalToRestore(run.request, database, on: run.node)
      ?? mismatch(of: run, restoredFrom: outcome.origin)
    {
      endRun(of: name, BackupOutcome(.failed, FailureText(reason)), time: time)
      return false
    }
    databases.update(name) {
      $0.backups.run?.warnings += outcome.warnings
      $0.backups.run?.message = outcome.message
      $0.backups.run?.origin = outcome.origin
      $0.backups.run?.phase = run.request.isInPlace ? .stopping : .opening
      if run.request.isInPlace { $0.backups.stoppedAt = log.index }
    }
    guard let specification = copySpecification(run.request, of: database, on: run.node) else { return true }
    let epoch = (removedDatabases[specification.name]?.epoch ?? 0) + 1
    var copy = Database(specification: specification, stack: database.stack, epoch: epoch, mode: .waiting)
    if log.level >= .disablesWorkersInCopies {
      // Background workers, such as a scheduler's, would act on other systems as if the copy were the live database.
      let others = specification.parameters.filter { $0.name != "max_worker_processes" }
      copy.specification.parameters = (others + [Database.withoutWorkers]).sortedByName()
    }
    copy.backups.seed = RestoreSeed(node: run.node, token: run.token, isInPlace: false)
    databases[specification.name] = copy
    return true
  }

  mutating func replaceData(of database: Database, _ run: BackupRun, time: Int64) {
    let name = database.specification.name
    if let reason = refusalToRestore(run.request, database, on: run.node) {
      return endRun(of: name, BackupOutcome(.failed, FailureText(reason)), time: time)
    }
    removedDatabases[name] = RemovedDatabase(epoch: database.epoch + 1)
    var restored = Database(
      specification: database.specification, stack: database.stack, epoch: database.epoch + 2, mode: .waiting)
    restored.parameterChange = database.parameterChange
    restored.transitions = database.transitions
    restored.backups = database.backups
    restored.backups.run?.phase = .opening
    restored.backups.seed = RestoreSeed(node: run.node, token: run.token, isInPlace: true)
    restored.backups.takeRestoredData(of: run, for: name, in: log.cluster, time: time)
    databases[name] = restored
  }

  mutating func endOpenedRestore(of name: String, time: Int64) {
    guard let run = databases[name]?.backups.run, run.phase == .opening else { return }
    guard let target = databases[run.request.copy ?? name] else {
      return endRun(of: name, BackupOutcome(.failed, "the new database was removed meanwhile"), time: time)
    }
    if target.backups.seed == nil { endRun(of: name, BackupOutcome(.succeeded, run.message), time: time) }
  }
}

extension Database {
  fileprivate static let withoutWorkers = Setting("max_worker_processes", "0")

  /// Whether the database is still as a restore beside the live database has made it, so that no site depends
  /// on it.
  package var isSideCopy: Bool {
    specification.zones.count == 1 && specification.service == nil && specification.backup == nil
      && specification.parameters.contains(Self.withoutWorkers)
  }
}
