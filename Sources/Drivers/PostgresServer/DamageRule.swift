package import Cluster

/// Decides whether an error from the site's database means damaged data, which leads to a failover.
package enum DamageRule {
  /// The site's database according to `pg_database`.
  package enum CatalogEntry: Sendable {
    case open, refusesConnections, missing
  }

  /// Corruption, I/O errors, and the codes for a missing directory, a missing PG_VERSION and an unreadable file.
  /// The probe is a superuser, so only a file can deny it permission (42501).
  private static let damageCodes = ["XX", "58", "3D000", "55000", "22023", "42501"]
  /// Postgres has these codes both for missing files and for an operator's statement, which a failover would
  /// not undo.
  private static let ambiguousCodes = ["3D000", "55000"]
  /// Postgres refuses connections on a full disk with this text, untranslated, and may call it an internal error.
  private static let unwrittenCache = "could not write init file"

  /// Nil if the error says nothing about the data. `lookUp` is called only for an ambiguous SQLSTATE, and
  /// returns nil if the catalog cannot be read.
  package static func finding(
    code: String, message: String, database: String, lookUp: () -> CatalogEntry?
  ) -> ServerFinding? {
    if code == "XX000", message.contains(unwrittenCache) { return nil }
    guard damageCodes.contains(where: { code.hasPrefix($0) }),
      let entry = ambiguousCodes.contains(code) ? lookUp() : .open
    else { return nil }
    return switch entry {
    case .missing:
      ServerFinding(
        .closed, "the database was dropped or renamed; rename it back, create it again or restore a backup")
    case .refusesConnections:
      ServerFinding(
        .closed,
        "the database takes no connections; run `ALTER DATABASE \"\(database)\" ALLOW_CONNECTIONS true`")
    case .open where isAboutLocale(message):
      ServerFinding(.damaged, "it cannot open the database: \(quoting: printable(message))")
    case .open:
      ServerFinding(.damaged, "its data is damaged: \(quoting: printable(message)); check the node's disk")
    }
  }

  /// Whether a connection was refused because the machine lacks the database's locale.
  static func isAboutLocale(_ message: String) -> Bool { message.contains("database locale is incompatible") }

  package enum Answer: Sendable {
    /// The refusal has another cause, and a copy would lose nothing.
    case intact
    case damaged
    /// The server refused before it opened the database, or the cause cannot be told.
    case unknown
  }

  /// The same rule for a role that may lack `CONNECT`, and cannot switch off `session_preload_libraries` or
  /// login triggers. Postgres applies those, and the database's connection limit, after it has opened the database
  /// (`InitPostgres`). A trigger's error has a context.
  package static func answerToOrdinaryRole(code: String, message: String, lookUp: () -> CatalogEntry?)
    -> Answer
  {
    let laterCauses = [
      "could not access file", "could not load library", "CONTEXT:", "permission denied for database",
      "too many connections for database", "permission denied for function",
    ]
    if laterCauses.contains(where: { message.contains($0) }) { return .intact }
    return switch finding(code: code, message: message, database: "", lookUp: lookUp)?.kind {
    case .damaged: .damaged
    case .closed: .intact
    default: .unknown
    }
  }

  static func catalogEntry(of database: String, _ connection: Connection) -> CatalogEntry? {
    guard
      let rows = try? connection.query(
        "SELECT datallowconn FROM pg_database WHERE datname = $1 AND datconnlimit <> -2", [database])
    else { return nil }
    return rows == [["t"]] ? .open : rows.isEmpty ? .missing : .refusesConnections
  }
}
