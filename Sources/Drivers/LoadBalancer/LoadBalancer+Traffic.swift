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
    let lines = try await worker.ask("show info; show stat -1 2 -1").utf8.split(separator: UInt8(ascii: "\n"))
    var traffic = Traffic()
    var columns: [String: Int] = [:]
    for line in lines {
      if line.starts(with: "Pid: ".utf8) { traffic.process = String(Substring(line.dropFirst(5))) }
      let fields = line.split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false)
      if line.starts(with: "# pxname,".utf8) {
        for (index, name) in fields.enumerated() { columns[String(Substring(name))] = index }
      }
      let name = String(Substring(fields[0]))
      guard !columns.isEmpty, let route = Route.parse(backend: name), route.kind != .purger,
        route.tier == .local
      else { continue }
      func number(_ column: String) -> UInt64 {
        columns[column].flatMap { $0 < fields.count ? UInt64(Substring(fields[$0])) : nil } ?? 0
      }
      traffic.backends[name] = Traffic.Backend(
        route: route.name, responses: (1...5).map { number("hrsp_\($0)xx") },
        connections: name.hasSuffix(":\(Mode.tcp)") ? number("stot") : 0,
        responseMilliseconds: Int(clamping: number("rtime")))
    }
    return traffic
  }
}
