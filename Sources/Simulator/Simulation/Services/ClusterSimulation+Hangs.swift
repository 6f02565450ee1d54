import Cluster
import Timing

// MARK: Hung tasks and their locks

extension ClusterSimulation {
  /// How often the models look whether a hung task still holds something up.
  static let lockRetry = Duration.milliseconds(250)

  /// Returns whether the machine had a container for the fault. Only one task has a lock at a time.
  mutating func inject(_ fault: ContainerFault, on index: Int) -> Bool {
    let now = now
    guard fault.lock == nil || heldLock == nil, machines[index].containers.inject(fault, at: now) != nil
    else {
      return false
    }
    for host in machines.indices {
      if fault.lock == .row { machines[host].containers.block(ExampleStack.web, at: now) }
      sendRequestsToHungTasks(on: host)
    }
    return true
  }

  private mutating func sendRequestsToHungTasks(on index: Int) {
    for task in machines[index].containers.hung { machines[index].balancer.sendRequests(toHung: task) }
  }

  /// The lock that a task of `web` holds.
  var heldLock: Hang.Lock? {
    for index in machines.indices {
      for task in machines[index].containers.hung {
        if let lock = machines[index].containers.hang(of: task)?.lock { return lock }
      }
    }
    return nil
  }

  func awaitsStartLock(_ task: TaskID, on index: Int) -> Bool {
    heldLock == .start && machines[index].containers.applications[task]?.service == ExampleStack.web
  }

  mutating func checkHangs(on index: Int) {
    guard !machines[index].containers.hung.isEmpty else { return }
    let now = now
    sendRequestsToHungTasks(on: index)
    let isRowLocked = heldLock == .row
    if machines[index].containers.checkHangs(isRowLocked: isRowLocked, at: now) {
      disturbedAt = max(disturbedAt, now)
    }
  }

  /// A drain or a stop begins. A second stop signal does not prolong the grace period.
  mutating func noteLimit(of action: Action, on index: Int) {
    let now = now
    switch action {
    case .drainTask(let task, _, let timeout):
      machines[index].containers.drain(task, until: now + timeout)
    case .removeTask(let task, _, let gracePeriod):
      guard !machines[index].containers.isDown, !machines[index].containers.isFailing else { return }
      machines[index].containers.updateHang(of: task) { $0.killedAt = $0.killedAt ?? now + gracePeriod }
    default: break
    }
  }

  /// Whether a drain still waits for requests, or a stop for the end of a hung task's grace period.
  func awaitsTask(_ action: Action, on index: Int) -> Bool {
    switch action {
    case .drainTask(let task, _, _):
      let engine = machines[index].containers
      guard let end = engine.applications[task]?.drainEnd, now < end else { return false }
      guard let hang = engine.hang(of: task), hang.isStuck else {
        return engine.backlog(of: task, at: now) > .zero
      }
      return machines[index].balancer.hasRequests(toHung: task)
    case .removeTask(let task, _, _):
      guard let hang = machines[index].containers.hang(of: task), hang.isStuck else { return false }
      return now < hang.killedAt ?? now
    default: return false
    }
  }

  /// Whether no cluster could have a service back yet, because of a hung task of its own: that holds a lock, is being
  /// drained while it cannot be told from a busy one, or is in its grace period.
  func isHeldUpByHungTask(_ service: ServiceName) -> Bool {
    machines.indices.contains { index in
      machines[index].containers.hung.contains { task in
        guard let hang = machines[index].containers.hang(of: task), hang.isStuck,
          let application = machines[index].containers.applications[task], application.service == service
        else { return false }
        let mayBeBusy = now - (hang.watchedSince ?? now) < application.unhealthyAfter ?? .zero
        return hang.lock != nil || application.drainEnd != nil && mayBeBusy || now < hang.killedAt ?? now
      }
    }
  }
}
