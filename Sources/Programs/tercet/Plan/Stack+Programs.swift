import APIClient
import APIDocuments
import Cluster

extension Stack {
  /// Names each node that lacks a program or a version that the stack needs. A node that does not answer is left out.
  func programWarnings(_ client: OperatorClient) async -> [String] {
    guard !ProgramNeed.all(of: self, inZone: nil).isEmpty, let list = try? await client.nodes() else {
      return []
    }
    return await withTaskGroup(of: [String].self) { group in
      for node in list.nodes where node.health == .ready {
        guard let endpoint = client.nodes.first(where: { $0.name == node.name }) else { continue }
        let needs = ProgramNeed.all(of: self, inZone: node.zone)
        if needs.isEmpty { continue }
        group.addTask {
          let inspection = try? await client.inspect(endpoint, probes: false, programs: true)
          return (inspection?.shortfalls(for: needs) ?? []).map { "\($0.message); \($0.remedy)" }
        }
      }
      return await group.reduce([String](), +).sorted()
    }
  }
}
