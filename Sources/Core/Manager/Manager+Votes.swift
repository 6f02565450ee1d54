import Cluster
import Raft
import Reconciler

// MARK: Which managers vote

/// Two voters need each other, so the loss of either would stop the site. With fewer than three managers only one
/// votes: the one that the site needs anyway. The other is a *spare*, a learner that has finished joining.
extension Manager {
  /// A learner gets a vote once it lags by at most this many entries, so that commits do not wait for it.
  private static let closeEnough: Index = 200

  func isSpare(_ id: NodeID) -> Bool {
    raft.membership.learners.contains(id) && state.managers.change?.change.adding?.node != id
  }

  /// Whether no other manager can lead, or is about to be able to.
  @inline(never)  // See `anchor`.
  var votesAlone: Bool {
    let membership = raft.membership
    return membership.voters.count == 1 && membership.voters[0] == configuration.id && !membership.isJoint
      && !membership.learners.isEmpty && leading?.votersChangeFrom == nil
  }

  func hasCaughtUp(_ id: NodeID) -> Bool {
    guard let progress = raft.members.first(where: { $0.id == id }) else { return false }
    return progress.phase == .replicating && progress.matched + Self.closeEnough >= raft.lastPosition.index
  }

  /// The same members with the votes that they should have next. There are no voters if none is fit.
  ///
  /// - Parameter new: a joining manager that is ready.
  func assigningVotes(in members: Membership, admitting new: NodeID? = nil, at now: Instant) -> Membership {
    guard members.voters.count == 2 || !members.learners.isEmpty else { return members }
    var voters = members.voters + members.learners.filter { $0 == new || isSpare($0) && isFit($0, at: now) }
    // Three voters become two first: a removal needs a majority of all that stay.
    if voters.count == 2, raft.membership.voters.count < 3 {
      voters = [soleVoter(voters[0], or: voters[1], at: now)]
    }
    return Membership(voters: voters, learners: members.members.filter { !voters.contains($0) })
  }

  private func isFit(_ id: NodeID, at now: Instant) -> Bool {
    guard id != configuration.id else { return true }
    let timeout = configuration.raft.electionTimeout.lowerBound
    return hasCaughtUp(id) && isHeard(id, at: now)
      && raft.members.contains { $0.id == id && now - $0.lastHeard < timeout }
  }

  private func soleVoter(_ one: NodeID, or other: NodeID, at now: Instant) -> NodeID {
    let (holder, rival) = other == configuration.id ? (other, one) : (one, other)
    // A new leader would prolong the time without a primary.
    let isChanging = state.databases.values.contains { $0.isMoving && $0.primary == nil }
    guard !isChanging, isFit(rival, at: now), let own = claim(of: holder), let theirs = claim(of: rival)
    else { return holder }
    return own.lexicographicallyPrecedes(theirs) ? rival : holder
  }

  /// The reasons to give a manager the only vote, the strongest first; nil until its node is registered.
  private func claim(of id: NodeID) -> [Int]? {
    guard let name = manager(id)?.name, let node = state.nodes[name] else { return nil }
    return [
      node.description.isWitness ? 0 : 1, node.availability == .active ? 1 : 0,
      state.databases.values.count { $0.primary == name },
      state.services.keys.count { state.pins.pinnedNode(of: $0) == name },
      state.ingresses.values.count { $0.holder == name },
    ]
  }

  /// Prepares a change from or to a sole voter. Returns the reason why it has to wait, if there is one.
  mutating func prepare(voters: [NodeID], at now: Instant, into effects: inout [Effect]) -> String? {
    let present = raft.membership.voters
    guard voters != present, present.count == 1 || voters.count == 1,
      voters != [configuration.id]
    else { return nil }
    let mark = leading?.votersChangeFrom ?? raft.lastPosition.index
    if leading?.votersChangeFrom == nil {
      leading?.votersChangeFrom = mark
      reconcile(at: now, into: &effects)
    }
    if !state.nodes.hasOneManager, reconciler.mayHoldIngressAlone(state) {
      return "the ingress guard of \(configuration.node.name) does not know the other managers yet"
    }
    // Nobody could take the only vote back from a manager whose disk hangs, or which may not campaign.
    guard voters.count == 1, let heir = raft.members.first(where: { $0.id == voters[0] }),
      heir.matched < mark || raft.admission?[heir.id] == nil
    else { return nil }
    return "\(manager(heir.id)?.name ?? "\(heir.id)") is catching up"
  }
}
