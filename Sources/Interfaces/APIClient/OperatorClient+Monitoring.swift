package import APIDocuments
import AsyncHTTPClient
package import NIOCore

/// The answers of all managers to one question.
package struct NodeAnswers<Document: Sendable>: Sendable {
  /// The documents, in the order of the managers.
  package var documents: [Document] = []
  /// Why a manager gave none, by its name.
  package var failures: [String: String] = [:]
}

extension OperatorClient {
  /// Asks every manager at the same time.
  package func monitoring(within limit: TimeAmount = .seconds(2)) async -> NodeAnswers<NodeMonitoring> {
    await ask(managers, "/v1/monitoring", within: limit)
  }

  /// Asks every node, without probes.
  package func inspections() async -> NodeAnswers<NodeInspection> {
    await ask(nodes, "/v1/inspection", within: .seconds(2))
  }

  /// Has every manager send a test message to each of its receivers.
  package func testReceivers() async -> NodeAnswers<[ReceiverTest]> {
    await ask(managers, "/v1/alerts/test", posting: .bytes(ByteBuffer()), within: .seconds(60))
  }

  /// Makes every node but the named ones measure the stack's responses now.
  package func monitoring(ofStack stack: String, without skipped: [String]) async -> NodeAnswers<
    NodeMonitoring
  > {
    await ask(
      nodes.filter { !skipped.contains($0.name) }, "/v1/monitoring" + Self.query([("refresh", stack)]),
      within: .seconds(4))
  }

  /// Tells every manager that can be reached.
  package func announce(_ store: NodeMonitoring.RefusedStore) async {
    let body = Array(JSON.text(store).utf8)
    await withDiscardingTaskGroup { group in
      for manager in managers {
        group.addTask {
          _ = try? await self.send(
            "/v1/monitoring/refused-store", .bytes(body), at: manager, within: .seconds(2))
        }
      }
    }
  }

  /// - Parameter since: the history begins at this time, in milliseconds since 1970; nil for none.
  package func usage(historySince since: Int64? = nil) async -> NodeAnswers<NodeUsage> {
    let path = "/v1/usage" + Self.query([("since", since.map(String.init))])
    let known = nodes
    let first: NodeAnswers<NodeUsage> = await ask(known, path, within: .seconds(3))
    // The managers' answers may have listed more nodes.
    let rest: NodeAnswers<NodeUsage> = await ask(
      nodes.filter { !known.contains($0) }, path, within: .seconds(3))
    return NodeAnswers(
      documents: first.documents + rest.documents, failures: first.failures.merging(rest.failures) { $1 })
  }

  private func ask<Document: Decodable & Sendable>(
    _ managers: [Manager], _ path: String, posting body: HTTPClientRequest.Body? = nil,
    within limit: TimeAmount
  ) async
    -> NodeAnswers<Document>
  {
    await withTaskGroup(of: (Int, Result<Document, any Error>).self) { group in
      for (index, manager) in managers.enumerated() {
        group.addTask {
          do {
            let document: Document = try await self.document(path, body, at: manager, within: limit)
            return (index, .success(document))
          } catch {
            return (index, .failure(error))
          }
        }
      }
      var results: [(Int, Result<Document, any Error>)] = []
      for await result in group { results.append(result) }
      var answers = NodeAnswers<Document>()
      for (index, result) in results.sorted(by: { $0.0 < $1.0 }) {
        switch result {
        case .success(let document): answers.documents.append(document)
        case .failure(let error): answers.failures[managers[index].name] = "\(error)"
        }
      }
      return answers
    }
  }
}
