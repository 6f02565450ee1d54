import Timing

// MARK: Pauses of whole machines

extension ClusterSimulation {
  /// No process runs, and all packets to the machine are dropped. Its clocks go on, as with the cgroup freezer.
  mutating func freeze(_ index: Int) {
    machines[index].isFrozen = true
    network.setFrozen(true, index, at: now)
    for name in machines[index].databases.keys { noteContact(ofPrimary: name, on: index) }
  }

  mutating func thaw(_ index: Int) {
    guard machines[index].isFrozen else { return }
    machines[index].isFrozen = false
    network.setFrozen(false, index, at: now)
    for event in machines[index].postponed {
      // The action was decided for a cluster that may have changed since.
      if case .finished = event { disturbedAt = max(disturbedAt, now) }
      schedule(event, after: .zero)
    }
    machines[index].postponed = []
    let now = now
    machines[index].process?.hold.since = now
    readMailbox(of: index)
  }
}

extension ClusterSimulation.Event {
  /// The machine whose processes bring it about. A manager's inputs are left out, because they wait in its mailbox.
  var host: Int? {
    switch self {
    case .stored(let index, _), .finished(let index, _, _, _), .told(let index, _, _, _, _),
      .observe(let index),
      .notice(let index), .health(let index, _, _), .walFlushed(_, let index, _),
      .walReplayed(_, let index, _, _),
      .guardChecks(_, let index), .workEnds(let index, _, _), .secondPass(let index, _, _, _),
      .lateFetch(let index, _, _, _, _):
      index
    case .wake, .deliver, .disconnected, .dismissed, .walArrives, .flushReported, .ingressGuards, .flap,
      .sample,
      .powerOn:
      nil
    }
  }
}
