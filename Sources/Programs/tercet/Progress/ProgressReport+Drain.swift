import APIDocuments
import Cluster

extension ProgressReport {
  /// The input of a node's `DrainStatus`.
  func drainInput(of node: String, managers: [String]) -> DrainInput {
    var input = DrainInput(
      node: node, isDrained: drainedNodes.contains(node), leader: leader,
      managers: possibleLeaders ?? managers)
    input.unavailableNodes = Set(drainedNodes + lostNodes)
    input.services = services.map { service in
      DrainInput.Service(
        name: service.name,
        tasks: service.tasks.map {
          .init(slot: $0.slot, node: $0.node, hasEnded: $0.phase == .completed || $0.phase == .failed)
        },
        isJob: service.job != nil, isUpdating: [.updating, .rollingBack].contains(service.rollout?.phase),
        isPinned: service.pin?.node == node && service.pin?.waiting != nil)
    }
    input.databases = databases.map {
      .init(name: $0.name, stage: $0.drainStage, hasSecondZone: $0.expectsSecondary)
    }
    input.orphans = orphans?[node] ?? []
    input.ingresses = (ingresses ?? []).map {
      DrainInput.IngressPlacement(
        stack: $0.stack, holder: $0.holder, formerHolder: $0.handoverFrom, nodes: $0.nodes.map(\.name),
        fitNodes: $0.fitNodes)
    }
    input.operations = (operations ?? []).filter { $0.occupiesNodes && $0.nodes.contains(node) }
      .map { .init(id: $0.id, stopsServices: $0.stopsServices) }
    guard !lostNodes.contains(node) else { return input }
    input.returningServices = returningServices?[node] ?? []
    return input
  }
}

extension DatabaseStatus {
  fileprivate var drainStage: DrainInput.Database.Stage {
    if let primary {
      return .serving(primary: primary, successor: mode == .sync && paused != true ? secondary : nil)
    }
    if mode == .waiting { return .unplaced }
    return mode == .initializing ? .initializing : .changingPrimary(members: servers.map(\.node))
  }
}
