package import APIDocuments
import Cluster
import Manager
import Raft

/// One manager's path from its view to its alerts. The daemon and the simulator both run it.
///
/// The leader opens and resolves alerts. Followers only keep time, so that an election delays no alert. Without a
/// quorum, one manager reports only that.
package struct AlertWatch: Sendable {
  private static let followerIntervalMilliseconds: Int64 = 5_000
  /// A working manager applies an entry, and reports that, within this time.
  private static let appliedWithinMilliseconds: Int64 = 5_000

  package var ledger = AlertLedger()
  private var evaluatedAt: Int64 = 0
  /// The tasks that were seen ready. A report does not tell a port that has closed from one that is not open yet.
  private var served: Set<TaskID> = []
  /// The services that have not served since a task failed. A backup or a deploy may place tasks that do not show it.
  private var failed: Set<String> = []
  /// The services that served at the last evaluation; nil before the first.
  private var lastServing: Set<String>?
  /// An index that every working manager has applied, and the one that takes its place when it is old enough.
  private var settledIndex: Index = 0
  private var recentIndex: (index: Index, at: Int64)?

  package init() {}

  /// Evaluates the rules, and returns the alerts that it has opened.
  ///
  /// - Parameters:
  ///   - nodes: this node's measurements and its peers'.
  ///   - answering: the other managers that answer at present.
  ///   - mask: hides the secrets in a summary.
  package mutating func evaluate(
    _ reader: ViewReader, nodes: [NodeMonitoring], answering: [String], at now: Int64,
    mask: (String) -> String = { $0 }
  ) -> [Alert] {
    let node = reader.view.node
    let isLeader = reader.view.leadership.isLeader
    for peer in nodes where peer.node != node {
      ledger.merge(peer.alerts, at: now)
      if peer.hasQuorum, let age = peer.outageMilliseconds { ledger.hear(outageMilliseconds: age, at: now) }
    }
    // A manager can follow a leader without a current view, as it does below `FeatureLevel.minimum`.
    let hearsLeader =
      reader.view.leadership.leader != nil && reader.view.unconfirmedFor <= reader.view.maximumReportAge
    let speaksForMinority =
      !reader.isCurrent && !hearsLeader && !nodes.contains(where: \.hasQuorum)
      && answering.allSatisfy { $0 > node }
    let zone = nodes.first { $0.node == node }?.zone ?? ""
    let lostQuorum = ledger.update(
      quorum: speaksForMinority ? Self.lostQuorum(reader, zone: zone, answering: answering) : nil, at: now)
    guard reader.isCurrent else { return lostQuorum }
    served = Set(
      reader.state.tasks.keys.filter { served.contains($0) || reader.report(of: $0)?.phase == .serving })
    guard isLeader || abs(now - evaluatedAt) >= Self.followerIntervalMilliseconds else { return [] }
    evaluatedAt = now
    noteIndex(reader.state.appliedIndex, at: now)
    let status = reader.status(measuredBy: nodes, isForAlerts: true)
    let losses = reader.state.databases.compactMap { name, database in
      database.lossOfRedundancy.map { (name, $0) }
    }
    let down = status.services.filter { $0.serving == 0 }
    failed = Set(down.filter { failed.contains($0.name) || hasFailed($0, reader) }.map(\.name))
    lastServing = Set(status.services.filter { $0.serving > 0 }.map(\.name))
    let starting = down.filter { !failed.contains($0.name) && isStarting($0.name, status, reader) }
    var findings = AlertRules(
      status: status, losses: Dictionary(uniqueKeysWithValues: losses), starting: Set(starting.map(\.name)),
      open: ledger.openKeys, nodesAllowingDowntime: reader.state.nodesAllowingDowntime
    ).findings
    guard isLeader else {
      ledger.note(findings, at: now)
      return []
    }
    for index in findings.indices {
      findings[index].summary = mask(FailureText(findings[index].summary).summary)
    }
    return ledger.update(findings, at: now)
  }

  /// Whether the service has failed tasks, or waits for their successors. Those of a rollback are first attempts.
  private func hasFailed(_ service: ClusterStatus.Service, _ reader: ViewReader) -> Bool {
    if let rollout = service.rollout, rollout.phase == .rollingBack, rollout.requested == nil { return true }
    guard let name = ServiceName(service.name) else { return false }
    // An update's new tasks are first attempts too, also if the tasks that they replace have failed.
    let hasJustStopped = lastServing?.contains(service.name) ?? true
    if hasJustStopped, updateKeepsTask(of: name, in: reader.state) { return true }
    return reader.state.tasks(of: name).contains { task in
      switch reader.report(of: task.id)?.phase {
      case .ended(false, _)?, .unhealthy?: true
      default: (task.attempt > 0 || task.followsUncountedFailure) && !served.contains(task.id)
      }
    }
  }

  /// Whether the service is in an update that never stops all of its tasks, and no operation stops them either.
  private func updateKeepsTask(of name: ServiceName, in state: State) -> Bool {
    guard let service = state.services[name], service.isUpdating, state.desiredTasks(of: service) > 0,
      !state.backups.isStoppedForRestore(stack: name.stack), state.storage.volumeStop(of: name) == nil
    else { return false }
    // A first version has a rollout while it waits for a command, but no former task.
    guard let rollout = service.rollout, rollout.from != rollout.to else { return false }
    return !service.replacement.stopsAll(of: state.desiredTasks(of: service))
  }

  /// Whether the service only waits for its tasks' first start, as in a first deploy, a `stop-first` update or a
  /// move off a drained node, which may be switched off by now.
  private func isStarting(_ service: String, _ status: ClusterStatus, _ reader: ViewReader) -> Bool {
    guard let name = ServiceName(service) else { return false }
    let problems = status.problemDetails ?? []
    let cause = problems.first {
      [.serviceDegraded, .serviceDown].contains($0.code) && $0.subject == service
    }?.cause
    let tasks = reader.state.tasks(of: name)
    if let cause {
      let hasMoved = !tasks.isEmpty && !tasks.contains { status.isDrained($0.node) }
      guard status.isDrained(problems[cause].node), hasMoved else { return false }
    }
    return tasks.allSatisfy { task in
      task.attempt == 0 && !task.isDone && !served.contains(task.id) && !isNodeBehind(of: task, reader)
        && [nil, .preparing, .starting, .healthy].contains(reader.report(of: task.id)?.phase)
        && !problems.contains { $0.subject == task.containerName }
    }
  }

  /// Whether the task's node reports, but does not follow the log, as when its disk hangs. Such a node starts nothing.
  private func isNodeBehind(of task: DesiredTask, _ reader: ViewReader) -> Bool {
    guard let report = reader.freshReport(of: task.node) else { return false }
    if reader.report(of: task.id) == nil, report.appliedIndex < task.id.placedAt { return true }
    // Only a manager gets every entry.
    guard let applied = reader.view.managers.first(where: { $0.name == task.node })?.appliedIndex else {
      return false
    }
    return applied < settledIndex
  }

  private mutating func noteIndex(_ index: Index, at now: Int64) {
    if let recent = recentIndex {
      guard abs(now - recent.at) >= Self.appliedWithinMilliseconds else { return }
      // A recovery can shorten the log.
      settledIndex = min(recent.index, index)
    }
    recentIndex = (index, now)
  }

  private static func lostQuorum(_ reader: ViewReader, zone: String, answering: [String]) -> Finding {
    let node = reader.view.node
    let silent = reader.view.managers.map(\.name).filter { $0 != node && !answering.contains($0) }
    let cause =
      silent.isEmpty ? "no leader is elected" : "it cannot reach " + silent.joined(separator: " and ")
    // TCP's backoff can double a tolerated silence.
    let tolerance = Int64(reader.state.settings.toleranceInForce.duration.milliseconds)
    var finding = Finding(
      "quorum:\(node)", AlertLedger.quorumKind, "manager \(node) in zone \(zone) has no quorum: \(cause)",
      holdMilliseconds: (ProblemCode.noQuorum.alertDelaySeconds ?? 0) * 1_000 + tolerance)
    finding.severity = ProblemCode.noQuorum.severity
    finding.nextStep = Problem(.noQuorum, "").nextStep
    return finding
  }
}
