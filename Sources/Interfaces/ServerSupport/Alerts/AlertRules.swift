package import APIDocuments
package import Cluster

/// Turns the problems of a cluster that has a quorum into findings, by the table in `ProblemCode+Severity.swift`.
package struct AlertRules {
  /// The delays of problems that ordinary work explains.
  private static let plannedOutageMilliseconds: Int64 = 600_000
  private static let plannedMilliseconds: Int64 = 3_600_000
  /// It is only a guess that a service's errors come from planned work on another part of its stack.
  private static let guessedMilliseconds: Int64 = 120_000
  /// An effect waits this long at most for its cause's alert. It outlasts the longest tolerance.
  private static let causeWaitMilliseconds: Int64 = 30_000

  let status: ClusterStatus
  let losses: [String: DatabaseTransition]
  let open: Set<String>
  private let starting: Set<String>
  private let nodesAllowingDowntime: Set<String>
  private let problems: [ProblemDetail]

  /// - Parameters:
  ///   - losses: `Database.lossOfRedundancy`, by database.
  ///   - starting: the services whose tasks have neither served nor failed yet.
  ///   - open: the keys of the open alerts.
  package init(
    status: ClusterStatus, losses: [String: DatabaseTransition], starting: Set<String>, open: Set<String>,
    nodesAllowingDowntime: Set<String> = []
  ) {
    self.status = status
    self.losses = losses
    self.starting = starting
    self.open = open
    self.nodesAllowingDowntime = nodesAllowingDowntime
    problems = status.problemDetails ?? []
  }

  /// One for each key: the most urgent. A cause precedes its effects.
  package var findings: [Finding] {
    var findings: [Finding] = []
    var places: [String: Int] = [:]
    for finding in failovers + problems.indices.compactMap(finding(at:)) + unprovenJobs {
      guard let place = places[finding.key] else {
        places[finding.key] = findings.count
        findings.append(finding)
        continue
      }
      if finding.holdMilliseconds < findings[place].holdMilliseconds { findings[place] = finding }
    }
    return findings
  }

  private func finding(at index: Int) -> Finding? {
    let problem = problems[index]
    let rootIndex = problems[index].cause ?? index
    guard let delay = delay(of: problem) else { return nil }
    let root = problems[rootIndex]
    let outages = outages(causedBy: rootIndex).filter { $0 != problem }
    let story = (root == problem ? [] : [root]) + [problem] + outages.prefix(3)
    let (kind, key) = name(of: problem)
    var finding = Finding(key, kind, story.map(text(of:)).joined(separator: "; "), holdMilliseconds: delay)
    finding.severity = problem.code.severity
    finding.nextStep = root.nextStep
    finding.topic = problem.topic
    // It only advises in the status, because its cause may lie outside the cluster.
    if problem.code == .siteDown { finding.severity = .critical }
    if name(of: root).key != key {
      finding.cause = name(of: root).key
      finding.holdMilliseconds = max(delay, min(self.delay(of: root) ?? 0, Self.causeWaitMilliseconds))
    }
    // The errors of a database's clients are part of its alert.
    if finding.severity == .critical, let down = story.first(where: { $0.alertName.kind == "database_down" })
    {
      finding.holdMilliseconds = max(finding.holdMilliseconds, self.delay(of: down) ?? 0)
    }
    if isPlanned(problem, root: root) {
      finding.isPlanned = true
      finding.holdMilliseconds = max(
        delay, finding.severity == .critical ? Self.plannedOutageMilliseconds : Self.plannedMilliseconds)
      let awaitsDatabase = story.contains { $0.code == .databaseNotWritable }
      if problem.code == .serviceErrors || problem.code == .hostDown, !awaitsDatabase {
        finding.holdMilliseconds = Self.guessedMilliseconds
      }
    }
    return finding
  }

  /// An alert names these, because it may stand for them.
  func outages(causedBy root: Int) -> [ProblemDetail] {
    problems.filter { $0.cause == root && $0.code.severity == .critical }
  }

  /// The table's delay, except where one code covers both a fault and a passing or requested state.
  private func delay(of problem: ProblemDetail) -> Int64? {
    switch problem.code {
    case .rolloutPaused, .rolloutRolledBack:
      if status.services.first(where: { $0.name == problem.subject })?.rollout?.requested == true {
        return nil
      }
    case .jobFailed:
      // Only an attempt has failed, and the next may succeed.
      let last = status.jobs?.first { $0.name == problem.subject }?.last
      if ![.failed, .missed, .replaced].contains(last?.state) { return 600_000 }
    case .backupFailed:
      // Another node tries within seconds.
      if problem.subject == ClusterBackup.name { return 60_000 }
      // An update may have tasks on two nodes for a moment.
      if status.volumes?.first(where: { $0.name == problem.subject })?.obstacle != nil { return 60_000 }
    case .databaseUnsafe:
      // A standby's restart with higher limits ends the pause.
      if serverFinding(behind: problem) == .replay { return 30_000 }
    default: break
    }
    return problem.code.alertDelaySeconds.map { $0 * 1_000 }
  }

  private func isPlanned(_ problem: ProblemDetail, root: ProblemDetail) -> Bool {
    if problem.code == .siteDown {
      let hasDrainedNode = status.nodes.contains { $0.availability == .drained }
      return problems.contains {
        $0.topic == problem.topic && $0.code.severity == .critical
          && (isAccepted($0) || hasDrainedNode && awaitsStart($0))
      }
    }
    if status.isDrained(root.node), root.code != .logStoreDamaged, root.code != .logStoreRefused {
      // Visitors do not need a drained node's own balancer.
      let isOutage = problem.code.severity == .critical && problem.code != .balancerFailed
      if !isOutage || isAccepted(problem) || awaitsStart(problem) { return true }
    }
    if problem != root, root.code == .serviceDegraded { return root.subject.map(starting.contains) == true }
    if root.code == .ingressUnheld { return starting.contains { ServiceName($0)?.stack == root.subject } }
    guard root.code == .databaseNotWritable else { return root.code == .restoreAwaited }
    return status.databases.contains { $0.name == root.subject && $0.mode == .waiting }
      || (status.operations ?? []).contains { $0.subject == root.subject && stopsDatabase($0) }
  }

  private func stopsDatabase(_ operation: OperationStatus) -> Bool {
    guard let kind = operation.knownKind else { return false }
    // A restore first builds its data beside the live database, which keeps serving.
    if kind == .databaseRestore { return operation.stopsServices || !operation.cancellable }
    return kind == .databaseUpgrade || kind == .upgradeRollback
  }

  /// Whether it comes from a node that `tercet maintain --allow-downtime` has drained.
  private func isAccepted(_ problem: ProblemDetail) -> Bool {
    let root = problem.cause.map { problems[$0] } ?? problem
    return root.node.map(nodesAllowingDowntime.contains) ?? false
  }

  /// Whether the service of an outage, or one that it may need, waits only for tasks that have left a drained node.
  private func awaitsStart(_ outage: ProblemDetail) -> Bool {
    guard let service = outage.subject.flatMap({ ServiceName($0) }) else { return false }
    if outage.code == .serviceDown { return starting.contains(service.description) }
    return starting.contains { ServiceName($0)?.stack == service.stack }
  }

  private func name(of problem: ProblemDetail) -> (kind: String, key: String) {
    if let kind = serverFinding(behind: problem) {
      return ("database_unsafe", "\(kind):\(problem.subject ?? "")")
    }
    return problem.alertName
  }

  /// Several kinds share a code. The status lists a server's problems in the order of its findings.
  private func serverFinding(behind problem: ProblemDetail) -> DatabaseStatus.Finding.Kind? {
    let server = status.databases.first { $0.name == problem.subject }?.servers.first {
      $0.node == problem.node
    }
    let kinds = (server?.findings ?? []).map(\.kind).filter { $0.problem == problem.code }
    let siblings = problems.lazy.filter {
      ($0.code, $0.subject, $0.node) == (problem.code, problem.subject, problem.node)
    }
    return zip(kinds, siblings).first { $1 == problem }?.0
  }

  private func text(of problem: ProblemDetail) -> String {
    guard problem.code == .nodeLost,
      let node = status.nodes.first(where: { $0.name == problem.subject && $0.removed != true })
    else { return problem.message }
    return Self.unreachable(node)
  }

  /// A job's alert lasts until a run succeeds. A run that an operator has stopped proves nothing.
  private var unprovenJobs: [Finding] {
    (status.jobs ?? []).compactMap { job in
      guard open.contains("job:\(job.name)"), let last = job.last, last.state != .succeeded else {
        return nil
      }
      return Finding("job:\(job.name)", "job_failed", "job \(job.name): \(last.summary)")
    }
  }
}

extension ClusterStatus {
  func isDrained(_ node: String?) -> Bool {
    nodes.contains { $0.name == node && $0.availability == .drained }
  }
}
