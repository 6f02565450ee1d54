/// The traffic that one HAProxy worker has passed to this node's tasks since it started.
package struct Traffic: Sendable {
  package struct Backend: Hashable, Sendable {
    /// The name of the published port or service address in the `Balancing`.
    package var route: String
    /// For the status classes 1xx to 5xx.
    package var responses: [UInt64]
    /// Of a TCP backend.
    package var connections: UInt64
    /// HAProxy's moving average over 1,024 requests.
    package var responseMilliseconds: Int
  }

  /// The counts begin again with each worker.
  package var process = ""
  /// By HAProxy's name.
  package var backends: [String: Backend] = [:]
}

extension LoadBalancer {
  package func traffic() async throws(LoadBalancerError) -> Traffic {
    // One connection, so both answers are from the same worker.
    let answer = try await worker.ask("show info; show stat -1 2 -1")
    var traffic = Traffic()
    let line = answer.utf8.split(separator: UInt8(ascii: "\n")).first { $0.starts(with: "Pid: ".utf8) }
    if let line { traffic.process = String(Substring(line.dropFirst(5))) }
    let names = [StatisticsTable.proxyColumn, "stot", "rtime"] + (1...5).map { "hrsp_\($0)xx" }
    for values in StatisticsTable.values(of: names, in: answer) {
      let name = values[0]
      guard let route = Route.parse(backend: name), route.kind != .purger, route.tier == .local else {
        continue
      }
      func number(_ index: Int) -> UInt64 { UInt64(values[index]) ?? 0 }
      traffic.backends[name] = Traffic.Backend(
        route: route.name, responses: (3...7).map(number),
        connections: name.hasSuffix(":\(Mode.tcp)") ? number(1) : 0,
        responseMilliseconds: Int(clamping: number(2)))
    }
    return traffic
  }
}
