import APIClient
import APIDocuments
import Cluster
import Foundation
import Support

/// The way from Postgres' programs on this machine to one server: a private socket that leads through the operator
/// API, or the server's own port if its node cannot relay.
struct DatabaseRoute: Sendable {
  let specification: DatabaseSpecification
  /// The host for libpq: the socket's directory, or the node's address.
  let host: String
  private let tunnel: DatabaseTunnel?

  var isRelayed: Bool { tunnel != nil }

  /// The route lasts while `body` runs.
  static func open<Value>(
    to database: DatabaseStatus, on node: ClusterStatus.Node, client: OperatorClient,
    _ body: (DatabaseRoute) async throws -> Value
  ) async throws -> Value {
    let stack = try await client.stack(named: database.stack)
    guard let specification = stack?.databases.first(where: { $0.name == database.name }) else {
      throw CommandFailure(.error, "\(database.name) was removed meanwhile")
    }
    guard let tunnel = try await makeTunnel(to: database.name, on: node.name, client) else {
      return try await body(DatabaseRoute(specification: specification, host: node.address, tunnel: nil))
    }
    let route = DatabaseRoute(specification: specification, host: try makeDirectory(), tunnel: tunnel)
    defer { route.remove() }
    return try await tunnel.listen(at: route.socket) { try await body(route) }
  }

  /// Ends this process after a signal. After Ctrl-C, the programs first get time to cancel their statements.
  func end(after signal: Int32) async -> Never {
    if signal == SIGINT, let tunnel {
      _ = try? await waitUntil(every: .milliseconds(20), within: .seconds(5)) { !tunnel.isInUse }
    }
    remove()
    exit(128 + signal)
  }

  private var socket: String { "\(host)/.s.PGSQL.\(specification.port)" }

  private func remove() {
    guard isRelayed else { return }
    unlink(socket)
    rmdir(host)
  }

  /// The tunnel, or nil for a node whose manager is away: its server may still be reachable.
  private static func makeTunnel(to database: String, on node: String, _ client: OperatorClient) async throws
    -> DatabaseTunnel?
  {
    do {
      return try await DatabaseTunnel(to: database, at: try client.manager(on: node), client: client)
    } catch let failure as NodeFailure {
      if failure.code == .forbidden { throw CommandFailure(.error, "node \(node): \(failure)") }
      StandardError.line(
        "tercet: trying the database's own port, because node \(node) cannot relay: \(failure)")
      return nil
    }
  }

  /// Only this user can enter the directory.
  private static func makeDirectory() throws -> String {
    // A socket's path has at most 107 bytes, and libpq splits a host at commas.
    let chosen = ProcessInfo.processInfo.environment["TMPDIR"] ?? ""
    let parent = chosen.hasPrefix("/") && chosen.utf8.count <= 70 && !chosen.contains(",") ? chosen : "/tmp"
    var name = Array("\(parent)/tercet.XXXXXX".utf8CString)
    guard mkdtemp(&name) != nil else {
      throw CommandFailure(
        .error, "cannot make a directory in \(parent): \(String(cString: strerror(errno))); set TMPDIR")
    }
    return String(decoding: name.dropLast().map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
  }
}
