import Cluster
import PostgresServer
import Testing

extension FileStore {
  static func example(_ key: String = "uploads", generation: Int = 1) -> FileStore {
    let name = "\(prefix)\(key)_1a2b"
    return FileStore(name: name, login: "\(name)_\(generation)", password: "secret of \(key) \(generation)")
  }
}

extension DatabaseSpecification {
  func with(_ stores: FileStore...) -> DatabaseSpecification {
    var changed = self
    changed.fileStores = stores.isEmpty ? nil : stores
    return changed
  }
}

extension Node {
  func succeed(_ step: DatabaseAction.Step, epoch: UInt64 = 1, as specification: DatabaseSpecification)
    async throws
  {
    if let message = await perform(step, epoch: epoch, specification: specification).failure {
      throw LabError("\(name): \(step): \(message)")
    }
  }

  func logIn(_ user: String, password: String, to database: String) throws -> Connection {
    try Connection(
      [
        ("host", "127.0.0.1"), ("port", "\(specification.port)"), ("user", user), ("password", password),
        ("dbname", database),
      ], within: .seconds(30))
  }

  /// A session such as a mount has.
  func mount(_ store: FileStore, in database: String? = nil) throws -> Connection {
    try logIn(store.login, password: store.password, to: database ?? store.name)
  }

  /// The names of the stores that the server has.
  var storeNames: [String] {
    get throws {
      try administrator().column("SELECT datname FROM pg_database WHERE datname ~ '^tercet_' ORDER BY 1")
    }
  }

  /// The names of the stores' owners and logins.
  var storeRoles: [String] {
    get throws {
      try administrator().column(
        "SELECT rolname FROM pg_roles WHERE rolname ~ '^tercet_volume_.+_' ORDER BY 1")
    }
  }
}

extension Connection {
  @discardableResult
  func column(_ statement: String) throws -> [String] {
    try query(statement, within: .seconds(60)).compactMap { $0[0] }
  }

  func add(file: String) throws {
    try column("CREATE TABLE IF NOT EXISTS files (name text)")
    _ = try query("INSERT INTO files VALUES ($1)", [file], within: .seconds(60))
  }

  var files: [String] { get throws { try column("SELECT name FROM files ORDER BY 1") } }
}

/// What Postgres says when a rule refuses a client, whatever its password.
let rejectedByRule = "pg_hba.conf rejects"

func expectFailure(
  saying words: String, sourceLocation: SourceLocation = #_sourceLocation, _ attempt: () throws -> Any
) {
  let error = #expect(throws: PostgresError.self, sourceLocation: sourceLocation) { try attempt() }
  let message = error.map { "\($0)" } ?? ""
  #expect(message.contains(words), "\(message)", sourceLocation: sourceLocation)
}
