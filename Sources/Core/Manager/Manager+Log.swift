import Cluster
import Control
import Raft
import Reconciler
import WireFormat

// MARK: The log

extension Manager {
  /// How long a read that found no leader waits before it asks again.
  private static let readRetry = Duration.milliseconds(50)
  /// The controllers' delay after a refused decision. Either their state was stale or they have a bug, and
  /// then they must not flood the log.
  private static let refusedDecisionDelay = Duration.milliseconds(500)
  /// How long an edit of `docker stack deploy` waits for further ones: see `requestPass`.
  private static let deploymentPassDelay = Duration.milliseconds(200)

  /// Steps Raft and carries out what concerns this manager itself; returns why a proposal was refused, if one
  /// was.
  ///
  /// - Parameter isDecision: whether the input proposes the leader's own intents.
  @discardableResult
  mutating func stepRaft(
    _ input: Raft.Input, isDecision: Bool = false, at now: Instant, into effects: inout [Effect]
  ) -> Refusal? {
    var raftEffects: [Raft.Effect] = []
    raft.step(input, at: now, into: &raftEffects)
    return handle(raftEffects, isDecision: isDecision, at: now, into: &effects)
  }

  @discardableResult
  mutating func handle(
    _ raftEffects: [Raft.Effect], isDecision: Bool = false, at now: Instant, into effects: inout [Effect]
  ) -> Refusal? {
    var refusal: Refusal?
    var spare: [NodeID]?
    for effect in raftEffects {
      switch effect {
      case .write(let write):
        effects.append(.write(write))
      case .send(let message):
        contact.heldAppends.pass(message, spare: spare, at: now) { effects.append(.raft($0)) }
      case .apply(let entries):
        apply(entries, at: now, into: &effects)
        spare = spareManagers(after: entries, at: now)
      case .restore(let snapshot):
        restore(snapshot, at: now, into: &effects)
      case .appended(_, let first, let count, _):
        guard isDecision else { break }
        check(
          !isAwaitingDecision, "the leader decides only after its last decision is applied", into: &effects)
        leading?.decidedThrough = first + Index(count) - 1
      case .refused(let token, let reason):
        refusal = reason
        setBarrier(token, .idle(until: now + Self.readRetry))
      case .readReady(let token, let index):
        setBarrier(token, .ready(index))
      case .leadership(let leadership):
        follow(leadership, at: now, into: &effects)
      case .halted(let reason):
        halt(reason, into: &effects)
      }
    }
    if needsSnapshot { snapshot(at: now, into: &effects) }
    return refusal
  }

  /// The managers that lack the entry, if this leader has just committed purges in a stream; otherwise nil.
  private mutating func spareManagers(after entries: [Entry], at now: Instant) -> [NodeID]? {
    let index = state.appliedIndex
    guard raft.isLeader, entries.count == 1, state.purges.last == index,
      contact.heldAppends.notePurges(at: now, streamAfter: configuration.streamAfter)
    else {
      return nil
    }
    return raft.members.compactMap { $0.matched < index ? $0.id : nil }
  }

  private mutating func apply(_ entries: [Entry], at now: Instant, into effects: inout [Effect]) {
    snapshots.lastApplied = now
    for entry in entries where haltReason == nil {
      switch entry.payload {
      case .empty, .membership:
        state.skip(entry.index)
      case .command(let command):
        snapshots.bytesSinceSnapshot += command.count
        apply(command, at: entry.index, at: now, into: &effects)
      }
    }
    leading?.didApply(through: state.appliedIndex)
  }

  private mutating func apply(
    _ command: [UInt8], at index: Index, at now: Instant, into effects: inout [Effect]
  ) {
    let proposal: Proposal
    do {
      proposal = try Proposal(decoding: command)
    } catch {
      // Skipping it would make this manager's state diverge.
      halt("entry \(index) cannot be applied: \(error)", into: &effects)
      return
    }
    let level = proposal.intent.understoodFrom
    if let diagnostic = diagnostic(aboutLevel: level) {
      halt("entry \(index) cannot be applied: \(diagnostic)", into: &effects)
      return
    }
    let formerLevel = state.featureLevel
    let applied = applyToState(proposal, at: index, into: &effects)
    if state.featureLevel > formerLevel {
      snapshots.isOwedForRaise = true
      if formerLevel < .minimum, state.isOperable { beginOperating(at: now) }
    }
    if proposal.intent.changesManagers {
      adoptRoster(into: &effects)
    }
    if case .forget(let node) = proposal.intent, state.nodes[node] == nil { forgetSilent(node, at: now) }
    if proposal.intent.isPurge {
      reconciler.caches.cachesNeedPass = true
      if !state.access.workers.isEmpty { leading?.workers.hurry() }
    } else {
      leading?.workers.source.stateChanged()
      requestPass(after: proposal.intent, at: now)
    }
    guard let request = proposal.request else {
      if applied.outcome.isRefused, index <= leading?.decidedThrough ?? 0 {
        leaderBackoff.decideAfter = now + Self.refusedDecisionDelay
      }
      return
    }
    // The zone endpoint only learns that the purge was committed; an operator also gets the index and the
    // outcome.
    let isEndpointPurge = request == clients.requests.purgeEntry
    let answer = isEndpointPurge && !applied.outcome.isRefused ? Answer.purged : .applied(applied)
    for token in clients.requests.remove(request) { effects.append(.answer(token, answer)) }
  }

  /// Docker's client writes a stack service by service, and each pass reads all services. Such edits therefore share a
  /// pass. Any other change brings it forward.
  private mutating func requestPass(after intent: Intent, at now: Instant) {
    guard case .edit(let edit) = intent, edit.deployment != nil else {
      changes.needsPass = true
      return
    }
    changes.isViewNew = true
    postponedPass = min(postponedPass, now + Self.deploymentPassDelay)
  }

  /// The state has reached the minimum level. The others have had no report until now, and this node has been absent.
  private mutating func beginOperating(at now: Instant) {
    reporting.nextReport = now
    contact.returnedAt = now
    if !state.nodes.isEmpty { upgradeGrace = UpgradeGrace(operableAt: state.appliedIndex, at: now) }
  }

  private mutating func restore(_ snapshot: Snapshot, at now: Instant, into effects: inout [Effect]) {
    changes.needsPass = true
    guard !snapshot.state.isEmpty else { return }
    snapshots.didRestore(bytes: snapshot.state.count)
    // The state is still empty when the manager restores its own snapshot at the start.
    let awaitedUpgrade = !state.isOperable && state.appliedIndex > 0
    if !state.isOperable { reporting.nextReport = now }
    do {
      state = try State(decoding: snapshot.state)
    } catch {
      halt("the snapshot at \(snapshot.position.index) cannot be read: \(error)", into: &effects)
      return
    }
    if let diagnostic = diagnostic(aboutLevel: state.featureLevel) {
      halt("the snapshot at \(snapshot.position.index) cannot be used: \(diagnostic)", into: &effects)
    } else if state.cluster != configuration.cluster {
      halt("the snapshot is of cluster \(state.cluster), not \(configuration.cluster)", into: &effects)
    } else if state.appliedIndex != snapshot.position.index {
      halt(
        "the snapshot at \(snapshot.position.index) holds the state after \(state.appliedIndex)",
        into: &effects)
    } else {
      checkRestoredState(into: &effects)
      if awaitedUpgrade, state.isOperable { beginOperating(at: now) }
    }
    adoptRoster(into: &effects)
  }

  // MARK: Snapshots

  @inline(never)  // See `anchor`.
  private var needsSnapshot: Bool {
    haltReason == nil
      && (state.appliedIndex >= raft.snapshotPosition.index + Index(configuration.snapshotEntries)
        || snapshots.isOwedForRaise || snapshots.isDueByBytes(configuration))
  }

  mutating func snapshot(at now: Instant, into effects: inout [Effect]) {
    let encoded = state.encoded()
    snapshots.didSnapshot(bytes: encoded.count, configuration, at: now)
    stepRaft(.snapshot(index: state.appliedIndex, state: encoded), at: now, into: &effects)
  }

  // MARK: Leadership

  private mutating func follow(_ leadership: Leadership, at now: Instant, into effects: inout [Effect]) {
    changes.needsPass = true
    if !leadership.isLeader {
      leading = nil
    } else if leading == nil {
      // Memory from an earlier term may be stale.
      leading = Leading(since: now, settings: configuration.control)
    }
    if leadership.leader != nil {
      clients.requests.sendAgain(at: now)
      // Another leader may not have heard this node until now, and have taken it for lost.
      contact.returnedAt = now
    }
    let who = leadership.leader.flatMap { manager($0)?.name }
    let resource = who.map(ResourceID.manager) ?? .cluster
    effects.append(.event(.leadershipChanged, resource, "term \(leadership.term): \(who ?? "nobody") leads"))
  }
}

extension Manager.Effect {
  /// Sends a message of Raft's.
  static func raft(_ message: consuming Message) -> Self {
    let peer = message.to
    return .send(to: peer, PeerMessage.frame(message))
  }
}

extension Intent {
  fileprivate var changesManagers: Bool {
    switch self {
    case .managers, .managerStep, .recovery, .access: true
    default: false
    }
  }
}
