import APIDocuments
import Quantities

extension DatabaseStatus {
  /// The mode in words, and everything unusual about the database as a whole.
  var condition: String {
    var parts = [summary]
    if !writable { parts.append(primaryUnheard == true ? "primary not heard" : "not writable") }
    if paused == true { parts.append("paused") }
    if let upgradeProgress { parts.append(upgradeProgress) }
    if let parameterChange { parts.append("parameters \(parameterChange.state)") }
    if awaitsSetup == true { parts.append(setupFailure == nil ? "being set up" : "setup failed") }
    if let request { parts.append("\(request.kind) of \(request.nodes.joined(separator: ", then "))") }
    return parts.joined(separator: ", ")
  }

  var progressItem: ProgressDisplay.Item { .init(name: name, text: condition) }

  var warningItems: [ProgressDisplay.Item] {
    servers.flatMap { server in
      (server.warnings ?? []).map { ProgressDisplay.Item(name: "  \(server.node)", text: $0) }
    }
  }

  /// One row for each member, also for those that do not report.
  var memberTable: TextTable {
    var table = TextTable(["node", "role", "state", "timeline", "lag", "pending restart"])
    for node in Set(servers.map(\.node) + [primary, secondary].compactMap(\.self)).sorted() {
      let server = servers.first { $0.node == node }
      let pending = server?.pendingRestart ?? []
      table.add([
        node, role(of: node), server?.state ?? "no report", server?.timeline.map { String($0) } ?? "-",
        server?.lagBytes.map { SizeText(bytes: $0).description } ?? "-",
        pending.isEmpty ? "-" : pending.joined(separator: ", "),
      ])
    }
    return table
  }

  private func role(of node: String) -> String {
    if node == primary { return "primary" }
    guard node == secondary else { return "-" }
    return replicated ? "sync secondary" : "secondary"
  }
}

extension DatabaseStatus.Server {
  /// The most important fact about the server.
  fileprivate var state: String {
    if fenced == true { return "fenced" }
    if let health, health != .healthy { return health == .diskFull ? "disk full" : "\(health)" }
    return switch role {
    case .primary: "running"
    case .standby: streaming == true ? "streaming" : "not streaming"
    case .busy, .stopped, .unrecognized: "\(role)"
    }
  }
}
