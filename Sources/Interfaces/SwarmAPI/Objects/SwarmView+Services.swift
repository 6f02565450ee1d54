internal import Cluster
internal import Manager
internal import Raft

extension SwarmView {
  typealias NamedService = (name: ServiceName, state: ServiceState)

  private var allServices: [NamedService] { state.services.map { ($0, $1) } }

  func id(_ service: ServiceName) -> String { id(.services, service.description) }

  func service(_ text: String) throws(APIError) -> NamedService {
    try find(text, in: .services, allServices) { (id($0.name), $0.name.swarmName) }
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
    labels[Self.stackLabel] = name.stack
    labels["com.docker.stack.image"] = state.services[name, \.specification.template.image]
    return labels
  }

  func document(_ service: NamedService, _ request: APIRequest) -> JSON {
    let specification = service.state.specification
    let ports = specification.template.ports.map(\.swarmDocument)
    let endpoint: JSON = [
      "Mode": specification.endpoint?.resolvesToTasks == true ? "dnsrr" : "vip", "Ports": ports,
    ]
    let addresses = virtualAddresses(of: service)
    var labels = labels(of: service.name)
    if !addresses.isEmpty, state.nodes[view.node, \.description.runsBalancer] == true,
      let label = TraefikLabels.serviceAddressLabel(for: labels, userAgent: request.userAgent)
    {
      labels[label] = "true"
    }
    let revisions = service.state.revisions.map(\.number)
    return metadata(id: id(service.name), created: revisions.first ?? 0, updated: revisions.last ?? 0)
      .merging([
        "Spec": JSON([
          "Name": service.name.swarmName, "Labels": labels,
          "Mode": specification.swarmJobMode ?? specification.mode.swarmDocument,
          "TaskTemplate": taskSpecification(
            specification.template, of: specification, stack: service.name.stack),
          "UpdateConfig": specification.update.swarmDocument,
          "RollbackConfig": specification.rollback.swarmDocument,
          "EndpointSpec": endpoint,
        ]),
        "Endpoint": JSON(["Spec": endpoint, "Ports": ports, "VirtualIPs": addresses]),
        "UpdateStatus": service.state.rollout.map(updateStatus),
        "JobStatus": jobStatus(of: service.name),
        "ServiceStatus": request.flag("status") ? taskCounts(of: service) : nil,
      ])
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

extension ServiceName {
  var swarmName: String { "\(stack)_\(service)" }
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
