public import Cluster
import Control
public import Raft
import Reconciler
import WireFormat

/// A node that runs tasks and has no log. It keeps its part of the state in memory, as the leader sends it, and runs the
/// same reconciler as a manager. After a start it leaves its containers alone until a leader has spoken.
public struct Worker: Sendable {
  public typealias Effect = Manager.Effect

  public let configuration: Manager.Configuration
  public private(set) var state: State
  private let process: UInt64
  private var reconciler: Reconciler
  private var inbox: WorkerInbox
  private var requests = WorkerRequests()
  private var reporting: Reporting
  /// The other nodes' summaries.
  private var others = SortedMap<String, Report>()
  private var roster = ManagerRoster()
  private var leadership = Leadership(term: 0, leader: nil, isLeader: false)
  /// When the last update arrived; nil before the first.
  private var confirmedAt: Instant?
  private var returnedAt: Instant
  private var lapse = LeaseLapse()
  private var lastStep: Instant
  private var isBehindOnPurges = false
  private var isRemoved = false
  private var haltReason: String?
  private var needsPass = true
  private var wallClockMilliseconds: Int64 = 0
  private let anchor = Anchor()

  /// - Parameter nonce: a number that no other process of the cluster has or had.
  public init(configuration: Manager.Configuration, nonce: UInt64, at now: Instant) {
    var configuration = configuration
    configuration.node.isManager = false
    self.configuration = configuration
    process = nonce
    state = State(cluster: configuration.cluster)
    reconciler = Reconciler(node: configuration.node.name, cluster: configuration.cluster)
    inbox = WorkerInbox(cluster: configuration.cluster)
    reporting = Reporting(at: now)
    returnedAt = now
    lastStep = now
  }

  public mutating func start(at now: Instant, into effects: inout [Effect]) {
    finish(at: now, into: &effects)
  }

  /// - Parameter isLast: see `Manager.step`.
  public mutating func step(
    _ input: Manager.Input, isLast: Bool = true, at now: Instant, into effects: inout [Effect]
  ) {
    if case .wallClock(let milliseconds) = input {
      wallClockMilliseconds = milliseconds
      return
    }
    if (now - lastStep) * 2 > configuration.control.nodeLostAfter {
      reconciler.passOver(now - max(lastStep, min(nextDeadline, now)))
      returnedAt = now
    }
    lastStep = max(lastStep, now)
    switch input {
    case .received(let peer, _, let frames):
      guard !peer.isWorker, !roster.removed.contains(peer), !roster.excluded.contains(peer) else { break }
      for frame in frames where !isRemoved && haltReason == nil {
        receive(frame, from: peer, at: now, into: &effects)
      }
    case .dismissed(let peer):
      if !peer.isWorker, !isRemoved { leave(into: &effects) }
    case .submit(let submissions):
      for submission in submissions {
        effects.append(.answer(submission.token, .stopped(reason: "it is a worker; ask a manager")))
      }
    case .purge(let requested):
      for request in requested { ask(request.token, purging: request, at: now, into: &effects) }
    case .barrier(let token):
      ask(token, purging: nil, at: now, into: &effects)
    case .finished(let action, let result):
      let ending = reconciler.finish(action, result, at: now)
      if !ending.concernsCachesAlone { needsPass = true }
      if let event = ending.event { effects.append(.event(event)) }
    case .observed(let observation):
      if reconciler.observe(observation, at: now) { needsPass = true }
    // A report in flight is lost.
    case .disconnected: reporting.nextReport = now
    case .timer, .wallClock, .stored, .writeFailed:
      break
    }
    if isLast, haltReason == nil { finish(at: now, into: &effects) }
  }

  public var nextDeadline: Instant {
    guard haltReason == nil else { return .never }
    return min(
      reporting.nextReport, requests.nextDeadline, reconciler.nextPass, reconciler.caches.nextCachePass)
  }

  // MARK: From the leader

  private mutating func receive(
    _ frame: [UInt8], from peer: NodeID, at now: Instant, into effects: inout [Effect]
  ) {
    do {
      switch try WorkerMessage(decoding: frame) {
      case .chunk(let position, process, let term, let totalBytes, let bytes):
        let (reply, complete) = inbox.take(bytes, at: position, of: totalBytes)
        effects.append(.send(to: peer, reply.encoded()))
        guard let complete else { return }
        let sender = Leadership(term: term, leader: peer, isLeader: false)
        adopt(complete, from: sender, at: now, into: &effects)
      case .answer(let request, let outcome, let index) where request.high == process:
        requests.take(outcome, at: index, for: request.low, into: &effects)
      case .managers(let latest) where isAway(at: now) && latest.removed.count >= roster.removed.count:
        adopt(latest, into: &effects)
      default:
        break
      }
    } catch {
      effects.append(.event(.frameIgnored, .cluster, "a frame from manager \(peer) was ignored: \(error)"))
    }
  }

  private mutating func adopt(
    _ bytes: [UInt8], from sender: Leadership, at now: Instant, into effects: inout [Effect]
  ) {
    let update: WorkerUpdate
    do {
      update = try WorkerUpdate(decoding: bytes)
    } catch {
      return halt("the cluster's state cannot be read (\(error)): upgrade this worker", into: &effects)
    }
    inbox.apply(update, of: configuration.node.name)
    let latest = inbox.state
    guard latest.featureLevel <= configuration.featureLevel else {
      return halt(
        "the cluster is at feature level \(latest.featureLevel.rawValue): upgrade this worker", into: &effects
      )
    }
    // A recovery reuses indices, so the reconciler's memory of them is wrong.
    if confirmedAt != nil, latest.recoveries > state.recoveries {
      return halt("the cluster was recovered from a lost majority: restart this worker", into: &effects)
    }
    guard (latest.recoveries, latest.appliedIndex) >= (state.recoveries, state.appliedIndex) else {
      return
    }
    if isAway(at: now) || sender != leadership {
      returnedAt = now
      needsPass = true
      requests.sendAgain(at: now)
      let name = managers.first { $0.id == sender.leader }?.name ?? "a new manager"
      effects.append(.event(.workerContact, .cluster, "this worker has the cluster's state from \(name)"))
    }
    if latest.purges.last != state.purges.last { reconciler.caches.cachesNeedPass = true }
    if update.delta.changesState { needsPass = true }
    if update.reports.contains(where: { $0.holds != others[$0.description.name]?.holds ?? HoldReport() }) {
      needsPass = true
    }
    state = latest
    others = inbox.reports
    leadership = sender
    confirmedAt = now
    isBehindOnPurges = update.delta.isBehind
    lapse.confirm(at: now)
    if state.isOperable, !state.ingresses.isEmpty {
      effects.append(.renewIngressLease(state.settings.tolerance))
    }
    adopt(state.managers, into: &effects)
  }

  private mutating func adopt(_ latest: ManagerRoster, into effects: inout [Effect]) {
    guard latest != roster else { return }
    roster = latest
    effects.append(.managers(joined: latest.joined.values.map(\.member), removed: latest.removed))
  }

  /// A removed worker stops its containers: they have been replaced, and hold secrets.
  private mutating func leave(into effects: inout [Effect]) {
    isRemoved = true
    needsPass = true
    state = State(cluster: state.cluster, emptying: configuration.node)
    others = SortedMap()
    let reason = "this worker was removed from the cluster and stops its tasks; stop tercetd, or join again"
    effects.append(.event(.managerQuarantined, .cluster, reason))
  }

  private mutating func halt(_ reason: String, into effects: inout [Effect]) {
    haltReason = reason
    effects.append(.halted(reason: reason))
  }

  // MARK: Each step

  private var managers: [Manager.Peer] {
    let founders = configuration.managers.filter {
      !roster.removed.contains($0.id) && !roster.joined.has($0.id)
    }
    return (founders + roster.joined.values.map { Manager.Peer($0.member) }).sorted { $0.id < $1.id }
  }

  private func silence(at now: Instant) -> Duration { now - (confirmedAt ?? .origin) }

  private func isAway(at now: Instant) -> Bool {
    confirmedAt == nil || silence(at: now) * 2 >= configuration.control.nodeLostAfter
  }

  private mutating func ask(
    _ token: UInt64, purging purge: Manager.PurgeRequest?, at now: Instant, into effects: inout [Effect]
  ) {
    let request = RequestID(high: process, low: token)
    let message = purge.map {
      WorkerMessage.purge(request, $0.purges, purger: Manager.PurgeRequest.purger(ofOrigin: $0.origin))
    }
    let frame = (message ?? .barrier(request)).encoded()
    let limit = configuration.raft.maximumCommandBytes
    if let reason = haltReason ?? (isRemoved ? "it was removed from the cluster" : nil) {
      effects.append(.answer(token, .stopped(reason: reason)))
    } else if frame.count > limit {
      let outcome = Outcome.refused(reason: "it takes \(frame.count) bytes; an intent has at most \(limit)")
      effects.append(.answer(token, .applied(Applied(index: state.appliedIndex, outcome: outcome))))
    } else if !requests.add(
      token, frame, isPurge: purge != nil, at: now, timeout: configuration.requestTimeout)
    {
      effects.append(.answer(token, .overloaded))
    }
  }

  private mutating func finish(at now: Instant, into effects: inout [Effect]) {
    let control = configuration.control
    let wasAway = isAway(at: now)
    requests.serve(leader: leadership.leader, appliedIndex: state.appliedIndex, at: now, into: &effects)
    if state.isOperable, !wasAway, !isBehindOnPurges, now - returnedAt >= control.nodeLostAfter {
      reconciler.caches.reckonCaches(with: state.purges, at: now)
    }
    // The state is not operable before the first update, nor while an older manager leads.
    if state.isOperable {
      var actions: [(UInt64, Action)] = []
      if needsPass || now >= reconciler.nextPass {
        // The same times as a manager's: see `Manager.reconcile`.
        let isUnsure = !isRemoved && (wasAway || (now - returnedAt) * 4 < nodeLostAfter * 5)
        let fresh = silence(at: now) < control.nodeHeardWithin ? otherReports : []
        actions = reconciler.reconcile(
          state, others: fresh, wasAway: isUnsure, isCatchingUp: isUnsure,
          mayBeStale: lapse.isRecent(at: now), at: now)
        if reconciler.takeHoldNews() != nil { needsPass = true }
        for event in reconciler.takeEvents() { effects.append(.event(event)) }
      } else if reconciler.caches.cachesNeedPass || now >= reconciler.caches.nextCachePass {
        actions = reconciler.reconcileCaches(state, at: now)
      }
      for (id, action) in actions { effects.append(.perform(id, action)) }
    }
    if needsPass || now >= reporting.nextReport { report(at: now, into: &effects) }
    guard needsPass else { return }
    if state.isOperable, let settings = reconciler.changedDriverSettings(state) {
      effects.append(.configureDrivers(settings))
    }
    effects.append(.changed)
    needsPass = false
  }

  private var nodeLostAfter: Duration {
    configuration.control.tolerating(state.settings.toleranceInForce).nodeLostAfter
  }

  private var otherReports: [Report] {
    others.values.filter { $0.description.name != configuration.node.name }
  }

  private mutating func report(at now: Instant, into effects: inout [Effect]) {
    var report = Report(
      description: configuration.node, process: process, sequence: reporting.reportSequence + 1,
      appliedIndex: state.appliedIndex)
    reconciler.fill(&report, state)
    // Without the state, a succeeded job would be reported as a failed orphan.
    if confirmedAt == nil { report.tasks.removeAll(where: \.phase.hasEnded) }
    guard reporting.sentReport?.saysTheSame(as: report) != true || now >= reporting.nextReport else { return }
    reporting.reportSequence = report.sequence
    reporting.sentReport = report
    reporting.nextReport = now + configuration.reportInterval
    let frame = WorkerMessage.report(report).encoded()
    for manager in managers where !isRemoved { effects.append(.send(to: manager.id, frame)) }
  }

  /// A worker's state is its own part only, and its reports of other nodes hold only their tasks.
  public func view(at now: Instant) -> ClusterView {
    let silence = silence(at: now)
    let hasLeader = confirmedAt != nil && !isRemoved && silence < configuration.control.nodeLostAfter
    let statuses = managers.map {
      ClusterView.ManagerStatus(
        id: $0.id, name: $0.name, zone: $0.zone, isReachable: hasLeader && others.has($0.name),
        appliedIndex: nil)
    }
    let reports =
      otherReports.map { ClusterView.ReceivedReport(report: $0, age: silence) }
      + (reporting.sentReport.map { [ClusterView.ReceivedReport(report: $0, age: .zero)] } ?? [])
    let hasCaughtUp = confirmedAt != nil && !isRemoved && haltReason == nil
    var view = ClusterView(
      node: configuration.node.name,
      leadership: hasLeader ? leadership : Leadership(term: leadership.term, leader: nil, isLeader: false),
      commitIndex: state.appliedIndex, managers: statuses, state: state,
      reports: reports.sorted { $0.report.description.name < $1.report.description.name },
      maximumReportAge: max(nodeLostAfter, configuration.reportInterval * 2),
      isCurrent: hasCaughtUp && state.isOperable, unconfirmedFor: silence,
      wallClockMilliseconds: wallClockMilliseconds)
    view.awaitsUpgrade = hasCaughtUp && !state.isOperable
    view.cacheAges = reconciler.caches.ages(at: now)
    view.isBalancing = reconciler.isBalancing
    view.isWorker = true
    return view
  }
}
