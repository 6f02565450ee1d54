public import Cluster
import Control
public import Raft
import Reconciler
import WireFormat

/// Manager: one manager of the cluster, whole and pure — Raft, the replicated state, the leader's controllers
/// and the node's reconciler behind one `step`. The program and the simulator run this very value.
///
/// It takes an `Input` and returns `Effect`s, which the caller carries out at once and in order. It reads no
/// clock: the caller passes the time, and calls again by `nextDeadline`.
public struct Manager: Sendable {
  public let configuration: Configuration
  /// This manager's disk.
  public let disk: Incarnation
  public package(set) var state: State
  package internal(set) var raft: Raft
  var snapshots: SnapshotSchedule
  var clients: Clients
  var managers: KnownManagers
  var contact: Contact
  package var reporting: Reporting
  var reportFrames = ReportFrames()
  /// The leader's state, or nil unless this manager leads.
  var leading: Leading?
  var leaderBackoff = LeaderBackoff()
  /// Every manager keeps the grace period, because any of them may lead before it is over.
  var upgradeGrace: UpgradeGrace?
  var reconciler: Reconciler
  var changes = Changes(needsPass: true)
  /// When the passes are due for edits that have had none yet.
  var postponedPass = Instant.never
  var wallClockMilliseconds: Int64 = 0
  var wallClockReadAt = Instant.origin
  /// Why the manager has stopped for good; nil while it works.
  public private(set) var haltReason: String?
  /// A mutating method still copies the manager when it inlines a non-mutating one that has branches. Those
  /// that run often are therefore `@inline(never)`.
  private let anchor = Anchor()

  /// - Parameters:
  ///   - restored: what the log store gave back.
  ///   - disk: the store's own identity, drawn when it was made.
  ///   - nonce: a number that no other process of the cluster has or had, such as 64 random bits.
  public init(
    configuration: Configuration, restored: Restored, disk: Incarnation, nonce: UInt64, at now: Instant
  ) {
    var configuration = configuration
    // Normalize through the encoding, or the description would always differ from the reported one.
    if let read = try? NodeDescription(decoding: configuration.node.encoded()) { configuration.node = read }
    self.configuration = configuration
    self.disk = disk
    state = State(cluster: configuration.cluster)
    raft = Raft(
      id: configuration.id, settings: configuration.raft, restored: restored, seed: nonce, at: now)
    snapshots = SnapshotSchedule(configuration, at: now)
    clients = Clients(nonce: nonce)
    managers = KnownManagers(roster: configuration.managers, revertCount: raft.revertCount)
    contact = Contact(at: now)
    reporting = Reporting(at: now)
    reconciler = Reconciler(node: configuration.node.name, cluster: configuration.cluster)
  }

  /// Hands over the restored state. Call this once, before the first step.
  public mutating func start(at now: Instant, into effects: inout [Effect]) {
    var raftEffects: [Raft.Effect] = []
    raft.start(into: &raftEffects)
    handle(raftEffects, at: now, into: &effects)
    quarantineIfWithdrawn(into: &effects)
    beAdmittedIfAllAgree(at: now, into: &effects)
    finish(at: now, into: &effects)
  }

  /// - Parameter isLast: false if another input waits, which the caller passes next. The passes and the report then
  ///   wait for the last one, so that a manager that has fallen behind needs less time for each input, not more.
  public mutating func step(
    _ input: Input, isLast: Bool = true, at now: Instant, into effects: inout [Effect]
  ) {
    guard haltReason == nil else {
      refuse(input, because: haltReason ?? "", into: &effects)
      return
    }
    if case .wallClock(let milliseconds) = input {
      wallClockMilliseconds = milliseconds
      wallClockReadAt = now
      return
    }
    if let reason = managers.acquaintances.refusal {
      // A quarantined manager refuses requests and only sends handshakes.
      refuse(input, because: reason, into: &effects)
      return sendHandshakes(at: now, into: &effects)
    }
    notePause(at: now)
    let firstEffect = effects.count
    switch input {
    case .timer: stepRaft(.timer, at: now, into: &effects)
    case .wallClock: break
    case .received(let peer, _, let frames) where peer.isWorker:
      receive(frames, fromWorker: peer, at: now, into: &effects)
    // A worker's link has no say in who is a manager.
    case .disconnected(let peer) where peer.isWorker, .dismissed(let peer) where peer.isWorker: break
    case .received(let peer, let disk, let frames):
      receive(frames, from: peer, disk: disk, at: now, into: &effects)
    case .disconnected(let peer):
      // Requests and reports in flight are lost. Those sent now wait for the next connection.
      if peer == raft.leader { clients.requests.sendAgain(at: now) }
      reporting.nextReport = now
      stepRaft(.unreachable(peer), at: now, into: &effects)
    // An excluded manager may in turn consider this one removed.
    case .dismissed(let peer): if !isExcluded(peer) { withdraw(because: peer, at: now, into: &effects) }
    case .submit(let submissions): submit(submissions, at: now, into: &effects)
    case .purge(let requested): purge(requested, at: now, into: &effects)
    case .barrier(let token): ask(token, at: now, into: &effects)
    case .stored(let id): stepRaft(.stored(id), at: now, into: &effects)
    case .writeFailed(let id, let reason): stepRaft(.writeFailed(id, reason: reason), at: now, into: &effects)
    case .finished(let action, let result):
      // A finished cache action concerns only the caches: heavy purge traffic must not trigger full passes.
      let ending = reconciler.finish(action, result, at: now)
      if !ending.concernsCachesAlone { changes.needsPass = true }
      if let event = ending.event { effects.append(.event(event)) }
    case .observed(let observation):
      if reconciler.observe(observation, at: now) { changes.needsPass = true }
    }
    if isLast { finish(at: now, into: &effects) }
    if !clients.relayed.isEmpty { relayAnswers(from: firstEffect, into: &effects) }
  }

  /// When `step(.timer)` is due at the latest.
  public var nextDeadline: Instant {
    if haltReason != nil { return .never }
    if managers.acquaintances.refusal != nil { return nextHandshake }
    var deadline = min(raft.nextDeadline, reporting.nextReport, contact.heldAppends.nextDeadline)
    if !clients.isIdle { deadline = min(deadline, clients.nextDeadline(hasLeader: intentReceiver != nil)) }
    deadline = min(deadline, postponedPass, reconciler.nextPass, reconciler.caches.nextCachePass)
    deadline = min(deadline, nextHandshake, nextIntroduction, nextWorkerPass)
    if raft.isLeader, raft.isCurrent, mayDecide, let nextPass = leading?.nextPass {
      deadline = min(deadline, max(nextPass, leaderBackoff.decideAfter))
    }
    return deadline
  }

  public var isLeader: Bool { raft.isLeader }

  /// The times after which a node is given up. Those of `configuration.control` ignore the tolerance, and serve to
  /// suspect a node.
  @inline(never)  // See `anchor`.
  var control: ControlSettings { configuration.control.tolerating(state.settings.toleranceInForce) }

  /// Whether the manager is neither halted nor quarantined.
  var takesPart: Bool { haltReason == nil && managers.acquaintances.refusal == nil }

  /// The settings follow from the state and the observations, so they change only together with `needsPass`.
  mutating func configureDrivers(into effects: inout [Effect]) {
    guard changes.needsPass, state.isOperable, let settings = reconciler.changedDriverSettings(state)
    else { return }
    effects.append(.configureDrivers(settings))
  }

  mutating func halt(_ reason: String, into effects: inout [Effect]) {
    guard haltReason == nil else { return }
    haltReason = reason
    clients.dismissAll(because: reason, into: &effects)
    effects.append(.halted(reason: reason))
  }

  func refuse(_ input: Input, because reason: String, into effects: inout [Effect]) {
    switch input {
    case .submit(let submissions):
      for submission in submissions { effects.append(.answer(submission.token, .stopped(reason: reason))) }
    case .purge(let requested):
      for request in requested { effects.append(.answer(request.token, .stopped(reason: reason))) }
    case .barrier(let token):
      effects.append(.answer(token, .stopped(reason: reason)))
    default:
      break
    }
  }

  /// A paused process hears nobody, which must not count as the others' silence.
  private mutating func notePause(at now: Instant) {
    let patience = min(configuration.control.nodeLostAfter, configuration.control.databaseFailoverAfter)
    let gap = now - contact.lastStep
    if gap * 2 > patience {
      contact.runningSince = now
      // If every short stall restarted a long tolerance, a busy leader would never fail over.
      if gap * 2 > min(control.nodeLostAfter, control.databaseFailoverAfter) { contact.listeningSince = now }
      // Until the next deadline it had no reason to wake up.
      let delay = now - max(contact.lastStep, min(nextDeadline, now))
      reconciler.passOver(delay)
      if delay > .milliseconds(100) { contact.awakeSince = now }
    }
    contact.lastStep = max(contact.lastStep, now)
  }

  /// Runs after the inputs that waited together: timeouts, the leader's decisions, the node's own actions, the report.
  ///
  /// Below `FeatureLevel.minimum` the manager only votes, replicates and applies.
  private mutating func finish(at now: Instant, into effects: inout [Effect]) {
    guard takesPart else { return }
    beAdmittedIfJoined(at: now, into: &effects)
    watchReverts(at: now, into: &effects)
    sendHandshakes(at: now, into: &effects)
    introduceItself(at: now, into: &effects)
    confirm(at: now)
    renewLeases(at: now, into: &effects)
    // Entries committed during a pause of this process arrive shortly after it resumes.
    if raft.isCurrent, state.isOperable, !isAway(at: now),
      now - contact.runningSince >= configuration.control.nodeLostAfter
    {
      reconciler.caches.reckonCaches(with: state.purges, at: now)
    }
    if snapshots.isRestDue(configuration, at: now) { snapshot(at: now, into: &effects) }
    if !clients.isIdle {
      endLongWaits(at: now, into: &effects)
      flushPurges(at: now, into: &effects)
      serveWaiting(at: now, into: &effects)
    }
    while !contact.heldAppends.isEmpty, let message = contact.heldAppends.takeDue(at: now) {
      effects.append(.raft(message))
    }
    // A report must not tell of an entry that has had no pass.
    if now >= postponedPass || postponedPass != .never && isReportDue(at: now) { changes.needsPass = true }
    if changes.needsPass { postponedPass = .never }
    if changes.needsPass || now >= reconciler.nextPass {
      reconcile(at: now, into: &effects)
    } else if reconciler.caches.cachesNeedPass || now >= reconciler.caches.nextCachePass, state.isOperable,
      contact.hasBeenCurrent
    {
      for (id, action) in reconciler.reconcileCaches(state, at: now) { effects.append(.perform(id, action)) }
    }
    // Report before the controllers run, so that they see their own node's changes. The leader's report also
    // includes its controllers' problems.
    if isReportDue(at: now) { report(at: now, into: &effects) }
    endUpgradeGrace(at: now)
    if raft.isLeader { lead(at: now, into: &effects) }
    if raft.isLeader, state.isOperable { feedWorkers(at: now, into: &effects) }
    configureDrivers(into: &effects)
    if changes.needsPass || changes.hasChanges || changes.isViewNew { effects.append(.changed) }
    changes = Changes()
    checkParts(into: &effects)
  }

  @inline(never)  // See `anchor`.
  private func isReportDue(at now: Instant) -> Bool {
    changes.needsPass || (changes.hasChanges && raft.isLeader) || now >= reporting.nextReport
  }

  /// Records when this node was last in contact with the cluster.
  private mutating func confirm(at now: Instant) {
    guard raft.isCurrent else { return }
    if raft.leader != nil {
      if isAway(at: now) || !contact.hasBeenCurrent { contact.returnedAt = now }
      if !contact.hasBeenCurrent || now - contact.confirmedAt >= control.nodeLostAfter {
        contact.leaderlessUntil = now
      }
      contact.confirmedAt = now
      contact.lapse.confirm(at: now)
    }
    // The entry that made the state current may have changed nothing, and earlier observations are still
    // unprocessed.
    if !contact.hasBeenCurrent { changes.needsPass = true }
    contact.hasBeenCurrent = true
  }

  /// The threshold is half the limit: the leader counts from this node's last message, and the node trusts
  /// the leader for a while after that.
  private func isAway(at now: Instant) -> Bool {
    (now - contact.confirmedAt) * 2 >= configuration.control.nodeLostAfter
  }

  mutating func reconcile(at now: Instant, into effects: inout [Effect]) {
    guard state.isOperable else { return }
    guard contact.hasBeenCurrent else { return }
    let others = freshReports(at: now)
    // Missed entries may arrive in several steps, and other nodes' reports may be as old as the absence. By
    // the end of this period the leader has marked any node that fell silent as lost.
    let hasJustReturned = (now - contact.returnedAt) * 4 < control.nodeLostAfter * 5
    let wasAway = isAway(at: now) || hasJustReturned
    let isCatchingUp = wasAway || !raft.isCurrent || awaitsReport(at: now)
    let actions = reconciler.reconcile(
      state, others: others, wasAway: wasAway, isCatchingUp: isCatchingUp,
      mayBeStale: contact.lapse.isRecent(at: now), votesAlone: votesAlone, at: now)
    for (id, action) in actions { effects.append(.perform(id, action)) }
    for event in reconciler.takeEvents() { effects.append(.event(event)) }
    if let events = reconciler.takeHoldNews() {
      changes.needsPass = true
      for event in events { effects.append(.event(event)) }
    }
  }
}
