import Cluster
import Manager
import Raft

// MARK: The rule of rollouts

extension ClusterSimulation {
  /// How long after something befell containers or machines fewer may run than wanted.
  private static let recovery = Duration.seconds(2)

  /// What serves of the replicated service is taken away: enough others must serve and stay. A container is taken away when its load balancer
  /// leaves it out, or when it is removed and the load balancer has it still. One that the log no longer wants
  /// counts for as long as its load balancer has it. What began to serve just now was missed by nobody: it may have been
  /// given up before its leader could hear of it. While something that befell the containers has not been made good, there
  /// may be fewer than wanted whatever anyone does.
  mutating func checkMinimum(_ action: Action, on index: Int) {
    guard action.mayTakeTraffic, now - disturbedAt > Self.recovery, let state = newestState else { return }
    let machine = machines[index]
    // An order waits for the one before it.
    let delay = Self.recovery + (machine.balancer.isSlow ? BalancerModel.slowness : .zero)
    let recently = now + Duration(nanoseconds: -delay.nanoseconds)
    let taken = machine.containers.running.filter { container in
      guard container.isHealthy, container.isOfWeb, machine.balancer.had(container.task, before: recently)
      else {
        return false
      }
      if state.predatesRestore(container.task, ofStack: ExampleStack.web.stack) { return false }
      return switch action {
      case .balance(let desired): !machine.balancer.isFailing && !desired.has(container.task)
      case .removeTask(let task, _, _): task == container.task
      case .backups: false
      case .runTask, .drainTask, .fetchImage, .database, .validateParameters, .cache, .network: false
      }
    }
    guard !taken.isEmpty else { return }
    var left = 0
    // The newest that is wanted, by slot.
    var successors: [Substring: TaskID] = [:]
    for (place, machine) in machines.enumerated() {
      let balancing = machine.balancer.balancing
      let then = if place == index, case .balance(let desired) = action { desired } else { balancing }
      for container in machine.containers.running
      where container.isHealthy && container.isOfWeb && !taken.contains(container) {
        guard then.has(container.task) else { continue }
        left += 1
        if state.tasks[container.task] != nil {
          let known = successors[container.slotName]
          successors[container.slotName] = max(container.task, known ?? container.task)
        }
      }
    }
    // Whose slot another has taken over is missed by nobody, however few there are of the others.
    guard !taken.allSatisfy({ $0.task < successors[$0.slotName] ?? $0.task }) else { return }
    // A removal may have been decided when fewer were required.
    let required = invariants.fewestRequired(since: recently)
    if left < required {
      violate(
        .rolloutKeepsMinimum,
        "\(machine.name) takes \(taken.count) away that serve, and only \(left) are left of the \(required) required"
      )
    }
  }
}

extension Action {
  fileprivate var mayTakeTraffic: Bool {
    switch self {
    case .backups: false
    case .balance, .removeTask: true
    case .runTask, .drainTask, .fetchImage, .database, .validateParameters, .cache, .network: false
    }
  }
}

extension ContainerObservation {
  fileprivate var isOfWeb: Bool { name.hasPrefix("example_web.") }

  /// Its name without the task's identity: service and slot.
  fileprivate var slotName: Substring { name.prefix(upTo: name.lastIndex(of: ".") ?? name.endIndex) }
}

extension Balancing {
  fileprivate func has(_ task: TaskID) -> Bool {
    frontends.contains { $0.servers.contains { $0.name.hasPrefix("\(task)_") } }
  }
}
