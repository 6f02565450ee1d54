internal import Cluster
internal import Manager
internal import NIOHTTP1
internal import Timing

extension SwarmView {
  typealias NamedService = (name: ServiceName, state: ServiceState)

  var allServices: [NamedService] { state.services.filter { $0.1.isListed }.map { ($0, $1) } }

  func id(_ service: ServiceName) -> String { id(.services, service.description) }

  func service(_ text: String) throws(APIError) -> NamedService {
    if state.providedServices.contains(where: { $0.name.swarmName == text }) {
      throw APIError(.notFound, "service \(text) not found: \(Self.replacement)")
    }
    let names = state.services.keys
    let services = state.services.values
    let listed = names.indices.filter { services[$0].isListed }
    // Each ID costs a hash, and only a whole ID takes precedence over a name.
    let named = Self.isID(text) ? [] : listed.filter { names[$0].swarmName == text }
    let place = try find(text, in: .services, named.isEmpty ? listed : named) {
      (id(names[$0]), names[$0].swarmName)
    }
    return (names[place], services[place])
  }

  func services(_ request: APIRequest) throws(APIError) -> [JSON] {
    let filters = try Filters(request, allowed: ["id", "label", "mode", "name", "runtime"])
    return allServices.filter { name, service in
      filters.accepts("id", prefixOf: id(name)) && filters.accepts("name", prefixOf: name.swarmName)
        && filters.accepts("label", labels: labels(of: name)) && filters.accepts("runtime", "container")
        && filters.accepts("mode", where: service.specification.swarmModes.contains)
    }.map { document($0, request) }
  }

  /// The labels that filters see.
  func labels(of name: ServiceName) -> [String: String] {
    state.services[name].map { Self.labels(of: $0.specification, in: name.stack) } ?? [:]
  }

  func document(_ service: NamedService, _ request: APIRequest) -> JSON {
    let name = service.name
    var current = specification(of: service)
    var previous = previousVersion(of: service).map { specification(of: $0.0, in: name.stack, $0.1) }
    if !mayWrite(to: name.stack) {
      current.maskService()
      previous?.maskService(preceding: current)
    }
    // A client that writes reads only what it wrote.
    if !mayWrite(to: name.stack) || request.userAgent?.hasPrefix("Traefik") == true {
      adaptForTraefik(&current, of: service, request)
    }
    if request.flag("insertDefaults") { current = Self.insertingDefaults(into: current) }
    let ports = service.state.specification.template.ports.map(\.swarmDocument)
    let endpoint: JSON = [
      "Spec": current["EndpointSpec"] ?? JSON([:]), "Ports": ports,
      "VirtualIPs": virtualAddresses(of: service),
    ]
    let revisions = service.state.revisions.map(\.number)
    let common = metadata(
      id: id(name), version: state.version(ofService: name), created: revisions.first ?? 0,
      updated: revisions.last ?? 0)
    return common.merging(times(of: .service(name))).merging([
      "Spec": current, "PreviousSpec": previous, "Endpoint": endpoint,
      "UpdateStatus": updateStatus(of: service),
      "JobStatus": jobStatus(of: name),
      "ServiceStatus": request.flag("status") ? taskCounts(of: service) : nil,
    ])
  }

  private func adaptForTraefik(_ specification: inout JSON, of service: NamedService, _ request: APIRequest) {
    let labels = labels(of: service.name)
    guard labels.keys.contains(where: { $0.lowercased().hasPrefix("traefik.") }) else { return }
    // Without it, Traefik ignores the service's address.
    if specification["EndpointSpec"] == nil { specification["EndpointSpec"] = ["Mode": "vip"] }
    guard !virtualAddresses(of: service).isEmpty, state.nodes[view.node]?.description.runsBalancer == true,
      let label = TraefikLabels.serviceAddressLabel(for: labels, userAgent: request.userAgent)
    else { return }
    specification["Labels"]?[label] = .string("true")
  }

  /// The one service address, listed for each network: whichever network a client picks, the address works if
  /// they share any.
  private func virtualAddresses(of service: NamedService) -> [JSON] {
    let specification = service.state.specification
    guard specification.endpoint?.resolvesToTasks != true, let network = state.network, network.isActive,
      let address = network.serviceAddresses[service.name]
    else { return [] }
    var networks = specification.template.networks(inStack: service.name.stack)
    if specification.template.ports.contains(where: { $0.mode == .balanced }), isIngress(Self.ingress) {
      networks.append(Self.ingress)
    }
    return networks.map {
      ["NetworkID": id(.networks, $0), "Addr": "\(address)/\(network.range.prefixLength)"]
    }
  }

  private func taskCounts(of service: NamedService) -> JSON {
    if let counts = jobTaskCounts(of: service.name) { return counts }
    let states = index.tasks(of: service.name).map { status(of: $0).state }
    return [
      "RunningTasks": states.count { $0 == .running }, "CompletedTasks": states.count { $0 == .complete },
      "DesiredTasks": state.desiredTasks(of: service.state),
    ]
  }

  private func updateStatus(of service: NamedService) -> JSON? {
    if let job = service.state.specification.job { return updateStatus(of: service.name, job: job) }
    if let status = updateStatus(ofCommandAfter: service) { return status }
    guard let rollout = service.state.rollout else { return nil }
    guard rollout.phase == .completed else { return updateStatus(rollout, of: service.name) }
    // Docker's client stops waiting at `completed`, which after a scale would be an earlier update's.
    let states = index.tasks(of: service.name).filter { state.nodes[$0.node]?.health == .ready }
      .map { status(of: $0).state }
    let isConverged = states.count == state.desiredTasks(of: service.state)
    return isConverged && states.allSatisfy({ $0 == .running || $0 == .complete })
      ? updateStatus(rollout, of: service.name) : nil
  }

  private func updateStatus(_ rollout: Rollout, of name: ServiceName) -> JSON {
    var (word, message) = rollout.swarmStatus
    // An operator's rollback ends like an update, but Swarm's has its own states.
    if let document = state.record(of: .service(name))?.document, document.service == nil,
      ["completed", "paused"].contains(word), let written = WrittenDocument(document), written.isRollback
    {
      if word == "completed" { message = "rollback completed" }
      word = "rollback_" + word
    }
    return ["State": word, "Message": disclose(message, of: name), "StartedAt": timestamp(rollout.to)]
  }
}

extension ServiceState {
  /// Clients do not see the jobs of update commands, which `docker stack deploy --prune` would try to remove.
  var isListed: Bool { updatedService == nil }
}

extension Rollout {
  var swarmStatus: (state: String, message: FailureText) {
    switch phase {
    case .updating: ("updating", "update in progress")
    case .completed: ("completed", "update completed")
    case .paused(let reason): ("paused", reason)
    case .rollingBack(let cause): ("rollback_started", cause.stored)
    case .rolledBack(let reason): ("rollback_completed", reason)
    }
  }
}
