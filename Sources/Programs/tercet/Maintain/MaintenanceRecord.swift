import APIDocuments
import Cluster
import Foundation
import Support

/// The progress of `tercet maintain`. It is saved in the operator's directory before each step.
struct MaintenanceRecord: Codable, Equatable {
  /// The next step of the first remaining node.
  enum Step: String, Codable {
    case check, drain, command, recover, activate

    var isDrained: Bool { self == .command || self == .recover }
  }

  var cluster: String
  var command: String
  var remaining: [String]
  var done: [String] = []
  var step = Step.check
  var reboots = false
  var allowsDowntime = false
  /// The node's boot from before the command, if a reboot is awaited.
  var boot: String?

  /// Nil if there is no such file.
  static func read(_ file: String) throws -> MaintenanceRecord? {
    guard let data = FileManager.default.contents(atPath: file) else { return nil }
    guard let record = try? JSONDecoder().decode(MaintenanceRecord.self, from: data) else {
      throw CommandFailure(
        .error, "\(file) cannot be read; delete it, and see `tercet status` for a drained node")
    }
    return record
  }

  /// A finished run leaves no file.
  func save(to file: String) throws {
    guard !remaining.isEmpty else {
      _ = unlink(file)
      return
    }
    do throws(AtomicFile.Failure) {
      try AtomicFile(file).write(Array(JSON.text(self).utf8), mode: 0o600)
    } catch {
      throw CommandFailure(.error, "cannot write \(file): \(error)")
    }
  }
}

extension ClusterStatus {
  /// Workers first. Primaries last, so that each database switches over only once.
  var maintenanceOrder: [String] {
    func rank(_ node: Node) -> Int {
      node.isWorker == true ? 0 : databases.contains { $0.primary == node.name } ? 2 : 1
    }
    return nodes.sorted { (rank($0), $0.name) < (rank($1), $1.name) }.map(\.name)
  }

  /// Why a node is not fully back; empty if it is.
  func obstacles(toUsing name: String) -> [String] {
    guard let node = nodes.first(where: { $0.name == name }) else {
      return ["there is no node \(name) any more"]
    }
    // The report's age shows a node that has just gone, and is not lost yet.
    let isHeard = node.health == .ready && node.reportAgeMilliseconds ?? .max < 2_000
    let manager = managers.first { $0.name == name }
    let stale = caches.filter { $0.node == name && (!$0.reachable || $0.lag ?? .max >= 1_000) }
    return [
      isCurrent ? nil : "there is no quorum", isHeard ? nil : "node \(name) does not report",
      manager?.diagnostic.map { "manager \(name): \($0)" },
      manager?.isJoining == true ? "manager \(name) does not vote yet" : nil,
      network?.nodes.first { $0.name == name }?.error.map { "node \(name): \($0)" },
    ].compactMap(\.self) + stale.map { "cache \($0.name) is not up to date" }
  }

  /// Describes the services that have fewer ready tasks than desired.
  var shortServices: [String] {
    services.filter { $0.serving < $0.desired }
      .map { "service \($0.name): \($0.serving) of \($0.desired) tasks are ready" }
  }

  /// Why the cluster could not spare a node now; empty if it could.
  var obstaclesToMaintenance: [String] {
    var result = nodes.flatMap { obstacles(toUsing: $0.name) }
    result += managers.filter { !$0.reachable }.map { "manager \($0.name) is not reachable" }
    result += nodes.filter { $0.availability == .drained }.map { "node \($0.name) is drained" }
    for service in services
    where service.serving < service.desired || [.updating, .rollingBack].contains(service.rollout?.phase) {
      result.append(
        "service \(service.name): \(service.serving) of \(service.desired) tasks are ready, or it is being updated"
      )
    }
    for database in databases
    where !database.writable || database.expectsSecondary && !database.replicated || database.paused == true {
      result.append("database \(database.name): \(database.paused == true ? "paused" : database.summary)")
    }
    // A drain awaits the backups on its own node. Those on others are repeated if they fail.
    for operation in operations ?? [] where operation.occupiesNodes && operation.knownKind?.isRoutine != true
    {
      result.append("\(operation.summary) is under way")
    }
    return result.reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
  }
}
