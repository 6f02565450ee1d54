package import Cluster
import Manager
import Timing

// MARK: The cluster network

extension ClusterSimulation {
  /// The smallest range, with 253 addresses a node.
  static let networkSettings = NetworkSettings(range: "172.16.0.0/18")

  var hasActiveNetwork: Bool { newest { $0.state.network?.isActive == true } == true }

  /// Reports the network driver's observation to the manager; it is repeated with every probe.
  mutating func observeNetwork(on index: Int) {
    let own = machines[index].network
    guard let settings = own.plan?.topology.settings, !machines[index].isPaused else { return }
    let reached = machines.indices.filter { other in
      own.hasTunnel(to: machines[other].network) && machines[other].network.hasTunnel(to: own)
        && network.connects(index, other) && network.connects(other, index)
    }
    step(index, .observed(.network(.reached(reached.map { machines[$0].name }, settings))))
    let faults = own.hasDrifted ? [HostFault(.network, "the table inet tercet is missing")] : []
    step(index, .observed(.network(.host(faults))))
  }

  /// Checks a state that no manager had reached before.
  mutating func checkAddresses(in state: State) {
    guard let network = state.network, addresses.network.change(to: network) else { return }
    for (task, attachment) in addresses.last?.tasks ?? SortedMap() where !network.attachments.has(task) {
      checkRelease(of: task, on: attachment.node)
    }
    addresses.forgetReplacedServices(in: state)
    if let broken = addresses.check(.init(network)) { violate(broken.invariant, broken.text) }
  }

  /// Pools rotate, so an early release would hardly ever show as a collision.
  private mutating func checkRelease(of task: TaskID, on node: String) {
    guard let index = machine(named: node),
      let container = machines[index].containers.running.first(where: {
        $0.task == task && $0.condition == .running
      })
    else { return }
    violate(
      .addressHeldWhileUsed, "the address of \(container.name) is released while it runs on \(node)",
      unless: [.lateStart: orphanedStarts.contains(task), .forgottenNode: wasForgotten(node)])
  }

  /// A manager has decided to start a container.
  package mutating func checkInterface(of launch: TaskLaunch, on index: Int) {
    guard let interface = launch.network else { return }
    let name = launch.task.containerName
    let plan = machines[index].network.plan
    if plan?.tasks.contains(launch.task.id) != true || plan?.topology.local.subnet != interface.subnet {
      violate(.networkBeforeStart, "\(machines[index].name) starts \(name) before its network knows the task")
    }
    for other in machines.indices {
      guard let holder = machines[other].containers.holder(ofAddressOf: launch) else { continue }
      violate(
        .addressHeldWhileUsed, "\(name) gets \(interface.address), which \(holder) is using",
        unless: [
          .forgottenNode: other != index
            && (wasForgotten(machines[other].name) || wasForgotten(machines[index].name)),
          .lostTask: machines[other].containers.running.contains { $0.name == holder && isLost($0.task) },
        ])
    }
  }

  private func wasForgotten(_ node: String) -> Bool { forgottenNodes.contains(node) }

  /// Describes why the cluster network is not ready; nil if it is ready or not enabled.
  package var networkShortfall: String? {
    guard let state = newestState, let network = state.network else { return nil }
    guard network.isActive else { return "the cluster network is not active" }
    if let (task, attachment) = network.attachments.first(where: { !state.tasks.has($0.0) }) {
      return "\(attachment.address) of the ended task \(task) is not released"
    }
    // The task of a service that waits for its volume has no container.
    let waiting = volumes.isActive ? waitingServices(in: state).flatMap { state.tasks(of: $0.name) } : []
    let down = waiting.map(\.id).filter { task in !machines.contains { $0.containers.runs(task) } }
    return taken.lazy.map { machines[$0] }.filter(\.node.runsContainers).compactMap { machine in
      let partial = (machine.network.plan?.partialPorts ?? []).filter { hasClosedTask(at: $0, in: state) }
      return
        (machine.planShortfall(state, down: down, partialPorts: partial) ?? machine.routeShortfall(state)
        ?? machine.clearTextRoute(state)).map {
          "\(machine.name): \($0)"
        }
    }.first
  }

  /// Whether a container of the service at the address does not take connections to the port.
  private func hasClosedTask(at port: NetworkPlan.ServicePort, in state: State) -> Bool {
    machines.flatMap(\.containers.running).contains { container in
      guard state.network?.serviceAddresses[container.identity.service] == port.address else { return false }
      return container.isOnLoopback || !(container.listeners ?? []).contains { $0.port == port.port }
    }
  }
}

extension Machine {
  /// - Parameter partialPorts: they follow from the programs' sockets, which the state does not have.
  fileprivate func planShortfall(_ state: State, down: [TaskID], partialPorts: [NetworkPlan.ServicePort])
    -> String?
  {
    var desired = state.networkPlan(for: name) { task, _ in
      state.tasks[task]?.isDone == false && !down.contains(task)
    }
    desired?.partialPorts = partialPorts
    return desired != nil && network.plan == desired && !network.hasDrifted
      ? nil : "its network is out of date"
  }

  fileprivate func clearTextRoute(_ state: State) -> String? {
    guard let network = state.network, network.encryption == .on else { return nil }
    let databases = balancer.balancing.routing?.databases ?? []
    let servers = balancer.balancing.frontends.flatMap(\.elsewhere) + databases.flatMap(\.servers)
    let outside = servers.first {
      $0.name != name && IPAddress(ipv4: $0.address).map(network.range.contains) != true
    }
    return outside.map { "its load balancer reaches \($0.name) outside the tunnel" }
  }

  fileprivate func routeShortfall(_ state: State) -> String? {
    let routing = balancer.balancing.routing
    for database in state.databases.values {
      guard let service = database.specification.service else { continue }
      let address = state.network?.serviceAddresses[ServiceName(stack: database.stack, service: service.name)]
      guard let route = routing?.databases.first(where: { $0.address == address?.description }),
        route.primary == database.primary, route.servers.contains(where: { $0.name == route.primary })
      else { return "its route to \(service.name) does not lead to the primary" }
    }
    for service in state.services.keys {
      let address = state.network?.serviceAddresses[service]?.description
      let healthy = containers.running.filter { $0.isHealthy && state.tasks[$0.task]?.service == service }
      guard
        routing?.services.first(where: { $0.address == address })?.servers.map(\.address)
          == healthy.compactMap(\.address)
      else { return "its route to \(service) does not lead to its healthy tasks" }
    }
    return nil
  }
}
