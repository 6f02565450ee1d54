internal import Glibc

extension PostgresServer {
  /// The output of `postgres --version` for the default programs, and for others that a database here uses.
  package func postgresVersions() async throws -> [String] {
    var all = [try await configuration.tools(version: nil)]
    for database in databaseNames {
      let data = DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: database).data
      // A database whose programs are missing has a finding of its own.
      guard let tools = try? await configuration.tools(for: data) else { continue }
      if !all.contains(where: { $0.binaries == tools.binaries }) { all.append(tools) }
    }
    var versions: [String] = []
    for tools in all { versions.append(try await tools.run("postgres", ["--version"], in: "/")) }
    return versions
  }

  /// The `server_version` of each server that answers. After an upgrade it differs from that of the programs.
  package func runningVersions() async -> [String] {
    let directories = databaseNames.map {
      DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: $0).data
    }
    return await withCheckedContinuation { continuation in
      QueueExecutor.detach(label: "postgres.versions") {
        let versions = directories.compactMap(ServerProcess.running).compactMap { server -> String? in
          let connection = try? Connection(to: server, within: .milliseconds(500))
          let rows = try? connection?.query("SHOW server_version", within: .milliseconds(500))
          return rows?.first?.first ?? nil
        }
        continuation.resume(returning: versions)
      }
    }
  }

  /// The output of `pgbackrest version`; nil if it is not installed.
  package func pgBackRestVersion() async throws -> String? {
    let program = PgBackRest.program(binaries: configuration.binaries)
    guard access(program, X_OK) == 0 else { return nil }
    let tools = Tools(
      binaries: String(program.dropLast("/pgbackrest".count)),
      owner: try Tools.owner(user: configuration.user))
    return try await tools.run("pgbackrest", ["version"], in: "/")
  }
}
