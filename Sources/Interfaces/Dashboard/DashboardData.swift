import APIClient
import APIDocuments
import Cluster
import Support

/// The documents that the page asks for. Property names are the JSON keys.
actor DashboardData {
  struct ClusterDocument: Encodable, Sendable {
    var status: ClusterStatus
    var services: [ServiceStatus]
    /// The latest changes by operators, oldest first. The cluster's own entries name tasks and revisions by their IDs.
    var history: [HistoryPage.Record]
  }

  struct Measurements: Encodable, Sendable {
    var uptime: [UptimeStatus]
    var alerts: [Alert]
    var disks: [String: [NodeMonitoring.Disk]]
    var load: [ServiceLoad]
    var traffic: [TrafficHistory.Point]
    /// The nodes whose traffic is missing, because they did not answer.
    var unreachable: [String]
    /// The nodes whose version does not time requests.
    var untimed: [String]
  }

  struct LogDocument: Encodable, Sendable {
    /// The last lines, oldest first.
    var lines: [LogLine] = []
    /// Why lines of a node are missing, by its name.
    var unreachable: [String: String] = [:]
  }

  private static let historyLength = 60
  private static let logLines = 200
  private static let logSeconds = 2

  private let client: OperatorClient
  private var history: [HistoryPage.Record] = []
  private var historyIndex: UInt64 = 0
  private var usage: [NodeUsage] = []
  private var traffic = TrafficHistory()

  init(client: OperatorClient) { self.client = client }

  func cluster() async throws -> ClusterDocument {
    // The status is asked for first: it finds a manager with a quorum, which the later requests then prefer.
    let status = try await client.status()
    async let services = client.services()
    let page = try await client.history(after: historyIndex)
    let changes = page.records.filter { $0.index > historyIndex && $0.origin.hasPrefix("operator/") }
    history = (history + changes).suffix(Self.historyLength)
    historyIndex = max(historyIndex, page.records.last?.index ?? 0)
    return ClusterDocument(status: status, services: try await services.services, history: history)
  }

  /// The measurements are fetched separately from the cluster's state, because an unresponsive manager delays
  /// them by seconds.
  func measurements() async -> Measurements {
    async let answers = client.monitoring()
    let latest = await client.usage(historySince: traffic.missingSince(of: client.nodes.map(\.name)))
    let load = ServiceLoad.all(from: usage, to: latest.documents)
    usage = latest.documents
    traffic.add(latest.documents)
    let nodes = await answers.documents
    return Measurements(
      uptime: UptimeStatus.all(from: nodes),
      alerts: Alert.all(from: nodes),
      disks: Dictionary(nodes.map { ($0.node, $0.disks) }) { first, _ in first }, load: load,
      traffic: traffic.points, unreachable: latest.failures.keys.sorted(),
      untimed: latest.documents.filter { !$0.timesRequests }.map(\.node))
  }

  /// The last lines of a service on the nodes that answer in time.
  func logs(of name: String) async -> LogDocument {
    guard let service = ServiceName(name), isValidName(service.stack), isValidName(service.service) else {
      return LogDocument()
    }
    return await withTaskGroup(of: LogDocument.self) { [client] group in
      for node in client.nodes { group.addTask { await Self.logs(of: service, at: node, client: client) } }
      var all = LogDocument()
      for await part in group {
        all.lines += part.lines
        all.unreachable.merge(part.unreachable) { first, _ in first }
      }
      all.lines = all.lines.sorted { $0.wallClockMilliseconds < $1.wallClockMilliseconds }.suffix(
        Self.logLines)
      return all
    }
  }

  /// The lines that arrive before an error are kept.
  private static func logs(of service: ServiceName, at node: OperatorClient.Manager, client: OperatorClient)
    async -> LogDocument
  {
    let answer = try? await withDeadline(.seconds(logSeconds)) { () async throws -> LogDocument in
      var document = LogDocument()
      do {
        for try await line in client.logs(
          of: service, at: node, tail: logLines, sinceMilliseconds: nil, follows: false)
        {
          document.lines.append(line)
        }
      } catch {
        document.unreachable[node.name] = "\(error)"
      }
      // A stream that the deadline cancels ends without an error.
      try Task.checkCancellation()
      return document
    }
    return answer ?? LogDocument(unreachable: [node.name: "it did not answer within \(logSeconds) s"])
  }
}
