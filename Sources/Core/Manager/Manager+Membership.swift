import Cluster
import Control
import Raft
import WireFormat

// MARK: Membership

extension Manager {
  /// The range that `tercetd.yaml` allows.
  private static let identities: ClosedRange<UInt64> = 1...1_000_000

  func manager(_ id: NodeID) -> Peer? { managers.roster.first { $0.id == id } }

  var others: LazyFilterSequence<[Peer]> {
    let own = configuration.id
    return managers.roster.lazy.filter { $0.id != own }
  }

  /// Rebuilds the roster from the configuration, the log's joins and removals, and introductions.
  mutating func adoptRoster(into effects: inout [Effect]) {
    let joined = state.managers.joined
    let removed = state.managers.removed
    let introduced = managers.acquaintances.introduced
    managers.acquaintances.introduced.removeAll { id, _ in joined[id] != nil || removed.contains(id) }
    let founders = configuration.managers.filter { !removed.contains($0.id) && joined[$0.id] == nil }
    let members = joined.values.map(\.member) + managers.acquaintances.introduced.values.map(\.member)
    let latest = (founders + members.map(Peer.init)).sorted { $0.id < $1.id }
    // An introduced manager's address may differ from the one in the log.
    guard
      latest != managers.roster || introduced != managers.acquaintances.introduced
        || removed != managers.refused || state.access.workers != managers.workers
    else { return }
    // A removed node counts as lost at once.
    for peer in others where removed.contains(peer.id) && !latest.contains(where: { $0.name == peer.name }) {
      reporting.reports[peer.name] = nil
      contact.heard[peer.name] = nil
    }
    for (id, worker) in managers.workers where !state.access.workers.has(id) {
      reporting.reports[worker.name] = nil
      contact.heard[worker.name] = nil
    }
    managers.workers = state.access.workers
    managers.roster = latest
    reportFrames = ReportFrames()
    managers.refused = removed
    effects.append(
      .managers(joined: members + managers.workers.values, removed: removed + state.access.removedWorkers))
  }

  /// A manager that joins takes part once the log has its disk.
  mutating func beAdmittedIfJoined(at now: Instant, into effects: inout [Effect]) {
    guard !raft.isAdmitted, state.managers.joined[configuration.id]?.disk == disk else { return }
    stepRaft(.admit(Admission()), at: now, into: &effects)
    effects.append(
      .event(
        .managerAdmitted, .manager(configuration.node.name),
        "the cluster knows this manager's disk: it has joined"))
  }

  /// Why a change is refused now; nil if it may be proposed. The state accepts one at a time and validates it
  /// again.
  func refusal(of change: ManagerChange, at now: Instant) -> String? {
    let membership = raft.membership
    if let new = change.adding, configuration.manager(new.node) != nil || membership.isMember(new.node) {
      return "the identity \(new.id) is in use; a manager that joins has one of its own"
    }
    if let new = change.adding, !Self.identities.contains(new.id) {
      return "\(new.id) is not a valid manager identity; the range is \(Self.identities.lowerBound) to "
        + "\(Self.identities.upperBound)"
    }
    guard let old = change.removing else { return nil }
    let isKnown = membership.isMember(old) || manager(old) != nil || isExcluded(old)
    guard isKnown else { return "\(old) is not a manager" }
    guard change.adding == nil, membership.isMember(old) else { return nil }
    if state.managers.change?.change.adding?.node == old {
      guard membership.voters.contains(old) else { return nil }
      return "\(old) votes already and cannot be taken back; it can be removed once its change is complete"
    }
    var rest = membership.voters.filter { $0 != old }
    if rest.isEmpty { rest = membership.learners.filter(isSpare) }
    guard !rest.isEmpty else { return "the last manager cannot be removed" }
    let silent = rest.filter { !isHeard($0, at: now) }
    guard (rest.count - silent.count) * 2 > rest.count else {
      return "of the \(rest.count) managers left a majority must be reachable, and "
        + silent.map { manager($0)?.name ?? "\($0)" }.joined(separator: " and ") + " is not"
    }
    guard let name = manager(old)?.name else { return nil }
    return state.databases.conflict(ofRemoving: name, among: state.nodes)
  }

  func isHeard(_ id: NodeID, at now: Instant) -> Bool {
    guard id != configuration.id else { return true }
    guard let name = manager(id)?.name, wasHeard(name, at: now) else { return false }
    return managers.acquaintances.unrecognized[id] == nil && raft.revert(of: id) == nil
  }

  /// Whether any frame of the node has arrived recently.
  func wasHeard(_ name: String, at now: Instant) -> Bool {
    contact.heard[name].map { now - $0 < configuration.control.nodeLostAfter } ?? false
  }
}

// MARK: The leader brings Raft's membership to the desired one

extension Manager {
  /// One step at a time, each of them committed: a later leader goes on where this one was.
  mutating func steerMembership(at now: Instant, into effects: inout [Effect]) {
    guard raft.isCurrent, raft.isMembershipSettled, !raft.isTransferring, !isAwaitingDecision else { return }
    // This runs after every step of the leader, and rarely has work to do.
    guard
      state.managers.change?.index != nil || changes.needsPass
        || now >= leading?.nextMembershipCheck ?? .never
    else { return }
    let nextCheck = now + configuration.raft.heartbeatInterval
    leading?.nextMembershipCheck = nextCheck
    managers.membershipProblem = nil
    let gone = state.managers.removed
    let membership = raft.membership
    let desired = Membership(
      voters: membership.voters.filter { !gone.contains($0) },
      learners: membership.learners.filter { !gone.contains($0) })
    if desired != membership {
      change(to: desired, at: now, into: &effects)
    } else if let begun = state.managers.change {
      advance(begun, from: membership, at: now, into: &effects)
    } else if let node = nodeWithoutManager {
      decide(.managerStep(.release(node: node)), at: now, into: &effects)
    } else {
      change(to: assigningVotes(in: membership, at: now), at: now, into: &effects)
    }
  }

  /// The node of a removed manager that the state has not marked yet.
  private var nodeWithoutManager: String? {
    guard !state.managers.removed.isEmpty,
      raft.membership.members.allSatisfy({ manager($0) != nil })
    else { return nil }
    let names = managers.roster.map(\.name)
    return state.nodes.values.first {
      $0.description.isManager && $0.isRemovedManager == nil && !names.contains($0.name)
    }?.name
  }

  private mutating func advance(
    _ begun: ManagerRoster.Begun, from membership: Membership, at now: Instant, into effects: inout [Effect]
  ) {
    if isOver(begun, membership, at: now) {
      leading?.membershipWaitsSince = .never
      decide(.managerStep(.abandoned(begun.index)), at: now, into: &effects)
      return
    }
    if let new = begun.change.adding, !hasTakenItsPlace(new, in: begun.change) {
      guard membership.isMember(new.node) else {
        let learning = Membership(voters: membership.voters, learners: membership.learners + [new.node])
        change(to: learning, at: now, into: &effects)
        return
      }
      guard isReady(new, at: now, into: &effects) else {
        change(to: assigningVotes(in: membership, at: now), at: now, into: &effects)
        return
      }
    }
    let rest = Membership(
      voters: membership.voters.filter { $0 != begun.change.removing },
      learners: membership.learners.filter { $0 != begun.change.removing })
    let desired = assigningVotes(in: rest, admitting: begun.change.adding?.node, at: now)
    if desired != membership {
      change(to: desired, at: now, into: &effects)
    } else {
      decide(.managerStep(.completed(begun.index)), at: now, into: &effects)
    }
  }

  /// Whether a joining manager votes, or the one that it replaces has left Raft's membership.
  private func hasTakenItsPlace(_ new: ManagerMember, in change: ManagerChange) -> Bool {
    let membership = raft.membership
    let hasReplaced = change.removing.map { !membership.isMember($0) && !isExcluded($0) } ?? false
    return membership.voters.contains(new.node)
      || hasReplaced && membership.isMember(new.node) && state.managers.joined[new.node]?.disk != nil
  }

  /// Whether a change is abandoned with the voters unchanged: it was cancelled, or it removes a manager and
  /// the remaining ones have lost their majority. Once Raft's voters have changed it can only be completed.
  private func isOver(_ begun: ManagerRoster.Begun, _ membership: Membership, at now: Instant) -> Bool {
    if let new = begun.change.adding {
      return begun.isTakenBack && !hasTakenItsPlace(new, in: begun.change)
    }
    // A leader that has only just begun to lead or to listen cannot tell yet who is silent.
    guard let old = begun.change.removing, membership.voters.contains(old),
      let since = leading?.since, let waitsSince = leading?.membershipWaitsSince,
      now - max(since, contact.runningSince) >= configuration.control.nodeLostAfter
    else { return false }
    let hasWaited = waitsSince != .never && now - waitsSince >= configuration.control.nodeLostAfter
    return hasWaited || refusal(of: begun.change, at: now) != nil
  }

  /// Whether a learner may become a voter: its disk is recorded in the log, and it has caught up.
  private mutating func isReady(_ new: ManagerMember, at now: Instant, into effects: inout [Effect]) -> Bool {
    guard state.managers.joined[new.node]?.disk != nil else {
      if let disk = managers.acquaintances.disks[new.node] {
        decide(.managerStep(.disk(new.node, disk)), at: now, into: &effects)
      } else {
        managers.membershipProblem =
          "\(new.name) (\(new.id)) joins, and has not been heard yet: start it at \(new.address)"
      }
      return false
    }
    guard hasCaughtUp(new.node) else {
      managers.membershipProblem = "\(new.name) (\(new.id)) joins, and is catching up"
      return false
    }
    return true
  }

  /// A joint membership that the new voters cannot commit leaves the cluster without a leader. So only
  /// members that have stored the request count as reachable: to a new leader, `lastHeard` is recent for all.
  private mutating func change(to desired: Membership, at now: Instant, into effects: inout [Effect]) {
    guard desired != raft.membership else {
      leading?.membershipWaitsSince = .never
      leading?.votersChangeFrom = nil
      return
    }
    let timeout = configuration.raft.electionTimeout.lowerBound
    let wish = state.managers.change?.index ?? 0
    let present = raft.members.filter {
      $0.matched >= wish && now - $0.lastHeard < timeout && raft.revert(of: $0.id) == nil
    }
    let reached = present.map(\.id) + [configuration.id]
    let missing = desired.voters.filter { !reached.contains($0) }
    guard (desired.voters.count - missing.count) * 2 > desired.voters.count else {
      let absent = desired.voters.isEmpty ? desired.learners : missing
      let names = absent.map { manager($0)?.name ?? "\($0)" }.joined(separator: " and ")
      if leading?.membershipWaitsSince == .never { leading?.membershipWaitsSince = now }
      managers.membershipProblem =
        "the managers are not changed: without \(names) those that stay have no majority"
      return
    }
    if let obstacle = prepare(voters: desired.voters, at: now, into: &effects) {
      let since = min(leading?.membershipWaitsSince ?? now, now)
      leading?.membershipWaitsSince = since
      if now - since >= timeout { managers.membershipProblem = "the voters are not changed: \(obstacle)" }
      return
    }
    leading?.votersChangeFrom = nil
    leading?.membershipWaitsSince = .never
    stepRaft(
      .changeMembers(token: 0, voters: desired.voters, learners: desired.learners), at: now, into: &effects)
  }

  mutating func decide(_ intent: Intent, at now: Instant, into effects: inout [Effect]) {
    let command = propose(intent, request: nil, origin: "controller/\(configuration.node.name)")
    stepRaft(.propose(token: 0, commands: [command.encoded()]), isDecision: true, at: now, into: &effects)
  }
}

extension Manager.Peer {
  init(_ member: ManagerMember) {
    self.init(id: member.node, name: member.name, zone: member.zone)
  }
}
