public import Cluster
import Manager
import Timing

// MARK: Drains

extension ClusterSimulation {
  /// A drain in a healthy cluster ends within this time, apart from the leadership transfer.
  private static let drainWithin = Duration.seconds(60)
  /// The longest delay of a leadership transfer, after leadership has flapped.
  private static let transferWithin = Duration.seconds(600)

  /// The progress of a node's drain as the leader sees it; nil if the leader has no current view.
  public func drainStatus(of node: String) -> DrainStatus? {
    guard let leader, isUpToDate(leader),
      let view = machines[leader].manager?.view(at: machines[leader].clock.local(at: now)), view.isConfirmed
    else { return nil }
    return DrainStatus(view.drainInput(of: node))
  }

  /// Whether a quorum would confirm a manager's state.
  private func isUpToDate(_ index: Int) -> Bool {
    guard machines[index].status.appliedIndex == invariants.appliedAnywhere, !machines[index].disk.isLost,
      let leader
    else { return false }
    return machines[index].status.term == machines[leader].status.term
  }

  // MARK: `Invariant.drainedNodeIsIdle`

  /// Compares each drain that a manager takes for finished with the machine itself.
  mutating func checkDrains(seenBy viewer: Int) {
    guard isUpToDate(viewer), let nodes = machines[viewer].process?.read({ $0.state.nodes }) else { return }
    let local = machines[viewer].clock.local(at: now)
    for index in machines.indices where nodes[machines[index].name]?.availability == .drained {
      checkDrain(of: index, seenBy: viewer, at: local)
    }
  }

  private mutating func checkDrain(of index: Int, seenBy viewer: Int, at local: Instant) {
    guard let state = machines[viewer].process?.read({ $0.state }) else { return }
    let node = machines[index].name
    let role = role(of: index, in: state)
    let running = runningWork(on: index, in: state)
    let writable = state.databases.values.first {
      $0.primary != nil && takesWrites($0.specification.name, on: index)
    }
    // An idle machine passes whatever the manager says, and a view is expensive.
    guard leader == index || role != nil || running != nil || writable != nil,
      let view = machines[viewer].process?.read({ $0.view(at: local) }), view.isConfirmed,
      DrainStatus(view.drainInput(of: node)).phase == .finished
    else { return }
    let leads = leader == index && view.possibleLeaders.count > 1
    let claim = "\(view.node) takes the drain of \(node) for finished"
    if let role = leads ? "it leads" : role { return violate(.drainedNodeIsIdle, "\(claim), but \(role)") }
    let isUnobserved = !isObserved(index, in: view)
    if let running {
      violate(.drainedNodeIsIdle, "\(claim), but \(running)", unless: [.unobservedNode: isUnobserved])
    }
    guard let writable else { return }
    let name = writable.specification.name
    violate(
      .drainedNodeIsIdle, "\(claim), but its server of \(name) takes writes",
      unless: [
        .unobservedNode: isUnobserved, .abandonedPrimary: writable.lineage.completeness != .complete,
        .replacedData: machines[index].databases[name]?.identifier == writable.replacedIdentifier,
      ])
  }

  /// Describes a role that would be lost with the machine; nil if there is none.
  private func role(of index: Int, in state: State) -> String? {
    let node = machines[index].name
    for (name, database) in state.databases where database.mayServe(on: node) {
      return "the log lets it serve database \(name)"
    }
    if state.volumeMoves.values.contains(where: { $0.phase != .ended && [$0.from, $0.to].contains(node) }) {
      return "it sends or receives a volume"
    }
    let runs =
      state.volumes.values.compactMap(\.backups.run) + state.databases.values.compactMap(\.backups.run)
    if let run = runs.first(where: { $0.node == node }) { return "it works on a \(run.request.kind)" }
    if state.ingresses.values.contains(where: { $0.holder == node }) { return "it holds the ingress" }
    return provider?.routes(to: node) == true ? "the provider routes visitors to it" : nil
  }

  /// Describes a container that would be lost with the machine; nil if there is none.
  private func runningWork(on index: Int, in state: State) -> String? {
    for container in machines[index].containers.running where container.isRunning {
      if machines[index].balancer.had(container.task, before: .never) {
        return "\(container.name) gets traffic"
      }
      if state.tasks[container.task]?.isDone == false { return "\(container.name) runs" }
    }
    return nil
  }

  /// Whether the view has the machine's present report, and that report shows its containers. A node that
  /// cannot be observed is drained by the log alone, or a broken machine could never be taken out of service.
  private func isObserved(_ index: Int, in view: ClusterView) -> Bool {
    let machine = machines[index]
    guard let seen = view.reports.first(where: { $0.report.description.name == machine.name }),
      seen.age <= view.maximumReportAge, let reports = machine.process?.read({ $0.reporting.reports }),
      let own = reports[machine.name]
    else { return false }
    return seen.report.process == own.process && seen.report.tasks == own.tasks && !machine.isPaused
      && !machine.disk.isLost && !machine.hasHalted && !own.lacksEngine && !machine.containers.isDown
      && machine.lastObservations.containers != nil
  }

  // MARK: Convergence

  /// Checks that a node of the converged cluster can be drained. The drain runs in a copy of the simulation,
  /// which replaces this one only if it fails, so that a passing run keeps its events and counters.
  mutating func checkDrainFinishes(seed: UInt64) {
    guard hasRoomForDrain, let leader else { return }
    let members = taken
    let node = machines[members[Int(seed % UInt64(members.count))]].name
    var trial = self
    trial.drain(node, via: leader)
    if !trial.isGoingOn { self = trial }
  }

  /// Whether every task and database that is not pinned could run in another zone.
  private var hasRoomForDrain: Bool {
    guard dataZones.count > 1, taken.count == machines.count, !hasDrained, let state = newestState,
      meets(.oneLeader), meets(.onePrimary), meets(.desiredIsActual), waitingServices(in: state).isEmpty
    else { return false }
    let templates = state.tasks.values.compactMap { state.services[$0.service]?.template(of: $0.revision) }
    return state.nodes.values.allSatisfy { $0.health == .ready }
      && state.databases.values.allSatisfy { !$0.isPaused && $0.specification.zones.count > 1 }
      && (templates + state.services.values.map(\.specification.template)).allSatisfy {
        [nil, .healthy, .slow, .lateCheck].contains(images[$0.image])
      }
  }

  private mutating func drain(_ node: String, via index: Int) {
    let start = now
    var status: DrainStatus?
    var limit = Self.drainWithin
    while isGoingOn {
      // A request may be lost in a leadership transfer.
      if status?.phase ?? .notDrained == .notDrained { _ = submit(.drain(node: node), to: index) }
      run(for: .milliseconds(500))
      status = drainStatus(of: node)
      var obstacles = status?.obstacles ?? []
      obstacles.removeAll(where: \.isOfVolumeUser)
      if let status, status.phase <= .blocked, obstacles.isEmpty { return }
      let isTransferring =
        status == nil || obstacles.allSatisfy { $0 == .leadershipTransfer || $0 == .election }
      if obstacles.contains(.movingIngress(stack: ExampleStack.proxy.stack)) {
        limit = Self.drainWithin + rateLimitWait
      }
      guard now - start > Self.drainWithin else { continue }
      violate(
        .convergence, "a drain did not finish on \(node) in a healthy cluster: \(obstacles)",
        unless: [
          .rateLimit: now - start <= limit,
          .delayedTransfer: isTransferring && now - start <= limit + Self.transferWithin,
        ])
    }
  }
}

extension DrainStatus.Obstacle {
  /// Whether the obstacle concerns a service that its data or its constraint keeps on the node.
  fileprivate var isOfVolumeUser: Bool {
    switch self {
    case .pinnedService(ExampleStack.store.description): true
    case .pinnedService(let name), .unplacedTask(let name):
      VolumeLayout.stackNames.contains { name.hasPrefix("\($0)/") }
    default: false
    }
  }
}

extension ClusterView {
  fileprivate var isConfirmed: Bool { isCurrent && unconfirmedFor <= maximumReportAge }
}
