internal import Cluster

/// The last attempt to give the primary a specification's extensions, roles, locale and file stores.
struct AppliedSetup: Hashable, Sendable {
  let specification: DatabaseSpecification
  var failure: FailureText?
  /// The resulting `DeclaredRoles.snapshot`.
  var roles: [Connection.Row] = []
  /// The resulting `FileStores.snapshot`, or nil if the stores have failed.
  var stores: [Connection.Row]?
  /// An audit has found that it has to be applied again.
  var isOutdated = false

  var result: SetupResult? {
    SetupResult(of: specification, failure: failure, sparingFileStores: stores != nil)
  }

  /// Data from the backups of an earlier database of this name keeps its locale.
  func findings(_ connection: Connection) throws -> [ServerFinding] {
    guard let declared = specification.locale, case let found = try connection.locale(),
      found != DatabaseLocale(declared)
    else { return [] }
    return [
      ServerFinding(
        .setting,
        "its data has the locale \(found), not \(declared); dump it, remove it, deploy it again and import the dump"
      )
    ]
  }

  /// - Parameter connection: to the site's database.
  func hasDrifted(_ connection: Connection) throws -> Bool {
    guard failure == nil, specification.hasSetup else { return false }
    let extensions = DeclaredExtensions(specification)
    let roles = DeclaredRoles(specification)
    return try !extensions.missing(connection).isEmpty || !extensions.missingGrants(connection).isEmpty
      || roles.snapshot(connection) != self.roles || !roles.missingGrants(connection).isEmpty
      || FileStores(specification).snapshot(connection) != stores
  }
}

extension Steps {
  /// Roles come first, so that nothing in the site's database can delay the end of a login. The stores and the site
  /// are each set up even if the other fails.
  ///
  /// - Parameter connection: to the database `postgres`.
  func setUp(_ specification: DatabaseSpecification, on server: ServerProcess, _ connection: Connection)
    throws
  {
    let extensions = DeclaredExtensions(specification)
    let roles = DeclaredRoles(specification)
    let appliedRoles = Result { try roles.apply(connection) }
    let stores = Result { try FileStores(specification).apply(connection) }
    try recordingFailure(of: specification, stores: try? stores.get()) {
      try appliedRoles.get()
      if specification.extensions != nil || specification.roles != nil {
        let site = try connectToSite(of: server, searchPath: "pg_catalog")
        try site.run(roles.missingGrants(site))
        // One that fails must not keep the others from working.
        let results = try extensions.missing(site).map { entry in
          Result {
            try extensions.create(entry, on: configuration.node) {
              try connectToSite(of: server, searchPath: $0)
            }
          }
        }
        try site.run(extensions.missingGrants(site) + roles.missingGrants(site))
        for result in results { try result.get() }
      }
      settingsRecord.setup = AppliedSetup(
        specification: specification, roles: try roles.snapshot(connection), stores: try stores.get())
    }
  }

  nonisolated func connectToSite(of server: ServerProcess, searchPath: String) throws -> Connection {
    // The server ends a statement whose step was cancelled. The replica role keeps event triggers from firing.
    let options = [
      "search_path=" + searchPath, "lock_timeout=2s", "client_connection_check_interval=500",
      "session_replication_role=replica",
    ]
    let connection = try Connection(
      opening: server, database: database, options: SessionOptions.writing + options)
    try connection.finishConnecting(within: .seconds(5))
    return connection
  }

  /// The server's other databases keep `C.UTF-8`, so the manager can connect on a machine that lacks the locale.
  func makeDatabase(_ specification: DatabaseSpecification, _ connection: Connection) throws {
    let name = try connection.quoted(identifier: specification.name)
    let owner = try connection.quoted(identifier: specification.owner)
    if specification.name == "postgres" {
      return try connection.run(["ALTER DATABASE \(name) OWNER TO \(owner)"])
    }
    try recordingFailure(of: specification) {
      let locale = try localeClause(
        specification.locale.flatMap(DatabaseLocale.init) ?? .codePoints, connection)
      try connection.run(["CREATE DATABASE \(name) OWNER \(owner) \(locale)"])
    }
  }

  private func localeClause(_ locale: DatabaseLocale, _ connection: Connection) throws -> String {
    let name = try connection.quoted(literal: locale.description)
    let field = "the locale \(locale)"
    switch locale {
    case .codePoints: return ""
    case .system:
      do {
        _ = try connection.query("SELECT set_config('lc_time', \(name), true)")
      } catch PostgresError.queryFailed(code: "22023", _) {
        throw PostgresError.invalid(
          field: field,
          reason: "is not installed on \(configuration.node); add it with locale-gen on both nodes")
      }
      return "TEMPLATE template0 LOCALE \(name)"
    case .icu(let tag):
      // ICU takes any name, and falls back to its root locale.
      let language = "\(tag.prefix { $0 != "-" })-x-icu"
      guard try !connection.query("SELECT 1 FROM pg_collation WHERE collname = $1", [language]).isEmpty else {
        throw PostgresError.invalid(field: field, reason: "names a language that ICU lacks; correct `locale`")
      }
      return "TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE \(name)"
    }
  }

  /// - Parameter stores: see `AppliedSetup.stores`.
  private func recordingFailure(
    of specification: DatabaseSpecification, stores: [Connection.Row]? = nil, _ body: () throws -> Void
  ) throws {
    do {
      try body()
    } catch PostgresError.queryFailed(code: "55P03", let message) where specification.hasSetup {
      // A deploy goes on waiting for a lock.
      if settingsRecord.setup?.failure != nil { settingsRecord.setup = nil }
      throw PostgresError.queryFailed(code: "55P03", message: message)
    } catch let error as PostgresError where specification.hasSetup || settingsRecord.setup?.result != nil {
      settingsRecord.setup = AppliedSetup(
        specification: specification, failure: "\(error)", stores: stores, isOutdated: true)
      throw error
    }
  }
}

extension Connection {
  /// Runs statements in one transaction.
  func run(_ statements: [String]) throws {
    if !statements.isEmpty { _ = try query(statements.joined(separator: ";\n"), within: .seconds(60)) }
  }

  func locale() throws -> DatabaseLocale {
    let row = try query(DatabaseLocale.query, within: .seconds(5)).first
    return DatabaseLocale(provider: row?[0] ?? "", name: row?[1] ?? "C")
  }

  /// The first column of a query's result.
  func values(_ text: String, _ parameters: [String?] = []) throws -> [String] {
    try query(text, parameters, within: .seconds(5)).compactMap { $0[0] }
  }
}
