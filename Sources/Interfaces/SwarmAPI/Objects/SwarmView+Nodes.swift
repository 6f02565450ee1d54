internal import Cluster
internal import Manager
internal import Raft

// A node's ID is its name, as in placement constraints and `{{.Node.ID}}`.

extension SwarmView {
  func node(_ text: String) throws(APIError) -> Node {
    try find(text, in: .nodes, state.nodes.values) { ($0.name, $0.name) }
  }

  func nodes(_ request: APIRequest) throws(APIError) -> [JSON] {
    let filters = try Filters(request, allowed: ["id", "label", "membership", "name", "node.label", "role"])
    return state.nodes.values.filter { node in
      filters.accepts("id", prefixOf: node.name) && filters.accepts("name", prefixOf: node.name)
        && filters.accepts("role", node.role) && filters.accepts("membership", "accepted")
        && filters.accepts("label", labels: node.engineLabels)
        && filters.accepts("node.label", labels: node.labels.dictionary)
    }.map(document)
  }

  func document(_ node: Node) -> JSON {
    let description = node.description
    let manager = view.managers.first { $0.name == node.name }.map { manager -> JSON in
      [
        "Leader": manager.id == view.leadership.leader, "Addr": description.address,
        "Reachability": manager.isReachable ? "reachable" : "unreachable",
      ]
    }
    let availability = node.swarmAvailability
    let common = metadata(id: node.name, version: state.version(ofNode: node.name))
    return common.merging(times(of: .node(node.name))).merging([
      "Spec": JSON(["Labels": node.labels.dictionary, "Role": node.role, "Availability": availability]),
      "Description": JSON([
        "Hostname": node.name,
        "Platform": JSON(["Architecture": description.architecture, "OS": description.operatingSystem]),
        "Resources": JSON(["NanoCPUs": description.nanoCPUs, "MemoryBytes": description.memoryBytes]),
        "Engine": JSON(["EngineVersion": "tercet-\(description.version)", "Labels": node.engineLabels]),
      ]),
      "Status": JSON(["State": node.swarmState, "Addr": description.address]),
      "ManagerStatus": manager,
    ])
  }

  /// Swarm's `ClusterInfo`. The settings that Tercet lacks are empty, because tools expect their objects.
  var cluster: JSON {
    let specification: JSON = [
      "Name": "default", "Labels": JSON([:]), "Orchestration": JSON(["TaskHistoryRetentionLimit": 5]),
      "Raft": JSON([:]), "Dispatcher": JSON([:]), "CAConfig": JSON([:]), "TaskDefaults": JSON([:]),
      "EncryptionConfig": JSON(["AutoLockManagers": false]),
    ]
    let network = state.network
    return metadata(id: state.cluster).merging([
      "Spec": specification, "TLSInfo": JSON([:]), "RootRotationInProgress": false,
      "DefaultAddrPool": network.map { [$0.range.description] } ?? [String](),
      "SubnetSize": network?.range.prefixLength ?? 0, "DataPathPort": network?.settings.port ?? 0,
    ])
  }

  /// The `Swarm` member of `GET /info`.
  var info: JSON {
    guard view.isCurrent else {
      return ["NodeID": view.node, "LocalNodeState": "pending", "ControlAvailable": false]
    }
    let managers = view.managers.map {
      JSON(["NodeID": $0.name, "Addr": state.nodes[$0.name]?.description.address])
    }
    return [
      "NodeID": view.node, "NodeAddr": state.nodes[view.node]?.description.address,
      "LocalNodeState": "active",
      "ControlAvailable": !view.isWorker, "Error": "", "RemoteManagers": managers,
      "Managers": managers.count, "Nodes": state.nodes.count, "Cluster": cluster,
    ]
  }
}

extension Node {
  var role: String { description.isManager ? "manager" : "worker" }
  var swarmAvailability: String { availability == .active && description.runsContainers ? "active" : "drain" }
  var swarmState: String { health == .ready ? "ready" : "down" }
  fileprivate var engineLabels: [String: String] { ["tercet.zone": zone] }
}
