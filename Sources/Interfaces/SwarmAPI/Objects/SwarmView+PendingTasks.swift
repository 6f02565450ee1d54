internal import Cluster
internal import Manager
internal import Raft

// The state has only the tasks that are placed. Swarm also lists those that wait for a node, with the reason.

extension SwarmView {
  struct PendingTask {
    let id: String
    /// The service's name with the slot or node, and the ID.
    let name: String
    /// Only that of a global service has one.
    let node: String?
    let slot: Int?
    let reason: String
  }

  func pendingTasks(of service: NamedService) -> [PendingTask] {
    let name = service.name
    let specification = service.state.specification
    let run = specification.job == nil ? nil : currentRun(of: name)
    let found =
      specification.job == nil
      ? unplaceableReason(of: name) : run?.phase == .waiting ? run?.reason.stored : nil
    guard let reason = found, !reason.isEmpty else { return [] }
    func task(_ place: String, node: String? = nil, slot: Int? = nil) -> PendingTask {
      let identifier = id(.tasks, "\(name)/\(place)")
      return PendingTask(
        id: identifier, name: "\(name.swarmName).\(place).\(identifier)", node: node, slot: slot,
        reason: disclose(reason, of: service.name))
    }
    let placed = run == nil ? index.tasks(of: name).filter { state.nodes[$0.node]?.health == .ready } : []
    guard case .replicated(let count) = specification.mode else {
      return state.eligibleNodes(for: specification).filter { node in !placed.contains { $0.node == node } }
        .map { task($0, node: $0) }
    }
    let taken = Set(placed.map(\.slot))
    let free = (1..<count + 1).filter { !taken.contains($0) }.prefix(max(0, count - taken.count))
    return free.map { task(String($0), slot: swarmSlot($0, of: name)) }
  }

  /// From the leader's report.
  private func unplaceableReason(of name: ServiceName) -> FailureText? {
    index.placementProblem(of: name).map {
      "no suitable node (\($0.encoded.trimmingPrefix("no node for a task of \(name): ")))"
    }
  }

  func document(_ task: PendingTask, of service: NamedService, specification: JSON) -> JSON {
    let run = service.state.specification.job == nil ? nil : currentRun(of: service.name)
    let since = state.record(of: .service(service.name))?.version ?? service.state.revision
    let status: JSON = [
      "Timestamp": timestamp(since), "State": "pending", "Message": "pending task scheduling",
      "Err": task.reason,
      "PortStatus": JSON([:]),
    ]
    return metadata(id: task.id, created: since).merging([
      "ServiceID": id(service.name), "NodeID": task.node, "Slot": task.slot, "Labels": JSON([:]),
      "DesiredState": run == nil ? "running" : "complete",
      "JobIteration": run.map { JSON(["Index": $0.number]) },
      "Spec": specification, "Status": status,
    ])
  }
}
