import Cluster
import Manager
import Timing

// MARK: Whether the site is served, by the models alone

/// Why a visitor who arrives at a machine is not served.
enum Shortfall: Hashable, CustomStringConvertible {
  case unreachable, noBalancer, noAddress
  case noWrites(database: String)
  case noTask(ServiceName)

  var description: String {
    switch self {
    case .unreachable: "is out of the visitors' reach"
    case .noBalancer: "has no load balancer"
    case .noAddress: "does not hold the address"
    case .noWrites(let database): "cannot write to \(database)"
    case .noTask(let service): "reaches no task of \(service)"
    }
  }
}

extension ClusterSimulation {
  /// Why no machine serves a visitor now; nil if one does.
  var siteShortfall: String? {
    guard let state = newestState else { return "no manager runs" }
    var reasons: [String] = []
    for index in machines.indices where machines[index].configuration.node.runsBalancer {
      guard let reason = shortfalls(at: index, state).first else { return nil }
      reasons.append("\(machines[index].name) \(reason)")
    }
    return reasons.joined(separator: ", ")
  }

  /// Why a visitor who arrives at the machine is not served. A visit needs every service, and writes to every database.
  func siteShortfall(at index: Int) -> String? {
    guard let state = newestState else { return "no manager runs" }
    return shortfalls(at: index, state).first?.description
  }

  /// The shortfalls of the machines at which visitors arrive: the holder of the address if there is one, and
  /// otherwise all.
  var shortfalls: [(machine: Int, reasons: [Shortfall])] {
    guard let state = newestState else { return [] }
    let all = machines.indices.filter { machines[$0].configuration.node.runsBalancer }
    let holders = all.filter { ingress.exists && machines[$0].isOn && machines[$0].ingress.isHeld }
    return (holders.isEmpty ? all : holders).map { ($0, shortfalls(at: $0, state)) }.filter { !$1.isEmpty }
  }

  /// The deployed services that answer visitors.
  func siteServices(in state: State) -> [ServiceName] {
    state.publishers(ofStack: nil).map(\.name).filter { name in
      (name.stack == ExampleStack.web.stack || name == ExampleStack.proxy
        || databaseNames.contains(name.stack))
        && state.services[name]?.specification.mode != .replicated(0)
    }
  }

  /// Each shortfall alone fails a visit. A visitor who does not get in meets no further one.
  private func shortfalls(at index: Int, _ state: State) -> [Shortfall] {
    guard machines[index].isOn, !machines[index].isFrozen, machines[index].uplink.isUp else {
      return [.unreachable]
    }
    guard machines[index].configuration.node.runsBalancer, !machines[index].balancer.isDown else {
      return [.noBalancer]
    }
    if ingress.exists, !machines[index].ingress.isHeld { return [.noAddress] }
    var found: [Shortfall] = []
    let reached = machines.indices.filter { machines[$0].isOn && network.connects(index, $0) }
    for name in databaseNames where state.databases.has(name) {
      let writes = reached.contains { host in
        commitsNow(name, on: host)
          && !machines[index].balancer.routes(database: name, awayFrom: machines[host].name)
      }
      if !writes { found.append(.noWrites(database: name)) }
    }
    for service in siteServices(in: state) {
      let answers = reached.contains { host in
        lists(service, on: host)
          && (host == index || machines[index].balancer.forwards(to: machines[host].name))
      }
      if !answers { found.append(.noTask(service)) }
    }
    return found
  }

  /// Whether a machine's load balancer lists a task of the service that answers.
  private func lists(_ service: ServiceName, on host: Int) -> Bool {
    machines[host].containers.running.contains { container in
      container.isOf(service) && machines[host].containers.answers(container)
        && machines[host].balancer.has(container.task) && machines[host].sharing.serves(container)
    }
  }

  private func commitsNow(_ name: String, on index: Int) -> Bool {
    guard let model = machines[index].databases[name], model.takesClients else { return false }
    return model.synchronousStandby == nil
      || machines.indices.contains {
        network.connects(index, $0) && source(of: name, standby: $0) == index
          && machines[$0].databases[name]?.standbyName == model.synchronousStandby
      }
  }
}
