import Cluster
import Manager
import Raft
import Timing

// MARK: The rollout invariant

extension ClusterSimulation {
  /// For this long after a container or machine fault, fewer containers than desired may run.
  static let crashNoticedWithin = Duration.seconds(2)

  /// Checks that enough containers of the replicated service keep serving when an action takes some out of
  /// service, by dropping them from the load balancer or by removing them while it still has them. A
  /// container that the log no longer desires counts while its load balancer has it. One that has only just
  /// begun to serve is ignored: the leader may have abandoned it before hearing of it. The check is skipped
  /// shortly after a fault, when a shortfall is unavoidable.
  mutating func checkMinimum(_ action: Action, on index: Int) {
    guard action.mayTakeTraffic, isInForce(.rolloutKeepsMinimum) else { return }
    let balancer = machines[index].balancer
    // A load balancer action waits for the previous one.
    let delay = Self.crashNoticedWithin + (balancer.isSlow ? BalancerModel.slowness : .zero)
    let recently = now + Duration(nanoseconds: -delay.nanoseconds)
    var taken = machines[index].containers.running.filter { container in
      guard container.isHealthy, container.isOfWeb, balancer.had(container.task, before: recently) else {
        return false
      }
      return switch action {
      case .balance(let desired): !balancer.isFailing && !desired.has(container.task)
      case .removeTask(let task, _, _): task == container.task
      default: false
      }
    }
    guard !taken.isEmpty, let state = newestState else { return }
    // A volume's restore in place and a hold stop the whole stack too.
    let stoppedAt =
      volumes.restores.isEmpty && !desk.hasHeld ? nil : state.services[ExampleStack.web]?.stoppedAt
    let isForgotten = forgottenNodes.contains(machines[index].name) && state.network?.isActive == true
    taken.removeAll {
      isExcused(
        .rolloutKeepsMinimum,
        by: [
          .stoppedOnPurpose: state.predatesRestore($0.task, ofStack: ExampleStack.web.stack)
            || state.mayPredate($0.task, max(stoppedAt ?? 0, operations.rolledBackAt)),
          .forgottenNode: isForgotten && state.network?.attachments.has($0.task) == false,
          .lostTask: isLost($0.task),
        ])
    }
    guard !taken.isEmpty else { return }
    var left = 0
    // The desired tasks that go on serving.
    var filled: [ContainerObservation] = []
    for place in machines.indices {
      let balancing = machines[place].balancer.balancing
      let then = if place == index, case .balance(let desired) = action { desired } else { balancing }
      for container in machines[place].containers.running
      where container.isOfWeb && !taken.contains(container) {
        // A spike or another task's lock takes a task out of service whatever the rollout does.
        let waits =
          !container.isHealthy && machines[place].containers.hang(of: container.task)?.isWaiting == true
        if waits || machines[place].containers.isOverloaded(container) { left += 1 }
        guard container.isHealthy, then.has(container.task) else { continue }
        left += 1
        if state.tasks.has(container.task) { filled.append(container) }
      }
    }
    // A task may always give way to its successor or to a recovered original, however few others there are.
    guard !taken.allSatisfy({ filled.contains(where: $0.sharesSlot) }) else { return }
    // A removal may have been decided when fewer were required.
    let required = invariants.fewestRequired(since: recently)
    if left < required {
      violate(
        .rolloutKeepsMinimum,
        "\(machines[index].name) takes \(taken.count) away that serve, and only \(left) are left of the \(required) required"
      )
    }
  }
}

extension Action {
  /// No other action changes a load balancer's servers or ends a container.
  fileprivate var mayTakeTraffic: Bool {
    switch self {
    case .balance, .removeTask: true
    default: false
    }
  }
}

extension ContainerObservation {
  var isOfWeb: Bool { isOf(ExampleStack.web) }
}

extension Balancing {
  /// Whether a frontend has the task.
  fileprivate func has(_ task: TaskID) -> Bool {
    frontends.contains { $0.servers.contains { $0.task == task } }
  }
}
