/// The traffic that one HAProxy worker has passed on since it started.
package struct Traffic: Sendable {
  package struct Backend: Hashable, Sendable {
    /// The name of the published port or service address in the `Balancing`.
    package var route: String
    /// The numbers of responses for the status classes 1xx to 5xx.
    package var responses: [UInt64]
    /// The connections of a TCP backend.
    package var connections: UInt64
  }

  /// The counts begin again with each worker.
  package var process = ""
  /// The backends with this node's tasks, by HAProxy's name.
  package var backends: [String: Backend] = [:]
  /// The waits for responses, by the route's name.
  package var timings: [String: RouteTiming] = [:]
}

extension LoadBalancer {
  package func traffic() async throws(LoadBalancerError) -> Traffic {
    // One connection, so all answers are from the same worker.
    let answer = try await worker.ask("show info; show stat -1 2 -1; show table \(Rendering.timingTableName)")
    var traffic = Traffic()
    let lines = answer.utf8.split(separator: UInt8(ascii: "\n"))
    // A worker without routes has no table.
    let tableStart = lines.first { $0.starts(with: "# table:".utf8) }?.startIndex ?? answer.endIndex
    traffic.timings = RouteTiming.all(in: String(answer[tableStart...]))
    let line = lines.first { $0.starts(with: "Pid: ".utf8) }
    if let line { traffic.process = String(Substring(line.dropFirst(5))) }
    let names = [StatisticsTable.proxyColumn, "stot"] + (1...5).map { "hrsp_\($0)xx" }
    for values in StatisticsTable.values(of: names, in: String(answer[..<tableStart])) {
      let name = values[0]
      guard let route = Route.parse(backend: name), route.kind != .purger, route.tier == .local else {
        continue
      }
      func number(_ index: Int) -> UInt64 { UInt64(values[index]) ?? 0 }
      traffic.backends[name] = Traffic.Backend(
        route: route.name, responses: (2...6).map(number),
        connections: name.hasSuffix(":\(Mode.tcp)") ? number(1) : 0)
    }
    return traffic
  }

  /// The timings of the workers that a reload has replaced. Only `inFlight` is complete, because such a worker drops
  /// the entries that no request uses. A worker that does not answer has usually just exited, and is left out.
  package func replacedTimings() async -> [[String: RouteTiming]] {
    var timings: [[String: RouteTiming]] = []
    for process in (try? await master.processes())?.oldWorkers ?? [] {
      let worker = Worker(socket: master.socket, process: process)
      guard let answer = try? await worker.ask("show table \(Rendering.timingTableName) data.conn_cur gt 0")
      else { continue }
      timings.append(RouteTiming.all(in: answer))
    }
    return timings
  }
}
