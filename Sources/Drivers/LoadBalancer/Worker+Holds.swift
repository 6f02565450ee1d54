import Cluster

extension Worker {
  /// Replaces the patterns of an ACL atomically.
  func replaceList(_ list: Int, with patterns: [String]) async throws(LoadBalancerError) {
    try await replace(.acl, named: "#\(list)", with: patterns)
  }

  /// Adds this worker's running requests, open connections and database clients.
  ///
  /// - Parameter busy: its servers that have sessions.
  func addTraffic(at busy: [StatisticsRow], to seen: inout HoldObservation) async throws(LoadBalancerError) {
    var backends: Set<String> = []
    for row in busy {
      guard let route = row.taskRoute, seen.plan.routes.contains(route), backends.insert(row.proxy).inserted
      else { continue }
      let count = try await countSessions(at: row.proxy)
      if count > 0 { seen.running[route] = (seen.running[route] ?? 0) + count }
      if row.isTCP, try await hasStreams(at: row.proxy) { seen.connected.insert(route) }
    }
    for address in seen.plan.closed where !seen.withNewSessions.contains(address) {
      if try await countSessions(at: address.backend) > 0 { seen.withNewSessions.append(address) }
    }
    for database in seen.plan.databases {
      for address in DatabaseProxy.Address.allCases {
        for key in try await keys(in: DatabaseProxy.backend(address, of: database)) {
          guard let client = IPAddress(ipv4: String(key)) else { continue }
          seen.clients.append(.init(database: database, address: client, usesReplica: address == .replica))
        }
      }
    }
  }

  /// Whether the worker has closed its listeners. Since HAProxy 3.1, the master lists a worker as old before
  /// that, while the successor is still starting.
  func isStopping() async throws(LoadBalancerError) -> Bool {
    try await ask("show info").split(separator: "\n").contains("Stopping: 1")
  }

  /// Sends every held request back to the router, and marks the running ones as older than the change.
  func raiseHoldVersion() async throws(LoadBalancerError) -> Int {
    let version = (try await variable(HoldSettings.versionVariable) ?? 0) + 1
    try await setVariable(HoldSettings.versionVariable, to: version)
    return version
  }
}
