package import APIDocuments
package import Cluster
import Manager
import Timing

extension ViewReader {
  /// All managers with their addresses.
  ///
  /// - Parameter configured: those of this node's configuration: the log does not have the founders' ports.
  package func managerMembers(configured: [ManagerMember]) -> [ManagerMember] {
    view.managers.compactMap { manager in
      if let joined = state.managers.joined[manager.id] { return joined.member }
      var founder = configured.first { $0.node == manager.id }
      if let address = state.nodes[manager.name]?.description.address { founder?.address = address }
      return founder
    }
  }

  /// The managers' endpoints, with each name once: a manager that is being replaced counts until its
  /// successor votes.
  package func managerEndpoints(configured: [ManagerMember]) -> [NodeEndpoint] {
    var result: [NodeEndpoint] = []
    for member in managerMembers(configured: configured)
    where !result.contains(where: { $0.name == member.name }) {
      result.append(NodeEndpoint(member))
    }
    return result
  }

  /// The workers that are not lost.
  package var workerEndpoints: [NodeEndpoint] {
    state.access.workers.values.filter { state.nodes[$0.name]?.health == .ready }.map(NodeEndpoint.init)
      .sorted { $0.name < $1.name }
  }

  /// Why a load balancer should not send visitors to this node; nil if it may. It does not depend on a quorum.
  package var obstacleToServing: String? {
    // Only the process itself knows whether it has finished its start.
    guard view.isCurrent, state.nodes.has(view.node), let report = freshReport(of: view.node) else {
      return "it has not heard from the cluster yet"
    }
    let judge = view.servingJudge()
    if let fitness = judge.withdrawal(of: view.node) {
      let fault = fitness.grade == .degraded ? dataPath(of: view.node, judge)?.faults.first?.message : nil
      return "it \(fitness.summary)" + (fault.map { ": \($0)" } ?? "")
    }
    if !view.isBalancing { return "it has no working HAProxy" }
    let lacksNetwork = state.network?.isActive == true && report.network?.settings == nil
    return lacksNetwork ? "its part of the cluster network is not set up" : nil
  }
}

extension NodeEndpoint {
  fileprivate init(_ member: ManagerMember) {
    self.init(name: member.name, zone: member.zone, address: member.address, port: member.operatorsPort)
  }
}
