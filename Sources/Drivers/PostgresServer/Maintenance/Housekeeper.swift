internal import Cluster
internal import Support

/// Carries out one background step on a thread of its own, because a vacuum or a deletion blocks for long.
actor Housekeeper {
  /// RelStorage's large tables change little for their size, so Postgres' default of 20 % waits far too long.
  private static let tables = ["object_state", "blob_chunk", "current_object"]
  private static let options = [
    ("autovacuum_vacuum_scale_factor", "0.02"), ("autovacuum_vacuum_insert_scale_factor", "0.02"),
    ("autovacuum_analyze_scale_factor", "0.01"),
  ]

  private let database: String
  private let directory: DatabaseDirectory
  private nonisolated let executor: QueueExecutor

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  init(database: String, directory: DatabaseDirectory) {
    self.database = database
    self.directory = directory
    executor = QueueExecutor(label: "postgres.housekeeper.\(database)")
  }

  static func perform(_ step: MaintenanceStep, _ action: DatabaseAction, _ steps: Steps) async -> ActionResult
  {
    let housekeeper = Housekeeper(database: steps.database, directory: steps.directory)
    do {
      switch step {
      case .check(_, let version): try await steps.checkUpgrade(to: version, action)
      case .discard(let identifier): try await housekeeper.discard(identifier)
      case .tuneTables: try await housekeeper.tuneTables(steps)
      case .vacuum: try await housekeeper.vacuum()
      case .checkpoint: try await housekeeper.checkpoint()
      case .endBlockingReaders: try await housekeeper.endBlockingReaders(steps)
      case .convert, .cleanUp, .exchange: preconditionFailure("these steps are queued")
      }
      return .done
    } catch PostgresError.upgradeFailed(let reason) {
      return .refused(reason)
    } catch {
      return .failed("\(error)")
    }
  }

  private func checkpoint() throws {
    guard let server = ServerProcess.running(in: directory.data) else { return }
    _ = try Connection(to: server).query("CHECKPOINT", within: .seconds(600))
  }

  private func endBlockingReaders(_ steps: Steps) async throws {
    guard let server = ServerProcess.running(in: directory.data) else { return }
    try steps.endBlockingReaders(Connection(to: server))
    // The step is repeated until the replay goes on, which takes a moment.
    await pause(for: .milliseconds(100))
  }

  private func discard(_ identifier: UInt64) throws {
    for copy in directory.maintenance.kept where copy.systemIdentifier == identifier {
      try Directory.remove(directory.directory(of: copy))
    }
  }

  /// Sets each option that a table does not have, so an operator's own values stay. One that the table had before was
  /// reset by an operator.
  private func tuneTables(_ steps: Steps) throws {
    let connection = try connect()
    _ = try connection.query("SET lock_timeout = '500ms'")
    let record = directory.path + "/tuned"
    let earlier = DurableFile.text(record)?.split(separator: "\n").map(String.init) ?? []
    var tuned = ""
    for (option, value) in Self.options {
      let rows = try connection.query(
        """
        SELECT oid::regclass, oid, EXISTS (SELECT FROM pg_options_to_table(reloptions) WHERE option_name = $2)
        FROM pg_class WHERE relkind = 'r' AND relpersistence <> 't' AND relname = ANY (string_to_array($1, ','))
        ORDER BY 2
        """, [Self.tables.joined(separator: ","), option], within: .seconds(30))
      for row in rows {
        // Postgres has quoted the name.
        guard let table = row[0], let key = row[1].map({ "\($0) \(option)" }) else { continue }
        do {
          if row[2] != "t" {
            _ = try connection.query("ALTER TABLE \(table) SET (\(option) = \(value))", within: .seconds(30))
            if earlier.contains(key) {
              steps.report(
                correction:
                  "set \(option) of the table \(printable(table)) again, for `profile`; a value of your own would stay"
              )
            }
          }
        } catch PostgresError.queryFailed(code: "55P03", _) {
          // A vacuum or a pack has the table; the next round tries again.
          guard earlier.contains(key) else { continue }
        }
        tuned += key + "\n"
      }
    }
    _ = try DurableFile.update(tuned, at: record, mode: 0o600, owner: nil)
  }

  /// Per-table settings do not reach the catalogs. The delay is autovacuum's own.
  private func vacuum() throws {
    let connection = try connect()
    _ = try connection.query("SET vacuum_cost_delay = '2ms'")
    _ = try connection.query(
      "VACUUM (ANALYZE) pg_largeobject, pg_largeobject_metadata", within: .seconds(7 * 86_400))
  }

  private func connect() throws -> Connection {
    guard let server = ServerProcess.running(in: directory.data) else {
      throw PostgresError.notRunning(database: database)
    }
    return try Connection(to: server, database: database, within: .seconds(10))
  }
}
