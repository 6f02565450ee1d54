import APIClient
import APIDocuments
import Cluster
import Support

/// The documents that the page asks for. Property names are the JSON keys.
actor DashboardData {
  struct ClusterDocument: Encodable, Sendable {
    var status: ClusterStatus
    var services: [ServiceStatus]
    /// The latest entries of the log, oldest first.
    var history: [HistoryPage.Record]
  }

  struct Measurements: Encodable, Sendable {
    var uptime: [UptimeStatus]
    var alerts: [Alert]
    var disks: [String: [NodeMonitoring.Disk]]
    var load: [ServiceLoad]
    var traffic: [NodeUsage.Interval]
  }

  private static let historyLength = 60
  private static let logLines = 200

  private let client: OperatorClient
  private var history: [HistoryPage.Record] = []
  private var usage: [NodeUsage] = []

  init(client: OperatorClient) { self.client = client }

  func cluster() async throws -> ClusterDocument {
    // Asked first: it finds a manager with a quorum, which the later requests then prefer.
    let status = try await client.status()
    async let services = client.services()
    let page = try await client.history(after: history.last?.index ?? 0)
    let last = history.last?.index ?? 0
    history = (history + page.records.filter { $0.index > last }).suffix(Self.historyLength)
    return ClusterDocument(status: status, services: try await services.services, history: history)
  }

  /// Fetched separately from the cluster's state, because an unresponsive manager delays these by seconds.
  func measurements() async -> Measurements {
    async let answers = client.monitoring()
    let latest = await client.usage(historySince: 0).documents
    let load = ServiceLoad.all(from: usage, to: latest)
    usage = latest
    let nodes = await answers.documents
    return Measurements(
      uptime: UptimeStatus.all(from: nodes),
      alerts: Alert.all(from: nodes),
      disks: Dictionary(nodes.map { ($0.node, $0.disks) }) { first, _ in first }, load: load,
      traffic: latest.flatMap(\.history))
  }

  /// The last lines of a service on the nodes that answer in time, oldest first.
  func logs(of name: String) async -> [LogLine] {
    guard let service = ServiceName(name), isValidName(service.stack), isValidName(service.service) else {
      return []
    }
    return await withTaskGroup(of: [LogLine]?.self) { [client] group in
      for manager in client.nodes {
        group.addTask {
          try? await withDeadline(.seconds(2)) {
            try await client.logs(
              of: service, at: manager, tail: Self.logLines, sinceMilliseconds: nil, follows: false
            )
            .reduce(into: []) { $0.append($1) }
          }
        }
      }
      var lines: [LogLine] = []
      for await case let more? in group { lines += more }
      return lines.sorted { $0.wallClockMilliseconds < $1.wallClockMilliseconds }.suffix(Self.logLines)
    }
  }
}
