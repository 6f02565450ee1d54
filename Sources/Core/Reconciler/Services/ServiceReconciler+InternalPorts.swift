import Cluster
import Timing

// MARK: Ports behind the service address
//
// A stack file need not name these ports, so the service's other tasks are the only evidence of them. Two things follow
// from that evidence. A port's traffic goes to the tasks that listen on it, for as long as the tasks differ. And a new
// task is not ready until it listens as the others do, so that no update or move stops them early. That wait is limited,
// because a new version may have given a port up.

/// The memory of the ports of all tasks.
struct InternalPorts: Sendable {
  fileprivate enum Wait: Hashable, Sendable {
    /// - Parameter wasFound: the container was healthy before this process started.
    case pending(since: Instant, wasFound: Bool)
    /// A task that has been ready does not wait again.
    case over
  }

  /// A node's tasks serve on while its `tercetd` restarts, so its last report counts until it is lost.
  fileprivate var peers = SortedMap<String, [TaskReport]>()
  fileprivate var waits = SortedMap<TaskID, Wait>()
  fileprivate var splits = Memo<PortSurvey, SortedMap<ServiceName, [PortSurvey.Split]>>()
  /// This node's tasks that are not ready, with their `TaskReport.missingPorts`.
  fileprivate(set) var awaited = SortedMap<TaskID, [Int]>()
}

/// The ports that a new task has yet to open.
private struct PortShortfall {
  var numbered: Set<Int> = []
  /// Whether the task lacks a port whose number is unknown, or differs from task to task.
  var lacksUnnumbered = false

  var isEmpty: Bool { numbered.isEmpty && !lacksUnnumbered }
}

extension ServiceReconciler {
  /// The wait for a task that passes its health check and has opened a port, and for the first reports of the
  /// other nodes.
  private static let shortWait = Duration.seconds(10)
  /// The wait for a task that has opened other ports.
  private static let usualWait = Duration.seconds(60)
  /// The wait for a task that listens nowhere: it is a slow starter, or its version has no server.
  private static let startWait = Duration.seconds(120)
  /// The wait for a port that the stack file still declares. It ends before an update fails for lack of
  /// progress.
  private static let declaredWait = Duration.seconds(300)

  /// Call this before the network's and the services' plans, which must both follow a new container in the
  /// same pass.
  mutating func surveyPorts(_ pass: inout Pass, _ state: State) {
    let known = containers ?? lastContainers ?? []
    if !hasSeenContainers {
      for container in known where container.isHealthy {
        internalPorts.waits[container.task] = .pending(since: pass.now, wasFound: true)
      }
    }
    internalPorts.waits.removeAll { [tasks = state.tasks] task, _ in
      !tasks.has(task) && !known.contains { $0.task == task }
    }
    guard let network = state.network else {
      internalPorts.awaited = SortedMap()
      return
    }
    for report in pass.others where !report.awaitsEngine {
      internalPorts.peers[report.description.name] = report.tasks
    }
    internalPorts.peers.removeAll { [nodes = state.nodes] name, _ in nodes[name]?.health != .ready }
    let candidates = TrafficCandidates(containers: known, avoided: pass.facts.avoidedTasks)
    let survey = PortSurvey(node: node, containers: candidates.chosen, peers: internalPorts.peers)
    pass.facts.portSplits = internalPorts.splits.stableValue(for: survey, \.splits)

    let fresh = known.filter { container in
      if case .over? = internalPorts.waits[container.task] { return false }
      return container.isHealthy && network.attachments.has(container.task) && state.tasks.has(container.task)
    }
    if !fresh.isEmpty || !internalPorts.awaited.isEmpty {
      updateWaits(of: fresh, survey, state, at: pass.now)
    }
    pass.facts.tasksAwaitingPorts = internalPorts.awaited.keys
  }

  private mutating func updateWaits(
    of fresh: [ContainerObservation], _ survey: PortSurvey, _ state: State, at now: Instant
  ) {
    let members = survey.members
    // The tasks that this pass finds ready are no examples yet: they may have started together with the others.
    let pending = fresh.map(\.task)
    var awaited = SortedMap<TaskID, [Int]>()
    for container in fresh {
      var since = now
      var wasFound = false
      if case .pending(let start, let found)? = internalPorts.waits[container.task] {
        since = start
        wasFound = found
      }
      internalPorts.waits[container.task] = .over
      guard let task = state.tasks[container.task], let service = state.services[task.service],
        !service.isJob, container.listeners != nil, !wasFound || isSuccessor(task, in: service, state)
      else { continue }
      let others = (members[task.service] ?? []).filter { member in
        guard let report = member.report else {
          return !pending.contains(member.task) || wasFound && member.task < task.id && !member.listensNowhere
        }
        return report.phase == .serving || report.listensOnPort && !report.awaitsPorts
      }
      let shortfall = Self.shortfall(of: container, in: service, comparedWith: others)
      let limit: Duration
      if !shortfall.isEmpty {
        limit = Self.waitLimit(for: shortfall, of: container, in: service)
      } else if wasFound, !container.listensOnPort, hasUnheardTask(task.service, state) {
        limit = Self.shortWait
      } else {
        continue
      }
      guard now - since < limit else { continue }
      internalPorts.waits[task.id] = .pending(since: since, wasFound: wasFound)
      awaited[task.id] = shortfall.numbered.sorted()
    }
    if awaited != internalPorts.awaited { internalPorts.awaited = awaited }
  }

  /// Whether another task stops once this one is ready.
  private func isSuccessor(_ task: DesiredTask, in service: ServiceState, _ state: State) -> Bool {
    state.tasks(of: task.service).contains { other in
      guard other.id < task.id, !other.isDone else { return false }
      if other.revision != task.revision { return service.isUpdating && task.revision == service.revision }
      return other.slot == task.slot && service.specification.mode != .global
    }
  }

  private func hasUnheardTask(_ service: ServiceName, _ state: State) -> Bool {
    state.tasks(of: service).contains {
      $0.node != node && !internalPorts.peers.has($0.node) && state.nodes[$0.node]?.health == .ready
    }
  }

  /// A ready task of the same revision shows which ports that has, so only the first task of an update waits in vain.
  private static func shortfall(
    of container: ContainerObservation, in service: ServiceState, comparedWith others: [PortSurvey.Member]
  ) -> PortShortfall {
    let revision = container.identity.revision
    let open = container.listeningPorts
    var shortfall = PortShortfall()
    // The container has more ports than are compared.
    if container.listensOnPort, open.isEmpty { return shortfall }
    let same = others.filter { $0.revision == revision }
    let examples = (same.isEmpty ? others : same).filter { !$0.listensNowhere }
    let published = service.publishedTargets(of: revision)
    for other in Set(examples.map(\.revision)).sorted() {
      let lists = examples.filter { $0.revision == other }.compactMap(\.ports)
      // A file that changes its published ports says that the program's ports have changed too.
      guard let first = lists.first, service.publishedTargets(of: other) == published else {
        if open.isEmpty { shortfall.lacksUnnumbered = true }
        continue
      }
      // A port that only one of several tasks has belongs to a role, such as a leader's, or was chosen by the kernel.
      let common = lists.reduce(Set(first)) { $0.intersection($1) }
      let declared = service.specification.declaredProtocols
      let numbered = common.filter { !ephemeralPorts.contains($0) || lists.count > 1 || declared.has($0) }
      shortfall.numbered.formUnion(numbered.subtracting(open))
      // A server may have a fixed port in the kernel's range, such as gRPC's 50051.
      let highPorts = lists.map { $0.count { ephemeralPorts.contains($0) && !published.contains($0) } }
      let ownHighPorts = open.count { ephemeralPorts.contains($0) && !published.contains($0) }
      if ownHighPorts < highPorts.min() ?? 0 { shortfall.lacksUnnumbered = true }
    }
    // `PortWatch` decides about these.
    shortfall.numbered.subtract(service.balancedPorts(of: revision).map(\.target))
    return shortfall
  }

  private static func waitLimit(
    for shortfall: PortShortfall, of container: ContainerObservation, in service: ServiceState
  ) -> Duration {
    let declared = service.specification.declaredProtocols
    if shortfall.numbered.contains(where: declared.has) { return declaredWait }
    guard container.listensOnPort else { return startWait }
    return container.health == .healthy ? shortWait : usualWait
  }
}

extension ServiceState {
  /// The container ports that a revision publishes or routes to.
  fileprivate func publishedTargets(of revision: UInt64) -> Set<Int> {
    Set((ports(of: revision) + balancedPorts(of: revision)).map(\.target))
  }
}
