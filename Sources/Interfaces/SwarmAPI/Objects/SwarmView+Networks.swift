internal import Cluster
internal import DockerEngine
internal import Manager

// A stack network is a membership without a subnet of its own. Each is shown as an overlay with the cluster's range.

extension SwarmView {
  /// Stands for the ports that every node publishes. Tools expect it, and no task is on it.
  static let ingress = "ingress"

  var networkNames: [String] { index.networks.names }

  /// A prefix of an ID needs the 12 characters that `docker network ls` shows: a shorter one may mean a local network.
  func network(_ text: String) -> String? {
    networkNames.first { $0 == text || (text.count >= 12 && id(.networks, $0).hasPrefix(text)) }
  }

  /// False if a stack has a network of that name.
  func isIngress(_ text: String) -> Bool {
    (text == Self.ingress || text.count >= 12 && id(.networks, Self.ingress).hasPrefix(text))
      && !index.networks.hidesIngress
  }

  func networks(_ request: APIRequest) throws(APIError) -> Answer {
    let filters = try Filters(
      request, allowed: ["dangling", "driver", "id", "label", "name", "scope", "type"])
    let names = networkNames + (isIngress(Self.ingress) ? [Self.ingress] : [])
    let documents = names.sorted().filter { name in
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

  /// A stack's network is internal from its creation until its first service declares that.
  func isInternal(network name: String) -> Bool {
    if index.networks.internalNames.contains(name) { return true }
    let written = WrittenDocument(state.record(of: .network(name))?.document)?.specification
    return written?["Internal"] == .bool(true) && !index.networks.ofServices.contains(name)
  }

  /// With the options that it was created with, although most have no effect.
  func document(network name: String) -> JSON {
    let record = state.record(of: .network(name))
    var written = WrittenDocument(record?.document)?.specification ?? [:]
    let subnets = state.network.map { [JSON(["Subnet": $0.range.description])] }
    let addresses: JSON = ["Driver": "default", "Options": JSON.null, "Config": subnets]
    written["IPAM"] = addresses.merging(written["IPAM"] ?? [:])
    written["Internal"] = .bool(isInternal(network: name))
    let isIngress = self.isIngress(name)
    let standard: JSON = [
      "Name": name, "Id": id(.networks, name), "Scope": "swarm", "Driver": "overlay",
      "Created": record.map { Self.timestamp(milliseconds: $0.createdMilliseconds) } ?? timestamp(0),
      "Labels": labels(ofNetwork: name), "EnableIPv4": true, "EnableIPv6": false,
      "Attachable": !isIngress, "Ingress": isIngress, "ConfigFrom": JSON(["Network": ""]),
      "ConfigOnly": false,
      "Options": JSON([:]), "Containers": JSON([:]),
    ]
    return standard.merging(written)
  }

  /// An inspected container with the stack networks that it is on; nil if there are none. The engine knows only the
  /// node's bridge.
  func addingNetworks(to container: JSON) -> JSON? {
    guard var networks = container["NetworkSettings"]?["Networks"],
      var endpoint = networks[DockerEngine.clusterNetwork],
      let address = endpoint["IPAddress"]?.text.flatMap({ IPAddress($0) }), let network = state.network,
      let attachment = network.attachments.values.first(where: {
        $0.address == address && $0.node == view.node
      })
    else { return nil }
    endpoint["IPAMConfig"] = JSON.null
    endpoint["IPPrefixLen"] = network.range.prefixLength.json
    for name in attachment.networks where networks[name] == nil {
      networks[name] = endpoint.merging(["NetworkID": id(.networks, name)])
    }
    var result = container
    result["NetworkSettings"]?["Networks"] = networks
    return result
  }

  func attachments(of task: DesiredTask) -> [JSON] {
    guard let network = state.network, let attachment = network.attachments[task.id] else { return [] }
    return attachment.networks.map { name in
      let specification: JSON = ["Name": name, "Labels": labels(ofNetwork: name), "Scope": "swarm"]
      return [
        "Network": metadata(id: id(.networks, name)).merging(["Spec": specification]),
        "Addresses": ["\(attachment.address)/\(network.range.prefixLength)"],
      ]
    }
  }

  func labels(ofNetwork name: String) -> [String: String] {
    if let created = state.labels(ofNetwork: name) { return created.dictionary }
    // `docker stack deploy` must create a network anew that only ending containers are on.
    guard index.networks.ofServices.contains(name) else { return [:] }
    let stack = index.stacks.filter { name.hasPrefix($0 + "_") }.max { $0.count < $1.count }
    return stack.map { [Self.stackLabel: $0] } ?? [:]
  }
}
