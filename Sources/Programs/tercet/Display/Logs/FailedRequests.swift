import APIClient
import APIDocuments
import Cluster
import Support

/// Reads the failed or slow requests of some services from all nodes.
struct FailedRequests {
  let client: OperatorClient
  let services: [ServiceName]
  let kind: FailedRequestPage.Kind
  let range: LogRange
  /// Whether each record names its service.
  let namesServices: Bool

  var subject: String { "\(kind) requests" }

  private var firstQuery: FailedRequestPage.Query {
    FailedRequestPage.Query(kind: kind, tail: range.tail, sinceMilliseconds: range.sinceMilliseconds)
  }

  /// A stream for each service and node, in the order of time.
  func entries(noting gaps: LogGaps, as entry: @escaping @Sendable (FailedRequest) -> LogEntry)
    -> [LogEntry.Batches]
  {
    client.nodes.flatMap { node in
      services.map { service -> LogEntry.Batches in
        // A page is far larger than a batch of lines, so only one waits.
        .producing(buffering: 1) { yield in
          var query = firstQuery
          do {
            try await read(service, &query, at: node) { try await yield($0.map(entry)) }
          } catch {
            gaps.add("\(error)", at: node.name)
          }
        }
      }
    }
  }

  /// Polls until it is cancelled, or until all nodes have stopped answering.
  func follow(_ take: @escaping @Sendable (FailedRequest) -> Void) async {
    let gaps = LogGaps(of: subject, reportsAtOnce: true)
    await withDiscardingTaskGroup { group in
      for node in client.nodes {
        group.addTask {
          var queries = services.map { _ in firstQuery }
          var attempts = 0
          repeat {
            do {
              for (place, service) in services.enumerated() {
                try await read(service, &queries[place], at: node) { $0.forEach(take) }
              }
              attempts = 0
            } catch {
              attempts += 1
              // As with a followed log, only a node that has answered before gets time to restart.
              if queries.first?.from == nil || attempts == 10 { return gaps.add("\(error)", at: node.name) }
            }
          } while await pause(for: .seconds(1))
        }
      }
    }
  }

  /// Reads the pages up to the range's end, and advances the query.
  private func read(
    _ service: ServiceName, _ query: inout FailedRequestPage.Query, at node: OperatorClient.Manager,
    _ take: ([FailedRequest]) async throws -> Void
  ) async throws {
    while true {
      let page = try await client.failedRequests(of: service, query, at: node)
      var requests = page.requests.filter { $0.wallClockMilliseconds <= range.untilMilliseconds ?? .max }
      requests.sort { $0.wallClockMilliseconds < $1.wallClockMilliseconds }
      for place in requests.indices where namesServices { requests[place].service = service.description }
      try await take(requests)
      query.from = page.next
      let isPastEnd = requests.isEmpty && !page.requests.isEmpty
      if !page.hasMore || isPastEnd { return }
    }
  }
}

extension FailedRequest {
  var text: String {
    let request = "\(status.map { "\($0) " } ?? "")\(method) \(host)\(path) after \(durationMilliseconds) ms"
    let more = omitted > 0 ? " (and \(omitted) more with this cause)" : ""
    let source = service.flatMap { ServiceName($0) }.map { "\($0.service)  \(node)" } ?? node
    return
      "\(ClockTime.text(wallClockMilliseconds))  \(source)  \(kind) request: \(request): \(message)\(more)"
      .escapingControls
  }
}
