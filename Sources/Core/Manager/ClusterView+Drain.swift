public import Cluster
import Raft

extension ClusterView {
  /// The voters, and a spare that would take the vote from a drained one. A witness takes it only from a witness.
  public var possibleLeaders: [String] {
    func isWitness(_ manager: ManagerStatus) -> Bool {
      state.nodes[manager.name]?.description.isWitness == true
    }
    let hasData = managers.contains { $0.isVoter && !isWitness($0) }
    return managers.filter { $0.isVoter || $0.isSpare && !(hasData && isWitness($0)) }.map(\.name)
  }

  /// The input of a node's `DrainStatus`.
  public func drainInput(of node: String) -> DrainInput {
    var input = DrainInput(
      node: node, isDrained: state.nodes[node]?.availability == .drained,
      leader: managers.first { $0.id == leadership.leader }?.name,
      managers: possibleLeaders)
    input.unavailableNodes = Set(
      state.nodes.values.filter { $0.availability == .drained || $0.health == .lost }.map(\.name))
    let fresh = reports.filter { $0.age <= maximumReportAge }.flatMap(\.report.tasks)
    let ended = Set(fresh.filter(\.phase.hasEnded).map(\.task))
    input.services = state.services.map { name, service in
      let tasks = state.tasks(of: name)
      let done = tasks.count { $0.isDone && $0.revision == service.revision }
      return DrainInput.Service(
        name: name.description,
        tasks: tasks.map {
          .init(slot: $0.slot, node: $0.node, hasEnded: $0.isDone || ended.contains($0.id))
        },
        isJob: service.specification.job != nil, isUpdating: service.rollout?.isMoving == true,
        isPinned: state.pins.pinnedNode(of: name) == node && done < state.desiredTasks(of: service))
    }
    input.databases = state.databases.map { name, database in
      .init(name: name, stage: database.drainStage, hasSecondZone: state.expectsSecondary(database))
    }
    input.orphans = orphans(on: node)
    input.ingresses = ingressPlacements
    input.operations = state.operations.filter { $0.kind.occupiesNodes && $0.nodes.contains(node) }
      .map { .init(id: "\($0.id)", stopsServices: $0.stopsServices) }
    guard state.nodes[node]?.health == .ready else { return input }
    input.returningServices = state.servicesReturning(to: node).map(\.description)
    return input
  }

  /// The containers that still run on a node although their tasks were removed. A stale report counts until
  /// its node is lost.
  public func orphans(on node: String) -> [String] {
    guard let received = reports.first(where: { $0.report.description.name == node }),
      received.age <= maximumReportAge || state.nodes[node]?.health == .ready
    else { return [] }
    return received.report.tasks.filter { !$0.phase.hasEnded && !state.tasks.has($0.task) }.map(\.name)
  }
}

extension Database {
  fileprivate var drainStage: DrainInput.Database.Stage {
    switch mode {
    case .waiting: .unplaced
    case .initializing: .initializing
    case .solo(let primary), .syncing(let primary, _): .serving(primary: primary, successor: nil)
    case .sync(let primary, let secondary): .serving(primary: primary, successor: isPaused ? nil : secondary)
    case .switching, .stopped, .promoting, .abandoning: .changingPrimary(members: members.sorted())
    }
  }
}
