import APIClient
import APIDocuments
import Support

// Restarts of the programs that still run files which the node's command has replaced.

extension OperatorClient {
  /// The client must have read the status, which says where the workers are.
  func dueRestarts(on name: String) async throws -> [DueRestart] {
    try await inspect(endpoint(of: name), probes: false, programs: true).restartsDue ?? []
  }

  func endpoint(of name: String) throws -> NodeEndpoint {
    guard let node = nodes.first(where: { $0.name == name }) else { throw NodeFailure("\(name) is lost") }
    return node
  }

  /// The nodes on which a program or a database server is due.
  func nodesDueForRestart(among names: [String], _ status: ClusterStatus) async throws -> [String] {
    let withDatabases = status.databases.flatMap(\.nodesWithReplacedFiles)
    var due: [String] = []
    for name in names {
      let hasPrograms: Bool
      do { hasPrograms = try await !dueRestarts(on: name).isEmpty } catch {
        throw CommandFailure(.error, "nothing was changed: \(name) cannot be asked: \(error)")
      }
      if hasPrograms || withDatabases.contains(name) { due.append(name) }
    }
    return due
  }
}

extension MaintenanceRun {
  /// The second round ends the HAProxy workers that have outlasted a reload.
  private static let rounds = 2
  /// A node needs this long to notice a replaced file in a database server, or to replace a guard.
  private static let noticeTime = Duration.seconds(3)

  /// Call this while the node is drained. A program that the node cannot restart is only a warning.
  func restartReplacedPrograms(on node: String) async throws {
    if settle.duration < Self.noticeTime { await pause(for: Self.noticeTime - settle.duration) }
    try await restartDatabases(on: node)
    var due: [DueRestart]
    do { due = try await client.dueRestarts(on: node) } catch let failure as NodeFailure {
      return StandardError.line(
        "tercet: warning: \(node) cannot be asked whether a restart is due: \(failure)")
    }
    for _ in 0..<Self.rounds where !due.isEmpty {
      say("\(node): \(due.summary)")
      do {
        let restarted = try await client.restartDuePrograms(at: client.endpoint(of: node)).restarted
        if !restarted.isEmpty { say("\(node): restarted \(restarted.joined(separator: ", "))") }
      } catch let failure as NodeFailure where failure.code != nil {
        throw CommandFailure(.error, "\(node) could not restart its programs: \(failure)")
      } catch is NodeFailure {
        // tercetd's own restart may end the connection. The next inspection shows the result.
      }
      try await wait("\(node) is back", for: max(settle.duration, Self.noticeTime)) {
        let obstacles = try await client.status().obstacles(toUsing: node)
        _ = try await client.inspect(client.endpoint(of: node), probes: false)
        return obstacles
      }
      due = try await client.dueRestarts(on: node)
    }
    if !due.isEmpty {
      StandardError.line("tercet: warning: \(node): \(due.summary); restart that by hand, or reboot the node")
    }
  }

  private func restartDatabases(on node: String) async throws {
    for database in try await client.status().databases where database.nodesWithReplacedFiles.contains(node) {
      guard [database.primary, database.secondary].contains(node) else { continue }
      say("\(node): restarting its server of database \(database.name)")
      let reply = try await client.submit(.restartDatabase(database.name, nodes: [node]))
      _ = try await Waiting(client: client, options: .until(timeout), isSilent: isSilent)
        .wait(for: DatabaseRequestGoal(index: reply.index, database: database.name, end: .writable))
    }
  }
}
