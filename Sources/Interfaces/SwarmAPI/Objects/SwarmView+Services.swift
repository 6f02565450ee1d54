internal import Cluster
internal import Manager
internal import NIOHTTP1
internal import Raft

extension SwarmView {
  typealias NamedService = (name: ServiceName, state: ServiceState)

  private var allServices: [NamedService] { state.services.map { ($0, $1) } }

  func id(_ service: ServiceName) -> String { id(.services, service.description) }

  func service(_ text: String) throws(APIError) -> NamedService {
    if state.providedServices.contains(where: { $0.name.swarmName == text }) {
      throw APIError(.notFound, "service \(text) not found: \(Self.replacement)")
    }
    return try find(text, in: .services, allServices) { (id($0.name), $0.name.swarmName) }
  }

  func services(_ request: APIRequest) throws(APIError) -> [JSON] {
    let filters = try Filters(request, allowed: ["id", "label", "mode", "name", "runtime"])
    return allServices.filter { name, service in
      filters.accepts("id", prefixOf: id(name)) && filters.accepts("name", prefixOf: name.swarmName)
        && filters.accepts("label", labels: labels(of: name)) && filters.accepts("runtime", "container")
        && filters.accepts("mode", service.specification.swarmMode)
    }.map { document($0, request) }
  }

  /// `deploy.labels`, and those that `docker stack deploy` adds.
  func labels(of name: ServiceName) -> [String: String] {
    var labels = state.services[name, \.specification.labels]?.dictionary ?? [:]
    guard name.stack != ServiceName.standaloneStack else { return labels }
    labels[Self.stackLabel] = name.stack
    labels[Self.imageLabel] = state.services[name, \.specification.template.image]
    return labels
  }

  func document(_ service: NamedService, _ request: APIRequest) -> JSON {
    var labels = labels(of: service.name)
    if let label = addedTraefikLabel(of: service, request) { labels[label] = "true" }
    let desired = specification(of: service).merging(["Labels": labels])
    let endpoint: JSON = [
      "Spec": desired["EndpointSpec"],
      "Ports": service.state.specification.template.ports.map(\.swarmDocument),
      "VirtualIPs": virtualAddresses(of: service),
    ]
    let revisions = service.state.revisions.map(\.number)
    let common = metadata(
      id: id(service.name), version: state.version(ofService: service.name), created: revisions.first ?? 0,
      updated: revisions.last ?? 0)
    return common.merging([
      "Spec": desired, "Endpoint": endpoint, "UpdateStatus": updateStatus(of: service),
      "JobStatus": jobStatus(of: service.name),
      "ServiceStatus": request.flag("status") ? taskCounts(of: service) : nil,
    ])
  }

  /// Swarm's `ServiceSpec`.
  func specification(of service: NamedService) -> JSON {
    let stored = service.state.specification
    let endpoint: JSON = [
      "Mode": stored.endpoint?.resolvesToTasks == true ? "dnsrr" : "vip",
      "Ports": stored.template.ports.map(\.swarmDocument),
    ]
    return [
      "Name": service.name.swarmName, "Labels": labels(of: service.name),
      "Mode": stored.swarmJobMode ?? stored.mode.swarmDocument,
      "TaskTemplate": taskSpecification(stored.template, of: stored, stack: service.name.stack),
      "UpdateConfig": stored.update.swarmDocument, "RollbackConfig": stored.rollback.swarmDocument,
      "EndpointSpec": endpoint,
    ]
  }

  /// The label that this client is shown beside the service's own.
  func addedTraefikLabel(of service: NamedService, _ request: APIRequest) -> String? {
    guard !virtualAddresses(of: service).isEmpty, state.nodes[view.node, \.description.runsBalancer] == true
    else { return nil }
    return TraefikLabels.serviceAddressLabel(for: labels(of: service.name), userAgent: request.userAgent)
  }

  /// The one service address, listed for each network: whichever network a client picks, the address works if
  /// they share any.
  private func virtualAddresses(of service: NamedService) -> [JSON] {
    let specification = service.state.specification
    guard specification.endpoint?.resolvesToTasks != true, let network = state.network, network.isActive,
      let address = network.serviceAddresses[service.name]
    else { return [] }
    return specification.template.networks(inStack: service.name.stack).map {
      ["NetworkID": id(.networks, $0), "Addr": "\(address)/\(network.range.prefixLength)"]
    }
  }

  private func taskCounts(of service: NamedService) -> JSON {
    if let counts = jobTaskCounts(of: service.name) { return counts }
    let states = state.tasks(of: service.name).map { status(of: $0).state }
    return [
      "RunningTasks": states.count { $0 == .running }, "CompletedTasks": states.count { $0 == .complete },
      "DesiredTasks": state.desiredTasks(of: service.state),
    ]
  }

  private func updateStatus(of service: NamedService) -> JSON? {
    if let job = service.state.specification.job { return updateStatus(of: service.name, job: job) }
    guard let rollout = service.state.rollout else { return nil }
    guard rollout.phase == .completed else { return updateStatus(rollout) }
    // Docker's client stops waiting at `completed`, which after a scale would be an earlier update's.
    let states = state.tasks(of: service.name).filter { state.nodes[$0.node, \.health] == .ready }
      .map { status(of: $0).state }
    let isConverged = states.count == state.desiredTasks(of: service.state)
    return isConverged && states.allSatisfy({ $0 == .running || $0 == .complete })
      ? updateStatus(rollout) : nil
  }

  private func updateStatus(_ rollout: Rollout) -> JSON {
    let (state, message) =
      switch rollout.phase {
      case .updating: ("updating", "update in progress")
      case .completed: ("completed", "update completed")
      case .paused(let reason): ("paused", reason)
      case .rollingBack(let reason): ("rollback_started", reason)
      case .rolledBack(let reason): ("rollback_completed", reason)
      }
    return ["State": state, "Message": message, "StartedAt": timestamp(rollout.to)]
  }
}

extension Service.Mode {
  fileprivate var swarmDocument: JSON {
    switch self {
    case .replicated(let count): ["Replicated": JSON(["Replicas": count])]
    case .global: ["Global": JSON([:])]
    }
  }
}

extension Port {
  var swarmDocument: JSON {
    [
      "Protocol": "\(transport)", "TargetPort": target, "PublishedPort": published,
      "PublishMode": mode == .host ? "host" : "ingress",
    ]
  }
}

extension UpdatePolicy {
  fileprivate var swarmDocument: JSON {
    let action =
      switch failureAction {
      case .pause: "pause"
      case .proceed: "continue"
      case .rollBack: "rollback"
      }
    return [
      "Parallelism": parallelism, "Delay": delay.nanoseconds, "Monitor": monitor.nanoseconds,
      "FailureAction": action, "MaxFailureRatio": Double(maximumFailurePermille) / 1_000,
      "Order": order == .startFirst ? "start-first" : "stop-first",
    ]
  }
}
