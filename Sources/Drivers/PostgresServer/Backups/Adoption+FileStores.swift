internal import Cluster

// The files of shared volumes in a copy. The target's setup gives each store that is kept a login of its own.

extension BackupWork {
  /// The stores that will serve from the restored data, if it has them. A store's name depends only on its volume's key, so
  /// the target's names also fit the data of another stack or cluster.
  var restoredStores: [FileStore] {
    guard let target else { return specification.liveStores }
    return request.source?.copiesFiles ?? false ? target.liveStores : []
  }
}

extension Adoption {
  /// The names of the stores in the data.
  func presentStores(_ connection: Connection) throws -> [String] {
    try connection.query(
      "SELECT datname FROM pg_database WHERE datname = pg_get_userbyid(datdba) AND datname <> $1 ORDER BY 1",
      [source.name], within: .seconds(30)
    ).compactMap { $0[0] }.filter { FileStore.key(inName: $0) != nil }
  }

  /// Drops the source's logins, and the owners of the stores that were dropped. Returns notes for the operator.
  ///
  /// - Parameter present: the names of the source's stores.
  func release(stores present: [String], keeping kept: [String], for target: DatabaseSpecification) throws
    -> [String]
  {
    let connection = try session.connect(to: server)
    try FileStores.dropLogins(except: [], connection)
    let dropped = present.filter { !kept.contains($0) }
    for name in dropped { try connection.dropRoleUnlessNeeded(name) }
    let declared = target.liveStores.map(\.name)
    return [
      note(on: kept, "are copied" + (script.isEmpty ? "" : ", and the SQL file does not change them")),
      note(on: dropped.filter(declared.contains), "are left out, because --sql was given without --files"),
      note(
        on: dropped.filter { !declared.contains($0) },
        "are left out, because \(target.name) has no shared volume with that key"),
      note(on: declared.filter { !present.contains($0) }, "are not in the source"),
    ].compactMap(\.self)
  }

  /// Runs `body` while no session can open the stores. The scratch server asks for no password, and the source may have
  /// left the owner a function that connects with a superuser's rights.
  func closing(stores: [String], during body: () throws -> Void) throws {
    let connection = try session.connect(to: server)
    let statements = try stores.map { "ALTER DATABASE \(try connection.quoted(identifier: $0))" }
    try connection.run(statements.map { $0 + " ALLOW_CONNECTIONS false" })
    try body()
    try connection.run(statements.map { $0 + " ALLOW_CONNECTIONS true" })
  }

  private func note(on stores: [String], _ outcome: String) -> String? {
    guard !stores.isEmpty else { return nil }
    let keys = stores.compactMap(FileStore.key(inName:)).map { printable($0) }.joined(separator: ", ")
    return "the files of shared volume\(stores.count == 1 ? "" : "s") \(keys) \(outcome)"
  }
}
