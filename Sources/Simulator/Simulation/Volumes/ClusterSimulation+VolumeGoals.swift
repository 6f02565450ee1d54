import Cluster

// MARK: In the end each service runs on its data, or the status says why not

extension ClusterSimulation {
  /// Describes unfinished work on volumes, or a service that waits without a reason; nil if there is neither.
  func volumeShortfall(_ state: State) -> String? {
    guard volumes.isActive else { return nil }
    if let shortfall = sharingShortfall(state) { return shortfall }
    if let copy = state.staleCopies.values.first { return "\(copy.node) has not set its old data aside" }
    let waiting = waitingServices(in: state)
    if let (name, lack) = waiting.first(where: { !hasReasonToWait($0.name, in: state) }) {
      return "\(name) \(lack), and no problem says why"
    }
    for index in machines.indices {
      for container in machines[index].containers.running
      where container.isOfLayout && !state.tasks.has(container.task) {
        if !waiting.contains(where: { container.isOf($0.name) }) { return "\(container.name) has no task" }
      }
    }
    return nil
  }

  /// The services of layouts that do not run as deployed, and the store if its volume has a mismatch.
  func waitingServices(in state: State) -> [(name: ServiceName, lack: String)] {
    state.services.keys.compactMap { name in
      if name == ExampleStack.store {
        return isStoreRefused(in: state) ? (name, "is refused its volume") : nil
      }
      return name.isOfLayout ? lack(of: name, in: state).map { (name, $0) } : nil
    }
  }

  /// Whether a container without a task serves for a service that has a reason to wait.
  var hasIrreplaceableOrphan: Bool {
    guard volumes.isActive, let state = newestState else { return false }
    let orphans = machines.flatMap(\.containers.running).filter { $0.isHealthy && !state.tasks.has($0.task) }
    return waitingServices(in: state).contains { name, _ in
      orphans.contains { $0.isOf(name) } && hasReasonToWait(name, in: state)
    }
  }

  func isStoreRefused(in state: State) -> Bool { hasStore && hasMismatch(ExampleStack.store, in: state) }

  private func lack(of name: ServiceName, in state: State) -> String? {
    if let job = state.jobs[name] {
      return job.activeRuns.first.map { "has a \($0.phase) run (\($0.reason))" }
    }
    let tasks = state.tasks(of: name)
    guard let service = state.services[name], tasks.count == state.desiredTasks(of: service) else {
      return "has \(tasks.count) tasks"
    }
    if let lack = tasks.lazy.compactMap(lack(of:)).first { return lack }
    return service.isUpdating ? "is in a rollout" : nil
  }

  private func lack(of task: DesiredTask) -> String? {
    guard let index = machine(named: task.node),
      machines[index].containers.running.contains(where: { $0.task == task.id && $0.isHealthy })
    else { return "has no healthy container" }
    for mount in volumes.hosts[index].users[task.id]?.mounts ?? [] {
      if let lack = lackOfData(of: mount.source, on: index) { return "runs \(lack)" }
      if !mount.isReadOnly, volumes[mount.source].confirmedAt == nil {
        return "writes to \(mount.source), which has no confirmed mark"
      }
    }
    return nil
  }

  private func hasMismatch(_ name: ServiceName, in state: State) -> Bool {
    // A view is expensive.
    let isSeen = volumes.hosts.contains { host in
      host.driver?.sightings.contains { $0.proof.verdict(on: $0.mark) != .fits } == true
    }
    return isSeen
      && reportedProblems.contains {
        $0.code == .volumeMismatch && state.services.users(of: [$0.subject ?? ""]).contains(name)
      }
  }

  /// Whether several machines really have data in one of the service's volumes, and the status asks which one
  /// counts.
  private func hasAmbiguousVolume(_ name: ServiceName, in state: State) -> Bool {
    guard let revision = state.services[name]?.revision,
      case .searched(let volume)? = state.awaitedVolume(of: name, revision: revision),
      volumes.hosts.count(where: { $0.content(of: volume) != VolumeHistory.empty }) > 1
    else { return false }
    return reportedProblems.contains { $0.code == .volumeUnlocated && $0.subject == volume }
  }

  /// The status derives an awaited restore and a waiting job from the state.
  func hasReasonToWait(_ name: ServiceName, in state: State) -> Bool {
    let awaited = state.volumes.values.filter(\.awaitsRestore).map(\.specification.source)
    if state.services.users(of: awaited).contains(name) || hasMismatch(name, in: state) { return true }
    let codes = reportedProblems.filter { $0.subject == name.description }.map(\.code)
    if codes.contains(.volumesSplit) || hasAmbiguousVolume(name, in: state) { return true }
    // In a healthy cluster, only a constraint keeps a service from the node with its data.
    guard state.services[name]?.specification.placement.constraints.isEmpty == false else { return false }
    return codes.contains(.taskUnplaceable)
      || state.jobs[name]?.activeRuns.contains { $0.reason.isUnplaceable } == true
  }
}
