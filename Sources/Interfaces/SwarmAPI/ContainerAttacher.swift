public import Cluster
public import DockerEngine
internal import Manager
internal import NIOHTTP1

/// Makes `docker run --network NAME` work for a stack network, which the engine does not have. The container gets
/// an address from the log, and is created on the node's bridge like a task's.
public struct ContainerAttacher: Sendable {
  private let engine: DockerEngine
  private let record: @Sendable (OneOffChange) async throws -> (id: TaskID, interface: TaskInterface)

  /// - Parameter record: commits the change, and returns when the node's network knows the new address.
  public init(
    engine: DockerEngine,
    record: @escaping @Sendable (OneOffChange) async throws -> (id: TaskID, interface: TaskInterface)
  ) {
    self.engine = engine
    self.record = record
  }

  /// The body of `POST /containers/create` for the engine; nil if it names no stack network.
  func attaching(_ body: JSON, in swarm: SwarmView) async throws -> JSON? {
    let request = ContainerRequest(body)
    var networks: [String] = []
    for name in request.networks where swarm.state.network?.isActive == true {
      guard let network = swarm.network(name), try await !engine.isOperatorsNetwork(network) else { continue }
      networks.append(network)
    }
    guard !networks.isEmpty else { return nil }
    if let reason = request.refusal(stackNetworks: networks.count) { throw APIError(.badRequest, reason) }
    guard !swarm.view.isWorker else {
      throw APIError(
        .notImplemented, "only a manager can attach a container to \(networks[0]); use `tercet run`")
    }
    _ = try swarm.author.get()
    do {
      let (id, interface) = try await record(.attach(node: swarm.view.node, networks: networks))
      try await engine.prepareBridge(for: interface)
      return request.body(on: interface, labels: Labels.ofOneOff(id, cluster: swarm.state.cluster))
    } catch {
      throw APIError(.serviceUnavailable, "cannot attach the container to \(networks[0]): \(error)")
    }
  }
}

/// The body of `POST /containers/create`.
struct ContainerRequest {
  private let body: JSON

  init(_ body: JSON) { self.body = body }

  private var endpoints: [String: JSON] { body["NetworkingConfig"]?["EndpointsConfig"]?.members ?? [:] }

  /// Sorted, each once.
  var networks: [String] {
    var names = Set(endpoints.keys)
    if case .string(let mode)? = body["HostConfig"]?["NetworkMode"] { names.insert(mode) }
    return names.subtracting(["", "default"]).sorted()
  }

  /// The setting that cannot be honoured on a stack network; nil if there is none.
  func refusal(stackNetworks: Int) -> String? {
    guard stackNetworks == networks.count else {
      return
        "a stack network cannot be combined with another kind; use `docker network connect` for the other"
    }
    for endpoint in endpoints.values {
      if !Self.list(endpoint["Aliases"]).isEmpty {
        return "--network-alias is not supported on a stack network; make the container a service"
      }
      if case .string(let address)? = endpoint["IPAMConfig"]?["IPv4Address"], !address.isEmpty {
        return "--ip is not supported on a stack network, whose addresses the cluster assigns"
      }
    }
    return nil
  }

  func body(on interface: TaskInterface, labels: [String: String]) -> JSON {
    let host = body["HostConfig"] ?? .null
    let bridge = DockerEngine.clusterNetwork
    let servers: [JSON] = [.string("\(interface.subnet.gateway)")] + Self.list(host["Dns"])
    // With any `ndots` option, Docker's resolver forwards no name without a dot. Other options replace the node's.
    let own = Self.list(host["DnsOptions"]).filter {
      if case .string(let option) = $0 { !option.hasPrefix("ndots:") } else { true }
    }
    let options: [JSON] = own.isEmpty ? [.string("attempts:2")] : own
    let mounts: [JSON] = Self.list(host["Mounts"]) + resolverMount
    let settings: JSON = ["NetworkMode": bridge, "Dns": servers, "DnsOptions": options, "Mounts": mounts]
    let endpoint = JSON(["IPAMConfig": JSON(["IPv4Address": "\(interface.address)"])])
    return body.merging([
      "Labels": (body["Labels"] ?? .null).merging(labels.json),
      "HostConfig": host.merging(settings),
      "NetworkingConfig": JSON(["EndpointsConfig": JSON.object([bridge: endpoint])]),
    ])
  }

  /// Leaves out Docker's resolver, which answers first with any `hostname` on the bridge, also another stack's.
  /// Empty for a container with resolver settings of its own.
  private var resolverMount: [JSON] {
    let host = body["HostConfig"] ?? .null
    let file = "/etc/resolv.conf"
    let bound = Self.list(host["Binds"]).compactMap { bind -> JSON? in
      guard case .string(let text) = bind else { return nil }
      return text.split(separator: ":").dropFirst().first.map { JSON.string(String($0)) }
    }
    let targets: [JSON] = bound + Self.list(host["Mounts"]).compactMap { $0["Target"] }
    guard ["Dns", "DnsSearch", "DnsOptions"].allSatisfy({ Self.list(host[$0]).isEmpty }),
      !targets.contains(JSON.string(file)), !targets.contains(JSON.string("/etc"))
    else { return [] }
    return [JSON(["Type": "bind", "Source": ClusterNetwork.resolverFile, "Target": file, "ReadOnly": true])]
  }

  private static func list(_ value: JSON?) -> [JSON] { value?.items ?? [] }
}
