import APIClient
import APIDocuments

/// The nodes with a Docker engine, each asked through its own manager.
struct EngineNodes {
  let client: OperatorClient
  private(set) var nodes: [NodeList.Node]

  init(_ list: NodeList, _ client: OperatorClient) {
    self.client = client
    nodes = list.nodes.filter(\.runsContainers)
  }

  /// Selects the nodes for a question that concerns Postgres, and not Docker.
  init(withDatabasesIn list: NodeList, _ client: OperatorClient) {
    self.client = client
    nodes = list.nodes.filter { $0.runsDatabases != false }
  }

  /// - Parameter names: none for all.
  /// - Throws: `CommandFailure` for a name that is not a node with an engine, and if there is none.
  init(named names: [String], _ client: OperatorClient) async throws {
    let all = try await client.nodes().nodes.filter(\.runsContainers)
    guard !all.isEmpty else { throw CommandFailure(.error, "no node has a Docker engine") }
    if let unknown = names.first(where: { name in !all.contains { $0.name == name } }) {
      let known = all.map(\.name).joined(separator: ", ")
      throw CommandFailure(.error, "\(unknown) is not a node with a Docker engine; those are \(known)")
    }
    self.client = client
    nodes = all.filter { names.isEmpty || names.contains($0.name) }
  }

  func filter(_ isIncluded: (NodeList.Node) -> Bool) -> EngineNodes {
    var some = self
    some.nodes = nodes.filter(isIncluded)
    return some
  }

  /// Asks all at once; a lost node is not waited for. Both lists are sorted by node.
  func ask<Value: Sendable>(_ question: @escaping @Sendable (OperatorClient.Manager) async throws -> Value)
    async
    -> (
      answers: [(manager: OperatorClient.Manager, value: Value)],
      failures: [(node: String, failure: NodeFailure)]
    )
  {
    var answers: [(manager: OperatorClient.Manager, value: Value)] = []
    var failures: [(node: String, failure: NodeFailure)] = []
    await withTaskGroup(of: (String, Result<(OperatorClient.Manager, Value), any Error>).self) { group in
      for node in nodes {
        group.addTask { [client] in
          do {
            guard node.health == .ready else { throw NodeFailure("it is lost") }
            let manager = try client.manager(on: node.name)
            let answer = try await question(manager)
            return (node.name, .success((manager, answer)))
          } catch {
            return (node.name, .failure(error))
          }
        }
      }
      for await (node, result) in group {
        switch result {
        case .success(let answer): answers.append(answer)
        case .failure(let error): failures.append((node, error as? NodeFailure ?? NodeFailure("\(error)")))
        }
      }
    }
    return (answers.sorted { $0.manager.name < $1.manager.name }, failures.sorted { $0.node < $1.node })
  }

  /// - Throws: `CommandFailure` that names each node, if there are any.
  static func check(_ failures: [(node: String, failure: NodeFailure)], _ heading: String) throws {
    guard !failures.isEmpty else { return }
    throw CommandFailure(.error, heading + failures.map { "\n  \($0.node): \($0.failure)" }.joined())
  }
}

extension OperatorClient {
  func manager(on node: String) throws(NodeFailure) -> Manager {
    guard let manager = nodes.first(where: { $0.name == node }) else {
      throw NodeFailure("it is lost, or your operator.yaml does not list its manager")
    }
    return manager
  }
}
