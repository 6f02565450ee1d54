import Timing

// The changes that a forecast makes to its copy of the state, in place of the events that it does not wait for.

extension State {
  /// No update pauses between its steps, watches its last tasks, or waits for its group.
  public mutating func assumeNoUpdateDelays() {
    groups = []
    for (name, service) in services where service.rollout != nil {
      services.update(name) {
        $0.rollout?.isFinished = false
        $0.changePolicies { policy in
          policy.delay = .zero
          policy.monitor = .zero
        }
      }
    }
  }

  public mutating func assumeUnlimitedParallelism() {
    for (name, service) in services where service.rollout != nil {
      services.update(name) { $0.changePolicies { $0.parallelism = 0 } }
    }
  }

  /// Opens the gates of the updates that have not failed. Returns whether there were any.
  public mutating func assumeUpdateCommandsSucceeded() -> Bool {
    let waiting = services.filter { $1.gate != .open && !($1.rollout?.isPaused ?? false) }.map(\.0)
    for name in waiting {
      services.update(name) {
        $0.wait = nil
        $0.openGate()
      }
    }
    return !waiting.isEmpty
  }

  /// Completes many rollouts for the cost of one entry.
  public mutating func assumeRolloutsCompleted(of names: [ServiceName]) {
    for name in names {
      guard let revision = services[name]?.revision else { continue }
      _ = advance(name, revision: revision, .completed)
    }
    if featureLevel >= .pinsReplicas { recordReplicaPlacements() }
    storage.locateVolumes()
  }

  /// Places a task's volumes as if it had run and ended.
  public mutating func assumeEnded(_ task: Assignment) {
    let others = tasks
    assume(task)
    tasks = others
  }
}

extension ServiceState {
  fileprivate mutating func changePolicies(_ change: (inout UpdatePolicy) -> Void) {
    change(&specification.update)
    change(&specification.rollback)
  }
}
