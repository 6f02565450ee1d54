import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation

extension DatabaseCommand {
  struct Psql: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "psql",
      abstract: "Runs psql on a database's primary, as its owner.",
      discussion: """
        psql must be installed. It connects through the operator API, so it needs no other port. The password is \
        passed in the environment. Once psql runs, the exit code is its own.

        Examples:
          tercet db psql plone
          tercet db psql plone --replica -- -c 'select now()'
        """)

    @Argument(help: "The database's name.", completion: .names(.database))
    var database: String

    @Flag(help: "Connect to the secondary, which is read-only.")
    var replica = false

    @OptionGroup var cluster: ClusterOptions

    @Argument(parsing: .postTerminator, help: "Arguments for psql, after --.")
    var psqlArguments: [String] = []

    func run(with client: OperatorClient) async throws {
      let status = try await client.status(isCurrent: true)
      let found = try status.database(named: database)
      let name = replica ? found.secondary : found.primary
      guard let node = status.nodes.first(where: { $0.name == name }) else {
        throw CommandFailure(
          .error, "database \(database) has no \(replica ? "secondary" : "primary"): it is \(found.summary)")
      }
      let code = try await DatabaseRoute.open(to: found, on: node, client: client) { try await runPsql($0) }
      Foundation.exit(code)
    }

    private func runPsql(_ route: DatabaseRoute) async throws -> Int32 {
      let specification = route.specification
      var variables = ProcessInfo.processInfo.environment
      // These would send the connection, and so the password, to another server.
      for name in ["PGHOSTADDR", "PGSERVICE"] { variables[name] = nil }
      // Channel binding needs Postgres' own TLS, for which the API's stands in.
      if route.isRelayed { variables["PGCHANNELBINDING"] = nil }
      variables["PGDATABASE"] = specification.name
      variables["PGCONNECT_TIMEOUT"] = variables["PGCONNECT_TIMEOUT"] ?? "20"
      if !specification.password.isEmpty { variables["PGPASSWORD"] = specification.password }
      let command = ["psql", "-h", route.host, "-p", String(specification.port), "-U", specification.owner]
      do {
        return try await ForegroundProgram.run(command + psqlArguments, environment: variables)
      } catch let failure as ForegroundProgram.StartFailure {
        let reason =
          failure.number == ENOENT
          ? "it is not in PATH; install the PostgreSQL client" : String(cString: strerror(failure.number))
        throw CommandFailure(.error, "cannot run psql: \(reason)")
      }
    }
  }
}
