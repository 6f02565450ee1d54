import Cluster
import Timing

// The data zones are cut from each other, and both still run. A *site* is a group of stacks that share networks. It can be
// served only from one zone, which `SiteChoice` selects for its databases, tasks and ingress alike.

extension DatabaseDecision {
  /// Chooses the copy that goes on alone, once the primary has waited long enough for its secondary. That is the primary,
  /// unless the secondary's zone is to serve the site. The choice cannot be taken back while the zones are cut.
  mutating func chooseSurvivor(_ pair: Pair) -> Ruling {
    if awaitsMediator(toReach: pair.secondary) || awaitsMediator(toReach: pair.primary) { return .wait }
    // A promotion that is not possible within this time must not keep the primary from serving.
    guard siteChoice(between: pair.primary, and: pair.secondary)?.chosen.promotions[name] == pair.secondary,
      !hasHeld(.siteElsewhere(database: name), for: settings.databaseRestartWithin)
    else { return goOnAlone(pair) }
    guard input.cut != nil else {
      // If no manager has reported a cut by then, the secondary's server is at fault.
      let reportedWithin = settings.nodeHeardWithin + .milliseconds(750)
      return hasHeld(.secondaryMissing(database: name), for: reportedWithin) ? goOnAlone(pair) : .wait
    }
    guard isChosenInCut(pair.secondary), input.isInTouch(with: pair.secondary, settings),
      canTakeOver(pair.secondary)
    else { return .wait }
    if input.onlyOutsideReaches(pair.secondary, not: pair.primary) {
      return promote(pair, because: .outsideUnreachable)
    }
    return promote(pair, because: .zonesCut)
  }

  /// Whether the site needs its primary on this node. It does not until the managers' reports have confirmed a cut.
  func isChosenInCut(_ node: String) -> Bool {
    input.site(of: database.stack)?.chosen.promotions[name] == node
  }

  /// Whether this leader should leave the decision to a *mediator*: a manager that hears both zones, and is about to
  /// become the leader. That is so if the leader is beside one copy, is out of touch with the other copy's node, and
  /// the site needs that node. It waits for at most `switchoverWithin`.
  mutating func awaitsMediator(toReach node: String) -> Bool {
    guard !input.isInTouch(with: node, settings), input.mediator(to: node, settings) != nil,
      let near = database.members.first(where: { $0 != node }),
      input.state.nodes[near]?.zone == input.state.nodes[input.leader]?.zone
    else { return false }
    let sites = siteChoice(between: near, and: node).map { [$0] } ?? []
    return input.needs(node, ratherThan: near, for: sites, settings)
      && !hasHeld(.awaitsMediator(database: name), for: settings.switchoverWithin)
  }

  /// The choice that a cut between two nodes' zones would lead to for this database's site.
  private func siteChoice(between one: String, and other: String) -> SiteChoice? {
    input.siteChoices(between: one, and: other, settings).first { $0.stacks.contains(database.stack) }
  }
}
