internal import Cluster

// A stack network is a membership without a subnet of its own. Each is shown as an overlay with the cluster's range.

extension SwarmView {
  /// The networks that were created, those of services, and those that tasks of earlier revisions are still attached to.
  private var networkNames: [String] {
    let desired = state.services.flatMap { $1.specification.template.networks(inStack: $0.stack) }
    let attached: [String] = state.network?.attachments.values.flatMap(\.networks) ?? []
    return Set(state.createdNetworks + desired + attached).sorted()
  }

  /// A prefix of an ID needs the 12 characters that `docker network ls` shows: a shorter one may mean a local network.
  func network(_ text: String) -> String? {
    networkNames.first { $0 == text || (text.count >= 12 && id(.networks, $0).hasPrefix(text)) }
  }

  func networks(_ request: APIRequest) throws(APIError) -> Answer {
    let filters = try Filters(
      request, allowed: ["dangling", "driver", "id", "label", "name", "scope", "type"])
    let documents = networkNames.filter { name in
      filters.accepts("driver", "overlay") && filters.accepts("scope", "swarm")
        && filters.accepts("type", "custom")
        && filters.accepts("id", prefixOf: id(.networks, name))
        && filters.accepts("name") { name.contains($0) }
        && filters.accepts("label", labels: labels(ofNetwork: name))
        && filters.accepts("dangling", where: ["false", "0"].contains)
    }.map(document(network:))
    let excludesLocal = filters["scope"] == ["swarm"] || filters["driver"] == ["overlay"]
    return excludesLocal ? .document(.array(documents)) : .engine(adding: .array(documents))
  }

  func document(network name: String) -> JSON {
    let subnets = state.network.map { [JSON(["Subnet": $0.range.description])] }
    return [
      "Name": name, "Id": id(.networks, name), "Created": timestamp(0), "Scope": "swarm", "Driver": "overlay",
      "IPAM": JSON(["Driver": "default", "Config": subnets]), "Labels": labels(ofNetwork: name),
      "EnableIPv6": false,
      "Internal": false, "Attachable": true, "Ingress": false, "Options": JSON([:]), "Containers": JSON([:]),
    ]
  }

  func attachments(of task: Task) -> [JSON] {
    guard let network = state.network, let attachment = network.attachments[task.id] else { return [] }
    return attachment.networks.map { name in
      let specification: JSON = ["Name": name, "Labels": labels(ofNetwork: name), "Scope": "swarm"]
      return [
        "Network": metadata(id: id(.networks, name)).merging(["Spec": specification]),
        "Addresses": ["\(attachment.address)/\(network.range.prefixLength)"],
      ]
    }
  }

  private func labels(ofNetwork name: String) -> [String: String] {
    if let created = state.labels(ofNetwork: name) { return created.dictionary }
    let stack = state.stacks.filter { name.hasPrefix($0 + "_") }.max { $0.count < $1.count }
    return stack.map { [Self.stackLabel: $0] } ?? [:]
  }
}
