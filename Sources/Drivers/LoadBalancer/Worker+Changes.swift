import Cluster
import Support

// The changes that need no reload.

extension Worker {
  enum ListKind { case acl, map }

  /// Replaces the entries of an ACL or a map atomically.
  func replace(_ kind: ListKind, named name: String, with entries: [String]) async throws(LoadBalancerError) {
    // The answer reads `New version created: 1`.
    let answer = try await ask("prepare \(kind) \(name)")
    guard let version = answer.split(whereSeparator: \.isWhitespace).last.flatMap({ Int($0) }) else {
      throw .commandRefused("prepare \(kind) \(name)", answer: answer)
    }
    let draft = "\(kind) @\(version) \(name)"
    let commands = entries.map { "add \(draft) \($0)" } + ["commit \(draft)"]
    for start in stride(from: 0, to: commands.count, by: 100) {
      try await command(commands[start...].prefix(100).joined(separator: "; "))
    }
  }

  /// Adds tasks first and removes others then, so that a service has a server at every moment.
  ///
  /// - Throws: `commandRefused` if a server has changed its address, which takes a reload.
  func setTasks(of routes: [Route]) async throws(LoadBalancerError) {
    let rows = try await servers()
    var surplus = Dictionary(rows.filter { $0.taskRoute != nil }.map { ($0.place, $0) }) { first, _ in first }
    for route in routes {
      for server in route.servers {
        // The router counts the TCP servers, so they are added last and removed first.
        for mode in [Mode.http, .tcp] {
          let place = "\(route.backend(.local, mode))/\(server.name)"
          try await enable(server, mode, at: place, present: surplus.removeValue(forKey: place))
        }
      }
    }
    // The router waits for the next checks too, but not with an upload that fills its buffer.
    if try await losesLastKnownTask(of: routes, rows) { await pause(for: .milliseconds(300)) }
    for row in surplus.values.sorted(by: { $0.place > $1.place }) { try await remove(row) }
  }

  private func enable(
    _ server: Route.Server, _ mode: Mode, at place: String, present: StatisticsRow?
  ) async throws(LoadBalancerError) {
    let options = server.options(mode)
    if let present, [server.endpoint, "\(server.endpoint):0"].contains(present.endpoint) {
      guard present.isRemoved else { return }
    } else {
      try await command("add server \(place) \(server.endpoint) \(options)", expecting: "New server")
    }
    if options.hasPrefix("check") { try await command("enable health \(place)") }
    try await command("enable server \(place)")
  }

  /// A server in maintenance finishes its requests. A later change deletes it, when no request that waits for a retry
  /// can refer to it any more. HAProxy refuses that for as long as the server has a connection.
  private func remove(_ row: StatisticsRow) async throws(LoadBalancerError) {
    if !row.isRemoved {
      try await command("set server \(row.place) state maint")
    } else if row.secondsSinceChange >= 10 {
      _ = try await ask("del server \(row.place)")
    }
  }

  /// Applies a database's roles without waiting for the next checks. Does nothing if the worker lacks the database.
  func setRoles(of database: DatabaseProxy) async throws(LoadBalancerError) {
    guard let former = try await variable(database.committedVariable) else { return }
    // The roles are read now: with an older answer of a peer, this would close the sessions to the primary
    // that it names.
    let roles = database.effective(given: try await variables(database.peers.map(database.variable)))
    try await setVariable(database.committedVariable, to: database.committed.rawValue)
    try await setVariable(database.effectiveVariable, to: roles.rawValue)
    // The checks may know that a server with an unchanged role is silent.
    guard former != database.committed.rawValue else { return }
    for address in DatabaseProxy.Address.allCases {
      for (position, _) in database.servers {
        let health = roles.allows(position, through: address) ? "up" : "down"
        try await command("set server \(database.roleBackend(address))/\(position) health \(health)")
        // The next sweep has it checked, in case a peer has named newer roles meanwhile.
        try await setVariable(database.answerVariable(address, position), to: 0)
      }
    }
  }

  /// Whether a route's last local task is about to be removed before a check has found its successor on another node.
  private func losesLastKnownTask(of routes: [Route], _ rows: [StatisticsRow]) async throws(LoadBalancerError)
    -> Bool
  {
    let present = Set(rows.filter { !$0.isRemoved }.map(\.proxy))
    let emptied = routes.filter { $0.servers.isEmpty && present.contains($0.backend(.local, .tcp)) }
    guard !emptied.isEmpty else { return false }
    let reports = try await peerReports(among: rows)
    return emptied.contains { route in
      let published = rows.filter { $0.proxy == route.backend(.published, .tcp) }
      guard present.contains(Rendering.reachableBackend) || !published.isEmpty else { return false }
      return !reports.contains { $0.mayServe(route.id) } && !published.contains { $0.status.hasPrefix("UP") }
    }
  }
}
