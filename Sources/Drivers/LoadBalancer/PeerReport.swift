import Foundation

/// A node's answer to the check of a peer: the roles of all its databases, and the tasks and requests of all its routes.
///
///     {"db4711":7002001,"service:shop_web":"2/5","*":"0/0"}
///
/// A route has `TASKS/REQUESTS`, and `*` stands for the routes that are not listed. `Rendering+Reports.swift` has the rules
/// with which HAProxy writes and reads it.
struct PeerReport {
  static let otherRoutes = "*"
  /// So many running requests that nothing spills to the node, and every other peer of its tier is preferred.
  static let saturated = 1_000_000
  static let noTask = "0/0"
  /// The node may have a task. If it has none, it passes the request on.
  static let unknown = "1/\(saturated)"
  /// The statuses of a peer that sends reports. One whose HAProxy still has a configuration of 0.5.0 answers 404.
  static let statuses = [200, 304]

  static func variable(of peer: String) -> String { "proc.report_\(fingerprint(peer))" }
  static func statusVariable(of peer: String) -> String { "proc.status_\(fingerprint(peer))" }

  /// The report's text, or nil if the peer has not answered since the last reload, or sends no reports.
  let text: String?

  /// Whether the router would send the peer a request for which this node has no task.
  func mayServe(_ route: String) -> Bool {
    guard let text else { return true }
    let entry = [route, Self.otherRoutes].lazy.compactMap { text.range(of: "\"\($0)\":\"") }.first
    return entry.map { !text[$0.upperBound...].hasPrefix("0/") } ?? false
  }
}

extension Worker {
  /// The last reports of the peers that answer their checks.
  ///
  /// - Parameter rows: this worker's servers.
  func peerReports(among rows: [StatisticsRow]) async throws(LoadBalancerError) -> [PeerReport] {
    let peers = rows.filter { $0.proxy == Rendering.reachableBackend && $0.status.hasPrefix("UP") }.map(
      \.name)
    let values = try await values(of: peers.map(PeerReport.variable) + peers.map(PeerReport.statusVariable))
    return peers.map { peer in
      let status = values[PeerReport.statusVariable(of: peer)].flatMap { Int($0) } ?? 0
      return PeerReport(
        text: PeerReport.statuses.contains(status) ? values[PeerReport.variable(of: peer)] : nil)
    }
  }
}
