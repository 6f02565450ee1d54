import Cluster
import Timing

// A leader at one end of a cut can gather a site only on its own side. If the site needs the other, it hands its
// leadership to a mediator: a manager that hears both ends.

extension Controllers {
  mutating func neededMediator(_ input: ControllerInput, _ pass: inout ControllerPass) -> String? {
    for node in input.state.nodes.values where !input.isInTouch(with: node.name, settings) {
      guard !node.description.isWitness, let mediator = input.mediator(to: node.name, settings),
        input.reports[mediator]?.unheard != nil, input.sitesNeed(node.name, settings)
      else { continue }
      // Until then the mediator may only not have reported yet that the node is dead.
      let patience = settings.nodeHeardWithin + .milliseconds(200)
      if timers.hasHeld(.outOfTouch(node: node.name), for: patience, &pass) { return mediator }
    }
    return nil
  }

  /// The value for `ControllerInput.longDeaf`.
  mutating func longDeafNodes(_ input: ControllerInput, _ pass: inout ControllerPass) -> [String] {
    input.reports.keys.filter {
      input.isDeaf($0) && timers.hasHeld(.deaf(node: $0), for: settings.databaseManagerGrace, &pass)
    }
  }
}

extension ControllerInput {
  /// Whether some site needs a node that the leader is out of touch with.
  fileprivate func sitesNeed(_ node: String, _ settings: ControlSettings) -> Bool {
    // The site does not use a witness's links, so losing one of them must cost it no node.
    if let own = state.nodes[leader], own.description.isWitness { return true }
    return needs(node, ratherThan: leader, for: siteChoices(between: leader, and: node, settings), settings)
  }

  func needs(_ node: String, ratherThan near: String, for sites: [SiteChoice], _ settings: ControlSettings)
    -> Bool
  {
    // A node that is heard never counts as lost, so nothing would leave it although it learns of no decision.
    silence(of: node) < settings.nodeHeardWithin && isDeaf(node)
      || onlyOutsideReaches(node, not: near)
      || sites.contains { $0.isForced && $0.chosen.zone == state.nodes[node]?.zone }
  }

  /// Whether the leader and the node hear each other. A worker speaks less often than a manager.
  func isInTouch(with node: String, _ settings: ControlSettings) -> Bool {
    var limit = settings.nodeLostAfter
    if let record = state.nodes[node], record.description.isManager { limit = settings.suspectAfter }
    return silence(of: node) < limit && !isDeaf(node)
  }

  /// Whether the node reports that it does not hear the leader. A worker, and a manager that has just started, report no
  /// such list. They count as hearing it, which only delays a transfer of the leadership.
  func isDeaf(_ node: String) -> Bool { (reports[node]?.unheard ?? []).contains(leader) }

  /// A manager in touch with the leader that has not reported the node as silent. A witness that has just started counts.
  /// Nil unless the leader is out of touch with the node's whole zone.
  func mediator(to node: String, _ settings: ControlSettings) -> String? {
    guard let record = state.nodes[node], record.description.isManager, record.isRemovedManager == nil else {
      return nil
    }
    let neighbours = state.nodes.values.filter { $0.zone == record.zone && $0.description.isManager }
    guard !neighbours.contains(where: { isInTouch(with: $0.name, settings) }) else { return nil }
    let unheardByNode = report(of: node, within: settings.nodeHeardWithin)?.unheard ?? []
    return reports.keys.first { other in
      guard other != leader, other != node, isInTouch(with: other, settings), !unheardByNode.contains(other),
        let report = reports[other], report.description.isManager
      else { return false }
      return report.unheard.map { !$0.contains(node) } ?? report.description.isWitness
    }
  }
}
