import APIClient
import APIDocuments
import Cluster
import Support

/// Reads a service's failed or slow requests from all nodes.
struct FailedRequests {
  let client: OperatorClient
  let service: ServiceName
  let query: FailedRequestPage.Query
  let until: PastTime?

  /// The records in the order of their time. Nodes that do not answer are named, with the reason.
  func all() async -> (requests: [FailedRequest], errors: [String: String]) {
    await withTaskGroup(of: (String, [FailedRequest], String?).self) { group in
      for node in client.nodes {
        group.addTask {
          var query = query
          var requests = [FailedRequest]()
          let error = await read(&query, at: node) { requests.append($0) }
          return (node.name, requests, error)
        }
      }
      var all = [FailedRequest]()
      var errors = [String: String]()
      for await (node, requests, error) in group {
        all += requests
        errors[node] = error
      }
      return (all.sorted { $0.wallClockMilliseconds < $1.wallClockMilliseconds }, errors)
    }
  }

  /// Polls until it is cancelled, or until all nodes have stopped answering.
  func follow(_ take: @escaping @Sendable (FailedRequest) -> Void) async {
    await withDiscardingTaskGroup { group in
      for node in client.nodes {
        group.addTask {
          var query = query
          var attempts = 0
          repeat {
            let error = await read(&query, at: node, take)
            attempts = error == nil ? 0 : attempts + 1
            // As with a followed log, only a node that has answered before gets time to restart.
            if let error, query.from == nil || attempts == 10 {
              if !Task.isCancelled { report(error, at: node.name) }
              return
            }
          } while await pause(for: .seconds(1))
        }
      }
    }
  }

  func report(_ error: String, at node: String) {
    StandardError.line("tercet: \(query.kind) requests of \(node) are missing: \(error)")
  }

  /// Reads all pages, and advances the query.
  ///
  /// - Returns: the reason if the node has not answered.
  private func read(
    _ query: inout FailedRequestPage.Query, at node: OperatorClient.Manager, _ take: (FailedRequest) -> Void
  ) async -> String? {
    while true {
      do {
        let page = try await client.failedRequests(of: service, query, at: node)
        for request in page.requests where request.wallClockMilliseconds <= until?.milliseconds ?? .max {
          take(request)
        }
        query.from = page.next
        if !page.hasMore { return nil }
      } catch {
        return "\(error)"
      }
    }
  }
}

extension FailedRequest {
  var text: String {
    let request = "\(status.map { "\($0) " } ?? "")\(method) \(host)\(path) after \(durationMilliseconds) ms"
    let more = omitted > 0 ? " (and \(omitted) more with this cause)" : ""
    return "\(ClockTime.text(wallClockMilliseconds))  \(node)  \(kind) request: \(request): \(message)\(more)"
      .escapingControls
  }
}
