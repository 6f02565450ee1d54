import Cluster
import Raft

extension Controllers {
  /// Registers nodes that report for the first time or say something new of themselves, and keeps account of
  /// which are lost.
  mutating func decideNodes(_ situation: Situation, _ look: inout Look) {
    for (name, report) in situation.reports
    where situation.state.nodes[name, { $0.description == report.description }] != true {
      // A report from before a loss says nothing about now, also when this manager has only just begun to listen.
      guard situation.silence(of: name) < settings.nodeLostAfter, situation.hasHeard(name) else { continue }
      if let complaint = situation.state.complaint(of: report.description) {
        look.note(complaint)
      } else if mayRecordChange(of: name, situation, &look) {
        look.propose(.register(report.description))
      }
    }
    for (name, node) in situation.state.nodes {
      let silence = situation.silence(of: name)
      let health: Node.Health = silence < settings.nodeLostAfter ? .ready : .lost
      if health == .ready, !situation.reports.has(name) { continue }
      // A manager that has only just begun to listen takes nobody for lost, and nobody lost for found.
      if node.health == .lost, health == .ready, !situation.hasHeard(name) { continue }
      // Since when it takes tasks: a zone that comes and goes gets no tasks moved to it.
      if node.takesTasks, situation.reports[name, \.lacksEngine] != true {
        _ = timers.duration(of: .takesTasks(node: name))
      }
      if health == .ready { followShutdown(of: node, situation, &look) }
      if node.health != health {
        look.propose(.health(node: name, health))
      } else if health == .ready {
        look.wait(
          until: situation.now
            + Duration(nanoseconds: settings.nodeLostAfter.nanoseconds - silence.nanoseconds))
      } else {
        look.note("node \(name) in zone \(node.zone) is lost")
      }
    }
  }

  /// What a worker says of itself is recorded twice a second at most: a worker that kept changing would fill the log,
  /// and hold up the other controllers, which wait for the nodes.
  mutating func mayRecordChange(of node: String, _ situation: Situation, _ look: inout Look) -> Bool {
    guard situation.state.nodes[node, \.description.isManager] == false else { return true }
    guard timers.hasHeld(.workerChanged(node: node), for: .milliseconds(500), &look) else { return false }
    timers.forget(.workerChanged(node: node))
    return true
  }

  /// Drains a node whose machine shuts down, and activates it when its next process reports.
  private mutating func followShutdown(of node: Node, _ situation: Situation, _ look: inout Look) {
    guard situation.state.featureLevel >= .drainsAtShutdown, situation.hasHeard(node.name),
      let isShuttingDown = situation.reports[node.name, \.isShuttingDown],
      isShuttingDown ? node.availability == .active : node.isDrainedForShutdown == true,
      mayRecordChange(of: node.name, situation, &look)
    else { return }
    look.propose(.shutdown(node: node.name, isShuttingDown: isShuttingDown))
  }
}
