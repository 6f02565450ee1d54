import APIClient
import APIDocuments
import Cluster

// A new node that takes the name of a dead or a removed one.

extension MachineAddition {
  /// The node that has the name now.
  private var predecessor: ClusterStatus.Node? {
    status?.nodes.first { $0.name.lowercased() == name.lowercased() }
  }

  /// The name for a token that replaces a manager.
  var replacedManager: String? {
    options.replace != nil && status?.managers.contains { $0.name == name && !$0.isJoining } == true
      ? name : nil
  }

  /// Why the name cannot be taken; nil if it can.
  func successionRefusal() async throws -> String? {
    guard let node = predecessor else {
      return options.replace.map { "there is no node \($0) to replace; add the machine with --name \($0)" }
    }
    let isManager = status?.managers.contains { $0.name == node.name } ?? false
    let hasLeft = node.isWorker != true && !isManager
    guard node.name == name, hasLeft || options.replace != nil else {
      let remedy = node.health == .ready ? "" : ", or take its place with --replace \(node.name)"
      return "the cluster has a node \(node.name), at \(node.address); choose another --name\(remedy)"
    }
    if node.health != .ready, let reason = status?.refusal(ofSucceeding: name, on: survey) { return reason }
    guard !hasLeft else { return nil }
    guard node.health != .ready else {
      return
        "\(name) is running; add the new machine without --replace, then run `tercet machine remove \(name)`"
    }
    let hadTasks = try await client?.nodes().nodes.first { $0.name == name }?.runsContainers ?? true
    let former = node.isWorker == true ? "worker" : hadTasks ? "manager" : "witness"
    guard former != role || node.zone != options.zone else { return nil }
    return "\(name) is a \(former); replace it with --zone \(node.zone)"
      + (former == "manager" ? "" : " --\(former)")
  }

  /// A manager's successor inherits its node. A worker's is a new one.
  func prepareSuccession(_ client: OperatorClient) async throws {
    guard let node = predecessor else { return }
    let inherits =
      node.isWorker != true && !options.worker && (replacedManager != nil || node.removed == true)
    guard inherits else {
      return try await NodeRetirement(
        name: name, client: client, options: options.cluster, timeout: options.common.timeout
      )
      .run()
    }
    if node.availability != .active { _ = try await client.submit(.activate(node: name)) }
  }
}
