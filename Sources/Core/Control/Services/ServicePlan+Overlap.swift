import Cluster
import Raft

// MARK: Whether a task and its replacement may run at once

/// Every failure and every move asks here. An update does not: its `order` is the operator's own answer.
extension ServicePlan {
  /// Why two must not run at once on any nodes; nil if they may.
  var obstacleToOverlap: OverlapObstacle? { service.obstacleToOverlap(listens: listens) }

  /// Whether a failed task may run on beside its replacement, if there is room.
  var mayRunBesideFailedTask: Bool {
    survey.pinnedNode == nil && service.mayRunBesideFailedTask(listens: listens)
      && !places.contains { $0.tasks.contains { hasOnlyCopy($0.task) } }
  }

  private var listens: Bool { places.contains { $0.tasks.contains(where: \.listensOnPort) } }

  /// The node on which a failed task's replacement can start while the task still runs; nil if the task has to stop first.
  func nodeForReplacement(beside task: DesiredTask, in place: Place, revision: UInt64) -> String? {
    guard mayRunBesideFailedTask, !hasNewRevision(for: task) || policy.order == .startFirst,
      let host = input.state.nodes[task.node]
    else { return nil }
    if let node = place.node {
      return scheduler.shortage(for: service, on: host) == nil
        && scheduler.hasMemory(forSecond: service, on: host)
        ? node : nil
    }
    var trial = scheduler
    trial.countsMemoryLimits = true
    // The spread is judged without the task, unless the replacement would then be given its room.
    if trial.misfit(of: name, service, revision: revision, on: host) == nil { trial.release(task) }
    return try? trial.place(name, service, slot: task.slot, revision: revision).get()
  }

  /// The node for the replacement of a failed task that is removed in the same step; nil if any node will do. A container
  /// that still runs keeps its node, which starts the replacement after it has exited. The replacement then also gets
  /// its memory.
  func nodeForReplacement(after entry: Place.Entry, in place: Place, revision: UInt64) -> String? {
    guard entry.phase == .unhealthy, let host = input.state.nodes[entry.task.node] else { return nil }
    var trial = scheduler
    trial.release(entry.task)
    guard trial.obstacle(for: name, service, revision: revision, on: host) == nil else { return nil }
    guard let next = try? trial.place(name, service, slot: place.slot, revision: revision).get(),
      next != host.name,
      let other = input.state.nodes[next]
    else { return host.name }
    guard scheduler.hasMemory(forSecond: service, on: other) else { return host.name }
    // A task that must not run twice leaves only a node on which it keeps failing. That empties its slot, and with it
    // the count of attempts.
    let mayLeave =
      scheduler.avoids(host.name, for: name) && service.specification.restart.maximumAttempts == 0
    return obstacleToOverlap == nil || mayLeave ? nil : host.name
  }

  /// Moves a working task to another node, if one takes it. A task that must not run twice is only removed, and
  /// `adjustCount` fills its slot once its container has exited. It stays for as long as a provider routes visitors
  /// to its node.
  mutating func move(_ entry: Place.Entry, revision: UInt64, _ pass: inout ControllerPass) {
    let task = entry.task
    let stopsFirst = obstacleToOverlap != nil
    // The node must know the task, or it would not report the container for which the slot has to wait.
    if stopsFirst, entry.phase == nil || input.state.isNeededByVisitors(task) { return }
    scheduler.release(task)
    guard start(slot: task.slot, on: nil, revision: revision, &pass), stopsFirst else { return }
    scheduler.withdraw(add.removeLast())
    remove.append(task.id)
  }

  /// Whether a task that must not run twice probably still runs on its lost node, because another node reaches that
  /// machine. If nobody does, the task is replaced although it may run: nothing tells a cut from a failure. An operator
  /// who drains the node has decided the same.
  func awaitsLostNode(of task: DesiredTask, _ pass: inout ControllerPass) -> Bool {
    guard let obstacle = obstacleToOverlap, obstacle != .pinned, let node = input.state.nodes[task.node],
      node.health == .lost, node.availability == .active, isReached(node)
    else { return false }
    pass.note(
      .taskUnplaceable,
      "\(name) must not run twice, and may still run on \(node.name), which is lost but answers other nodes; "
        + "start tercetd there, or stop the container and run `tercet drain \(node.name)`", subject: "\(name)"
    )
    return true
  }

  /// Whether a new task of a slot has to wait for a container that the log has removed.
  ///
  /// - Parameter fixed: the only node that matters, as for a global service.
  func awaitsOrphan(inSlot slot: Int, on fixed: String? = nil) -> Bool {
    guard obstacleToOverlap != nil else {
      return policy.order == .stopFirst && input.hasOrphan(of: name, slot: slot, on: fixed)
    }
    let isUnknown = input.state.nodes.values.contains { node in
      node.health == .ready && node.description.runsContainers && input.awaitsContainers(of: node.name)
    }
    // With `start-first`, a node retains an orphan until the new task serves, so the new task cannot wait for that one.
    return isUnknown
      || input.orphans(of: name, slot: slot, on: fixed).contains {
        policy.order == .stopFirst || $0.phase != .serving
      }
  }

  /// Whether a slot's new task may start in another zone although the slot's orphans still run. A node that
  /// does not hear the leader learns of no stop, so a site that has left its zone would stay down for the
  /// whole cut. A task that must not run twice still waits.
  func mayLeaveOrphans(inSlot slot: Int, revision: UInt64) -> Bool {
    guard obstacleToOverlap == nil, service.isNeededBySite,
      let abandoned = input.site(of: name.stack)?.other.zone
    else { return false }
    let nodes = input.state.nodes
    for orphan in input.index.orphans {
      guard orphan.report.isOf(name, slot: slot), nodes[orphan.node]?.health == .ready else { continue }
      let unheard = input.reports[orphan.node]?.unheard ?? []
      guard nodes[orphan.node]?.zone == abandoned, unheard.contains(input.leader) else { return false }
    }
    var trial = scheduler
    guard case .success(let node) = trial.place(name, service, slot: slot, revision: revision) else {
      return false
    }
    return nodes[node]?.zone != abandoned
  }

  /// Whether another node hears the lost node's manager, or reaches its machine through the tunnel. A node that reports
  /// neither is no witness.
  func isReached(_ node: Node) -> Bool {
    input.reports.contains { other, report in
      guard other != node.name, !isSilent(other) else { return false }
      if let network = report.network, network.reached.contains(node.name) { return true }
      guard node.description.isManager, node.isRemovedManager == nil, let unheard = report.unheard else {
        return false
      }
      return !unheard.contains(node.name)
    }
  }
}
