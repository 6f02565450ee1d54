import Cluster
import Control
public import Raft
import Reconciler
import WireFormat

// MARK: The leader

extension Manager {
  /// Leadership that lasts this long counts as stable. It is longer than most of the controllers' timers.
  private static let provenAfter = Duration.seconds(60)
  private static let longestTransferWait = Duration.seconds(600)
  private static let mediatorRetry = Duration.seconds(1)

  /// Runs the controllers, once all their earlier decisions are applied.
  mutating func lead(at now: Instant, into effects: inout [Effect]) {
    contact.heard[configuration.node.name] = now
    if mayDecide {
      considerTransfer(at: now, into: &effects)
      steerMembership(at: now, into: &effects)
    }
    raiseFeatureLevel(at: now, into: &effects)
    // The steps above may have ended its leadership.
    guard raft.isCurrent, mayDecide, !isAwaitingDecision, now >= leaderBackoff.decideAfter,
      let since = leading?.since,
      changes.needsPass || changes.hasChanges || now >= leading?.controllers.nextPass ?? .never
    else { return }
    var controllerInput = ControllerInput(
      state: state, reports: reporting.reports, heard: contact.heard, listeningSince: contact.listeningSince,
      leadingSince: since, now: now)
    if wallClockMilliseconds > 0 {
      controllerInput.wallClockMilliseconds =
        wallClockMilliseconds + Int64((now - wallClockReadAt).milliseconds)
    }
    controllerInput.leaderlessUntil = contact.leaderlessUntil
    controllerInput.endedSince = reporting.endedSince(
      at: now, silenceLimit: control.nodeLostAfter)
    controllerInput.watchedAfter = leading?.firstIndex ?? state.appliedIndex
    leading?.firstIndex = controllerInput.watchedAfter
    controllerInput.leader = configuration.node.name
    controllerInput.checksAssertions = configuration.checksAssertions
    let intents = leading?.controllers.decide(controllerInput) ?? []
    if let failed = leading?.controllers.failedAssertion { effects.append(.assertionFailed(failed)) }
    guard !intents.isEmpty else { return }
    let origin = "controller/\(configuration.node.name)"
    let commands = intents.map { propose($0, request: nil, origin: origin).encoded() }
    stepRaft(.propose(token: 0, commands: commands), isDecision: true, at: now, into: &effects)
  }

  /// Whether a leader may do more than raise the feature level.
  var mayDecide: Bool { state.isOperable && upgradeGrace == nil }

  mutating func endUpgradeGrace(at now: Instant) {
    guard let grace = upgradeGrace, grace.isOver(state, reports: reporting.reports, at: now) else { return }
    upgradeGrace = nil
    changes.needsPass = true
  }

  /// Whether one of the leader's own intents is still on its way.
  var isAwaitingDecision: Bool { leading?.decidedThrough ?? 0 != 0 }

  /// Moves leadership to a witness, so that losing a data zone needs no election, away from a drained
  /// node, and to the mediator of a cut.
  private mutating func considerTransfer(at now: Instant, into effects: inout [Effect]) {
    guard let better = betterLeader(at: now) else {
      leading?.preferredSince = .never
      return
    }
    if leading?.preferredSince == .never { leading?.preferredSince = now }
    let wait = transferAfter
    // A site waits for its mediator, so only a repeated attempt is delayed.
    let urgent = wait > configuration.transferAfter || raft.isTransferring ? Self.mediatorRetry : .zero
    if let since = leading?.preferredSince,
      now - since >= (leading?.controllers.mediator == nil ? wait : urgent)
    {
      leading?.preferredSince = .never
      leaderBackoff.handOver = (now, wait)
      stepRaft(.transfer(to: better), at: now, into: &effects)
    }
  }

  /// The delay doubles when the preferred leader soon loses leadership again, as with a slow disk: every
  /// change of leader resets the controllers' timers.
  @inline(never)  // See `anchor`.
  private var transferAfter: Duration {
    let policy = RetryPolicy(first: configuration.transferAfter, limit: Self.longestTransferWait)
    guard let last = leaderBackoff.handOver, let since = leading?.since, since - last.at < Self.provenAfter
    else {
      return policy.first
    }
    return policy.delay(following: last.after)
  }

  private func betterLeader(at now: Instant) -> NodeID? {
    let own = rank(configuration.node.name)
    let mediator = leading?.controllers.mediator
    guard own > 0 || mediator != nil else { return nil }
    let last = raft.lastPosition.index
    let candidates = raft.members.filter { member in
      guard raft.membership.voters.contains(member.id), raft.revert(of: member.id) == nil,
        let peer = manager(member.id)
      else {
        return false
      }
      return member.matched + 1_000 >= last && now - member.lastHeard < configuration.control.nodeLostAfter
        && (mediator.map { $0 == peer.name } ?? (rank(peer.name) < own)) && !isAtCut(peer.name, at: now)
    }
    return candidates.min { left, right in
      let names = (manager(left.id)?.name ?? "", manager(right.id)?.name ?? "")
      return (rank(names.0), left.id) < (rank(names.1), right.id)
    }?.id
  }

  /// Whether a manager is out of touch with a whole zone that this one hears. As the leader it would lose that zone.
  private func isAtCut(_ name: String, at now: Instant) -> Bool {
    let unheard = reporting.reports[name]?.unheard ?? []
    let heard = freshReports(at: now).filter(\.description.isManager)
    let reached = heard.filter {
      !unheard.contains($0.description.name) && $0.unheard?.contains(name) != true
    }
    let zones = reached.map(\.description.zone) + [configuration.node.zone]
    return heard.contains { !zones.contains($0.description.zone) }
  }

  /// A lower rank is preferred as the leader.
  private func rank(_ node: String) -> Int {
    state.nodes[node].map { $0.availability == .drained ? 2 : $0.description.isWitness ? 0 : 1 } ?? 1
  }
}

// MARK: The view for operators

extension Manager {
  public func view(at now: Instant) -> ClusterView {
    let statuses = managers.roster.map { peer in
      let isSelf = peer.id == configuration.id
      let quarantine = diagnostic(about: peer, at: now)
      let revert = quarantine == nil ? revertDiagnostic(about: peer, at: now) : nil
      return ClusterView.ManagerStatus(
        id: peer.id, name: peer.name, zone: peer.zone,
        isReachable: isSelf || wasHeard(peer.name, at: now),
        appliedIndex: isSelf ? state.appliedIndex : reporting.reports[peer.name]?.appliedIndex,
        diagnostic: quarantine ?? revert, isReverted: revert != nil,
        isVoter: raft.membership.isVoter(peer.id), isSpare: isSpare(peer.id),
        address: state.managers.joined[peer.id]?.member.address)
    }
    let received = reporting.reports.map { name, report in
      ClusterView.ReceivedReport(report: report, age: reportAge(of: name, at: now))
    }
    let hasCaughtUp = contact.hasBeenCurrent && takesPart
    var view = ClusterView(
      node: configuration.node.name,
      leadership: Leadership(term: raft.term, leader: raft.leader, isLeader: raft.isLeader),
      commitIndex: raft.commitIndex, managers: statuses, state: state, reports: received,
      maximumReportAge: maximumReportAge,
      isCurrent: hasCaughtUp && state.isOperable, unconfirmedFor: now - contact.confirmedAt,
      wallClockMilliseconds: wallClockMilliseconds)
    view.awaitsUpgrade = hasCaughtUp && !state.isOperable
    view.cacheAges = reconciler.caches.ages(at: now)
    view.isBalancing = reconciler.isBalancing
    view.maximumCommandBytes = configuration.raft.maximumCommandBytes
    return view
  }

  package func reportAge(of node: String, at now: Instant) -> Duration {
    node == configuration.node.name ? .zero : now - (contact.heard[node] ?? .origin)
  }

  /// A node at rest reports now and then only.
  var maximumReportAge: Duration {
    max(control.nodeLostAfter, configuration.reportInterval * 2)
  }
}
