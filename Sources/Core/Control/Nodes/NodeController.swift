import Cluster
import Timing

extension Controllers {
  /// Registers new nodes and changed descriptions, and marks nodes as lost or ready.
  mutating func decideNodes(_ input: ControllerInput, _ pass: inout ControllerPass) {
    for (name, report) in input.reports {
      let description = input.state.description(from: report)
      guard input.state.nodes[name]?.description != description else { continue }
      // A report from before a loss is stale, even if this manager has only just begun to listen.
      guard input.silence(of: name) < settings.nodeLostAfter, input.hasHeard(name) else { continue }
      if let diagnostic = input.state.nodes.diagnostic(of: description) {
        pass.note(.cacheNameConflict, FailureText(diagnostic), node: name)
      } else if mayRecordChange(of: name, input, &pass) {
        pass.propose(.register(description))
      }
    }
    for (name, node) in input.state.nodes where node.isRemovedManager == nil {
      let silence = input.silence(of: name)
      let health: Node.Health = silence < settings.nodeLostAfter ? .ready : .lost
      if health == .ready, !input.reports.has(name) { continue }
      // A manager that has just begun to listen must hear a lost node before marking it ready.
      if node.health == .lost, health == .ready, !input.hasHeard(name) { continue }
      // Track how long it has been available, so that no tasks are rebalanced to a flapping zone.
      if node.takesTasks, !input.reportsEngineFailure(name) {
        _ = timers.duration(of: .takesTasks(node: name))
      }
      if health == .ready { followShutdown(of: node, input, &pass) }
      if node.health != health {
        pass.propose(.health(node: name, health))
      } else if health == .ready {
        pass.wait(
          until: input.now
            + Duration(nanoseconds: settings.nodeLostAfter.nanoseconds - silence.nanoseconds))
      } else {
        pass.note(.nodeLost, "node \(name) in zone \(node.zone) is lost", subject: name, node: name)
      }
    }
  }

  /// A worker's changes are recorded at most twice a second. One that kept changing would fill the log and
  /// block the other controllers, which wait for the node controller.
  mutating func mayRecordChange(of node: String, _ input: ControllerInput, _ pass: inout ControllerPass)
    -> Bool
  {
    // A node's first registration is never delayed.
    guard let known = input.state.nodes[node], !known.description.isManager else { return true }
    guard timers.hasHeld(.workerChanged(node: node), for: .milliseconds(500), &pass) else { return false }
    timers.forget(.workerChanged(node: node))
    return true
  }

  /// Drains a node whose machine shuts down, and activates it when its next process reports.
  private mutating func followShutdown(of node: Node, _ input: ControllerInput, _ pass: inout ControllerPass)
  {
    guard let isShuttingDown = input.reports[node.name]?.isShuttingDown,
      isShuttingDown ? node.availability == .active : node.awaitsBoot,
      input.hasHeard(node.name), mayRecordChange(of: node.name, input, &pass)
    else { return }
    pass.propose(.shutdown(node: node.name, isShuttingDown: isShuttingDown))
  }
}

extension Node {
  /// Whether the node is drained only because its machine shut down.
  fileprivate var awaitsBoot: Bool {
    guard let isDrainedForShutdown else { return false }
    return isDrainedForShutdown
  }
}
