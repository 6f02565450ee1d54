import Cluster
import Timing

// MARK: An internal service that opens its ports late

extension ExampleStack {
  /// This service has no health check and declares no port.
  static let search = ServiceName(stack: backgroundStackName, service: "search")

  /// The version that goes with one of the example's images, such as `shop:2`.
  static func searchService(for image: String, order: UpdatePolicy.Order = .startFirst) -> Service {
    let version = Int(image.drop { $0 != ":" }.dropFirst()) ?? 1
    return Service(
      name: search.service, template: TaskTemplate(image: "search:\(version)"),
      mode: .replicated(version == 1 ? 1 : 2), update: UpdatePolicy(monitor: .seconds(1), order: order))
  }

  /// Later versions add a port, give one up, or have none.
  fileprivate static func searchPorts(of image: String) -> [Int] {
    switch image {
    case "search:2": [9_000, 50_051]
    case "search:3": [9_001, 9_000]
    case "search:4": [9_001]
    case "search:5": []
    default: [9_000]
    }
  }
}

struct LatePortModel: Sendable {
  /// The time for an observation, a report and a change of the load balancer.
  fileprivate static let slack = Duration.seconds(3)

  /// The background stack, which the operator deploys again with each deploy of the example.
  var stack: Stack
  /// The last time of a fault other than a container's.
  var faultAt = Instant.origin
}

/// A running container of `search`.
private struct SearchTask {
  let container: ContainerObservation
  let machine: Int
  let startedAt: Instant
  /// The ports of its version, and when it opens each.
  let openings: [(port: Int, time: Instant)]

  func listens(on port: Int) -> Bool { (container.listeners ?? []).contains { $0.port == port } }

  func ports(openBefore instant: Instant) -> [Int] {
    openings.filter { instant - $0.time > LatePortModel.slack && listens(on: $0.port) }.map(\.port)
  }
}

extension ClusterSimulation {
  /// Gives `search` the change that the operator makes to `web`.
  mutating func followWithSearch(_ operation: Operation, via index: Int) {
    guard var stack = latePorts?.stack else { return }
    switch operation {
    case .deploy(let image, let order, _):
      for place in stack.services.indices where stack.services[place].name == ExampleStack.search.service {
        let labels = stack.services[place].labels
        stack.services[place] = ExampleStack.searchService(for: image, order: order)
        stack.services[place].labels = labels
      }
      submit(.deploy(stack), to: index)
    case .scale(let replicas): submit(.scale(ExampleStack.search, replicas: min(replicas, 4)), to: index)
    default: break
    }
  }

  private var searchTasks: [SearchTask] {
    machines.indices.flatMap { index -> [SearchTask] in
      let containers = machines[index].containers
      return containers.running.filter { $0.isRunning && $0.isOf(ExampleStack.search) }.map { container in
        let start = Instant.origin + .milliseconds(Int(container.startedMilliseconds))
        let step = 500 + Int(chance.below(4_000, .work, container.task.rawValue))
        let ports = ExampleStack.searchPorts(of: containers.applications[container.task]?.image ?? "")
        let openings = ports.enumerated().map { place, port -> (port: Int, time: Instant) in
          (port, start + .milliseconds(step * (place + 1)))
        }
        return SearchTask(container: container, machine: index, startedAt: start, openings: openings)
      }
    }
  }

  /// Opens the ports that are due, and checks where the machine sends their traffic.
  mutating func advanceLatePorts(on index: Int) {
    guard latePorts != nil, machines[index].isOn else { return }
    for task in searchTasks where task.machine == index {
      for (port, time) in task.openings where time <= now && !task.listens(on: port) {
        machines[index].containers.open(port, of: task.container.task)
      }
    }
    checkListeners(at: index)
  }

  /// Whether a task of `search` waits for a port that its version does not have.
  var awaitsAbandonedPort: Bool {
    guard latePorts != nil else { return false }
    let tasks = searchTasks
    let open = tasks.flatMap(\.openings).map(\.port)
    return tasks.contains { task in
      now - task.startedAt < .seconds(125) && !Set(task.openings.map(\.port)).isSuperset(of: open)
    }
  }

  /// Checks `Invariant.listenersGetTraffic`.
  private mutating func checkListeners(at index: Int) {
    guard let latePorts, now - latePorts.faultAt > LifecycleRule.slack, let state = newestState,
      let address = state.network?.serviceAddresses[ExampleStack.search]?.description,
      let route = machines[index].balancer.balancing.routing?.services.first(where: { $0.address == address })
    else { return }
    let members = taken
    let tasks = searchTasks.filter { task in
      members.contains(task.machine) && state.tasks.has(task.container.task)
        && state.network?.attachments.has(task.container.task) == true
        && state.nodes[machines[task.machine].name]?.health == .ready
        && machines[task.machine].balancer.has(task.container.task)
    }
    for listener in tasks {
      let peer = listener.machine == index ? nil : machines[listener.machine].name
      for port in listener.ports(openBefore: now) {
        for task in tasks where task.machine == index && !task.listens(on: port) {
          counters[.avoidedPorts] += 1
          guard route.sends(port, to: task.container.task, besideListenerOn: peer) else { continue }
          violate(
            .listenersGetTraffic,
            "\(machines[index].name) sends port \(port) to \(task.container.name), "
              + "although only \(listener.container.name) listens on it")
        }
      }
    }
  }

  /// Checks `Invariant.lastListenerStays`.
  mutating func checkLastListener(beforeRemoving id: TaskID) {
    guard latePorts != nil, let state = newestState else { return }
    let tasks = searchTasks
    let others = tasks.filter { $0.container.task != id }
    guard let last = tasks.first(where: { $0.container.task == id }),
      let since = others.map(\.startedAt).min(), lifecycle.isUntroubled(since: since),
      state.network?.attachments.has(id) == true
    else { return }
    for port in last.ports(openBefore: since) where !others.contains(where: { $0.listens(on: port) }) {
      for successor in others where successor.openings.contains(where: { $0.port == port }) {
        guard state.tasks.has(successor.container.task) else { continue }
        violate(
          .lastListenerStays,
          "\(last.container.name) is stopped before \(successor.container.name) listens on port \(port)")
      }
    }
  }
}

extension ServiceRouting.ServiceRoute {
  /// HAProxy's choice among its own servers, while a task listens on the port.
  ///
  /// - Parameter peer: that task's node; nil for this one.
  fileprivate func sends(_ port: Int, to task: TaskID, besideListenerOn peer: String?) -> Bool {
    guard let server = servers.first(where: { $0.task == task }) else { return false }
    guard let partial = partialPorts.first(where: { $0.port == port }) else { return true }
    if !partial.servers.isEmpty { return partial.servers.contains(server.name) }
    return peer.map(partial.closedPeers.contains) ?? true
  }
}
