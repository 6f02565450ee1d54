import Cluster
import Raft

// A leader at one end of a cut can gather a site only on its own side. If the site needs the other, it hands its
// leadership to a mediator: a manager that hears both ends.

extension Controllers {
  mutating func neededMediator(_ input: ControllerInput, _ pass: inout ControllerPass) -> String? {
    for node in input.state.nodes.keys where !input.isInTouch(with: node, settings) {
      guard input.state.nodes[node]?.description.isWitness == false,
        let mediator = input.mediator(to: node, settings),
        input.reports[mediator]?.unheard != nil
      else { continue }
      // The site does not use a witness's links, so losing one of them must cost it no node.
      let near = input.leader
      guard
        input.state.nodes[near]?.description.isWitness == true
          || needs(node, ratherThan: near, for: choices(between: near, and: node, input), input)
      else {
        continue
      }
      // Until then the mediator may only not have reported yet that the node is dead.
      let patience = settings.nodeHeardWithin + .milliseconds(200)
      if timers.hasHeld(.outOfTouch(node: node), for: patience, &pass) { return mediator }
    }
    return nil
  }

  /// Whether a leader beside one copy of a database should leave it to a mediator to give up the other.
  mutating func awaitsMediator(
    _ database: Database, toReach node: String, _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> Bool {
    guard !input.isInTouch(with: node, settings), input.mediator(to: node, settings) != nil,
      let near = database.members.first(where: { $0 != node }),
      input.state.nodes[near]?.zone == input.state.nodes[input.leader]?.zone
    else { return false }
    let site = choice(for: database, between: near, and: node, input)
    return needs(node, ratherThan: near, for: site.map { [$0] } ?? [], input)
      && !timers.hasHeld(
        .awaitsMediator(database: database.specification.name), for: settings.switchoverWithin, &pass)
  }

  private func needs(
    _ node: String, ratherThan near: String, for sites: [SiteChoice], _ input: ControllerInput
  ) -> Bool {
    // A node that is heard never counts as lost, so nothing would leave it although it learns of no decision.
    input.silence(of: node) < settings.nodeHeardWithin && input.isDeaf(node)
      || input.onlyOutsideReaches(node, not: near)
      || sites.contains { $0.isForced && $0.chosen.zone == input.state.nodes[node]?.zone }
  }
}

extension ControllerInput {
  /// Whether the leader and the node hear each other. A worker speaks less often than a manager.
  func isInTouch(with node: String, _ settings: ControlSettings) -> Bool {
    let isManager = state.nodes[node]?.description.isManager == true
    return silence(of: node) < (isManager ? settings.suspectAfter : settings.nodeLostAfter)
      && !isDeaf(node)
  }

  func isDeaf(_ node: String) -> Bool { reports[node]?.unheard?.contains(leader) == true }

  /// A manager in touch with the leader that has not reported the node as silent. A witness that has just started counts.
  /// Nil unless the leader is out of touch with the node's whole zone.
  func mediator(to node: String, _ settings: ControlSettings) -> String? {
    guard state.nodes[node]?.description.isManager == true, state.nodes[node]?.isRemovedManager == nil else {
      return nil
    }
    let neighbours = state.nodes.values.filter {
      $0.zone == state.nodes[node]?.zone && $0.description.isManager
    }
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
