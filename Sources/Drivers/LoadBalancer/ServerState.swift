public import Cluster

/// One server as HAProxy sees it.
public struct ServerState: Hashable, Sendable {
  public var frontend: String
  public var name: String
  public var address: String
  /// HAProxy's status: `UP`, `UP 1/2`, `DOWN`, `DRAIN`, `MAINT`, …
  public var status: String
  /// Whether the server's last check passed; false before the first.
  public var passedCheck: Bool
  /// Requests in progress, and queued requests.
  public var currentSessions: Int
  public var queuedSessions: Int
  /// Requests ever sent to it by the current worker.
  public var totalSessions: Int
  public var secondsSinceChange: Int

  /// Whether the server takes new requests, and not merely because it has not been checked yet. The servers
  /// of a service address have no port to check.
  public var isServing: Bool { (status.hasPrefix("UP") && passedCheck) || status == "no check" }

  /// Whether the server is new or was reloaded, and HAProxy is about to check it. That takes up to
  /// `max-spread-checks`.
  public var awaitsFirstCheck: Bool { status.hasPrefix("UP") && !passedCheck && secondsSinceChange <= 1 }

  /// Whether the server's checks get no connection.
  public var isDown: Bool { status.hasPrefix("DOWN") }

  /// The task's server, or nil for a server of a configuration that is not Tercet's.
  public var taskServer: TaskServer? { TaskServer(route: frontend, server: name) }

  /// The node's tasks, sorted. A task is a server for HTTP and one for TCP, and serves when both do.
  static func tasks(in rows: [StatisticsRow]) -> [ServerState] {
    let states = rows.filter { !$0.isRemoved }.compactMap { row in
      row.taskRoute.map {
        ServerState(
          frontend: $0, name: row.name, address: row.address, status: row.status,
          passedCheck: row.passedCheck,
          currentSessions: row.currentSessions, queuedSessions: row.queuedSessions,
          totalSessions: row.totalSessions, secondsSinceChange: row.secondsSinceChange)
      }
    }
    return Dictionary(states.map { ([$0.frontend, $0.name], $0) }) { $0.merged(with: $1) }.values
      .sorted { ($0.frontend, $0.name) < ($1.frontend, $1.name) }
  }

  private func merged(with other: ServerState) -> ServerState {
    var result = isServing ? other : self
    result.currentSessions = currentSessions + other.currentSessions
    result.queuedSessions = queuedSessions + other.queuedSessions
    result.totalSessions = totalSessions + other.totalSessions
    return result
  }
}

extension BalancerObservation {
  public init(_ servers: [ServerState]) {
    self.init(
      serving: servers.filter(\.isServing).compactMap(\.taskServer),
      closed: servers.filter(\.isDown).compactMap(\.taskServer))
    for server in servers where !server.address.isEmpty {
      if let task = server.taskServer?.task { addresses[task] = server.address }
    }
  }
}
