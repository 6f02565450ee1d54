import APIDocuments
import Cluster
import Manager
import Raft

/// Lists a cluster's problems: those that its status document shows, and those that its nodes report.
struct Diagnosis {
  private let status: ClusterStatus
  private let reader: ViewReader

  private let measured: [Problem]

  init(_ status: ClusterStatus, _ reader: ViewReader, measured: [Problem]) {
    self.status = status
    self.reader = reader
    self.measured = measured
  }

  /// The worst first.
  var problems: [Problem] {
    let derived = [
      reader.linkProblems, leadership, managers, outside, databases, volumes, services, reader.portProblems,
      reader.jobProblems, reader.emptyStarts, reader.protectionProblems,
      caches, clusterBackup,
    ].flatMap(\.self)
    let known = derived + status.nodes.flatMap(condition(of:))
    var nodes: [Problem] = []
    for node in status.nodes {
      nodes += condition(of: node) + reported(by: node.name, beyond: known + nodes.filter(\.isAboutRejection))
    }
    let certificates =
      reader.certificateProblems + reader.problems(ofRoutes: status.routes ?? []) + reader.keyProblems
    let all = [derived, measured, reader.ingressProblems, certificates, nodes, dataPaths, network]
      .flatMap(\.self)
    let faults = all.filter { !$0.code.isAdvisory }
    return (faults.allSatisfy(\.code.sparesVisitors) ? visitors : []) + faults + missingBackups
      + all.filter(\.code.isAdvisory)
      + reader.slowness + reader.imageAdvice
  }

  /// The problems below `FeatureLevel.minimum`. Reports are empty there, so none is derived from them.
  var problemsWhileHeld: [Problem] {
    let own = reported(by: status.answeredBy, beyond: [])
    let held = own.filter { $0.code == .featureLevelHeld }
    // Without a leader the level may be low only because the manager has not applied its log yet.
    return (held.isEmpty || status.leader == nil ? leadership : held) + managers + measured
      + own.filter { $0.code != .featureLevelHeld }
  }

  /// A doubt about visitors is a problem, also if no part has one that explains it. Uptime checks are left out:
  /// a failure may lie outside the cluster.
  private var visitors: [Problem] {
    guard let verdict = VisitorOutlook(status: status, problems: [], probes: [], reader: reader).verdict,
      verdict.state != .ready
    else { return [] }
    return [Problem(.visitorsImpaired, FailureText(verdict.summary))]
  }

  /// Data that waits for its first backup, or the first after a restore, and has no problem that says why.
  private var missingBackups: [Problem] {
    func problem(_ kind: String, _ name: String, _ backups: Backups?) -> Problem? {
      guard let backups, backups.lacksBackup || backups.lastGoodBackup == nil else { return nil }
      return Problem(.backupMissing, "\(kind) \(name) has no backup of its present data yet", subject: name)
    }
    let state = reader.state
    guard !state.isRehearsal else { return [] }
    let databases = status.databases.filter { $0.backup?.problems.isEmpty == true }
    let volumes = (status.volumes ?? []).filter { $0.backup != nil && $0.problems.isEmpty }
      .compactMap { state.volumes[$0.name] }.filter { !state.storage.isNew($0) }
    return databases.compactMap { problem("database", $0.name, state.databases[$0.name]?.backups) }
      + volumes.compactMap { problem("volume", $0.name, $0.backups) }
  }

  private var dataPaths: [Problem] {
    (status.network?.nodes ?? []).flatMap { node -> [Problem] in
      (node.dataPath?.faults ?? []).compactMap { fault -> Problem? in
        // The node reports a silent tunnel itself.
        let isReported = node.error != nil && fault.targets?.contains(where: node.reaches.contains) == false
        guard fault.step != .peer || !isReported else { return nil }
        return Problem(
          fault.step == .probe ? .dataPathUnknown : .dataPathBroken, "node \(node.name): \(fault.message)",
          node: node.name)
      }
    }
  }

  private var network: [Problem] {
    guard let network = status.network, network.active, !network.notJoined.isEmpty else { return [] }
    let names = network.notJoined.joined(separator: ", ")
    return [Problem(.networkNotJoined, "not on the cluster network yet: \(names); run `tercet network join`")]
  }

  private var leadership: [Problem] {
    var problems: [Problem] = []
    if status.leader == nil {
      problems.append(Problem(.noLeader, "no leader is known: nothing can be changed"))
    }
    if status.takesPart == false {
      problems.append(
        Problem(
          .statusStale,
          "\(status.answeredBy) is quarantined, or has not heard from a leader since it started: this status may be stale"
        ))
    } else if let warning = status.freshness.warning {
      problems.append(Problem(.statusStale, FailureText(warning)))
    }
    return problems
  }

  private var managers: [Problem] {
    status.managers.compactMap { manager in
      func problem(_ code: ProblemCode, _ rest: String) -> Problem {
        Problem(
          code, "manager \(manager.name) in zone \(manager.zone)\(rest)", subject: manager.name,
          node: manager.name)
      }
      if let diagnostic = manager.diagnostic {
        let isReverted = reader.view.managers.contains { $0.id.rawValue == manager.id && $0.isReverted }
        return problem(isReverted ? .managerReverted : .managerQuarantined, ": \(diagnostic)")
      }
      return manager.reachable
        ? nil : problem(.managerUnreachable, " is not reachable from \(status.answeredBy)")
    }
  }

  private var outside: [Problem] {
    let cutOff = status.nodes.filter { $0.reachesOutside == false }
    if cutOff.count > 1, !status.nodes.contains(where: { $0.reachesOutside == true }) {
      let message: FailureText =
        "no node reaches the outside, so no database is moved; check the uplinks and `outside.targets`"
      return [Problem(.outsideUnreachable, message)]
    }
    return cutOff.map { $0.problem(.outsideUnreachable, "in zone \($0.zone) does not reach the outside") }
  }

  private var databases: [Problem] {
    status.databases.flatMap { DatabaseDiagnosis($0, isCurrent: status.isCurrent).problems }
  }

  private var volumes: [Problem] {
    let held = (status.heldStacks ?? []).map { stack in
      let remedy =
        reader.state.batches.recovery(of: stack) == nil
        ? "repeat the interrupted command, or start it as it is with `tercet cluster resume \(stack)`"
        : "`tercet operation ls` shows its recovery"
      return Problem(
        .restoreAwaited, "stack \(stack) is stopped until its data is restored; \(remedy)", subject: stack)
    }
    let unconfirmed = Problem(.recoveryUnconfirmed, FailureText(RecoveryStage.notice))
    return (reader.state.isRehearsal ? [unconfirmed] : []) + held + (status.volumes ?? []).flatMap(\.problems)
  }

  private var clusterBackup: [Problem] {
    (status.clusterBackup?.problems ?? []).map {
      Problem($0.code, "the cluster's own backup: \($0.message)", subject: ClusterBackup.name)
    }
  }

  private var services: [Problem] {
    status.services.flatMap { service -> [Problem] in
      var problems: [Problem] = []
      func add(_ code: ProblemCode, _ rest: String, on node: String? = nil) {
        problems.append(Problem(code, "service \(service.name)\(rest)", subject: service.name, node: node))
      }
      if service.serving + (service.unknown ?? 0) < service.desired {
        let unknown = service.unknown.map { ", \($0) unknown" } ?? ""
        add(.serviceDegraded, ": \(service.serving) of \(service.desired) tasks ready\(unknown)")
      }
      if let pin = service.pin, pin.waiting != nil {
        let hasBackup =
          status.volumes?.contains { $0.backup != nil && pin.volumes.contains($0.source) } == true
        let remedy =
          hasBackup
          ? "`tercet release \(service.name) --restore` starts it from a backup"
          : "`tercet release \(service.name)` moves it without the data"
        let hasNamedVolume = pin.volumes.contains { !$0.hasPrefix("/") }
        let prevention = hasNamedVolume ? "; uploads in a volume with `x-shared` need no such wait" : ""
        add(.servicePinned, " \(pin.summary); \(remedy)\(prevention)", on: pin.node)
      }
      switch service.rollout?.phase {
      case .paused: add(.rolloutPaused, ": rollout paused: \(service.why)")
      case .rollingBack: add(.rolloutRolledBack, ": rolling back: \(service.why)")
      case .rolledBack: add(.rolloutRolledBack, ": rolled back: \(service.why)")
      case .updating, .completed, .unrecognized, nil: break
      }
      return problems
    }
  }

  private var caches: [Problem] {
    status.caches.filter { !reader.isUnheard($0.node) }.compactMap { cache in
      func problem(_ code: ProblemCode, _ rest: String) -> Problem {
        Problem(code, "cache \(cache.name)\(rest)", subject: cache.name, node: cache.node)
      }
      if !cache.reachable { return problem(.cacheUnreachable, " is unreachable (\(cache.backlog))") }
      // The leader reports a cache whose task it replaces.
      if cache.gap != nil, cache.obstacle == nil { return nil }
      return cache.lag ?? .max < Self.noticeableLag ? nil : problem(.cacheBehind, ": \(cache.backlog)")
    }
  }

  private func condition(of node: ClusterStatus.Node) -> [Problem] {
    if node.removed == true {
      return [
        node.problem(.nodeLost, "was removed; stop its programs, and run `tercet node forget \(node.name)`")
      ]
    }
    return (node.health == .lost ? [node.problem(.nodeLost, "in zone \(node.zone) is lost")] : [])
      + (node.availability == .drained ? [node.problem(.nodeDrained, "is drained")] : [])
  }

  /// The problems in a node's last report. The leader's controllers also note some that are `known` already.
  private func reported(by node: String, beyond known: [Problem]) -> [Problem] {
    guard !reader.isUnheard(node) else { return [] }
    let report = reader.view.reports.first { $0.report.description.name == node }?.report
    // A silent node's view of its links is outdated.
    let problems = (report?.problems ?? []).filter { !$0.code.isSlowness }
      .filter { !$0.isAboutRejection || reader.freshReport(of: node) != nil }
    return problems.filter { problem in !known.contains { $0.covers(problem) } }.map {
      var problem = $0
      if let name = problem.prefixedNode(reportedBy: node) {
        problem.message = "node \(name): \(problem.message)"
      }
      // A silent node's report is outdated, so all of it belongs under that node's own loss.
      if reader.freshReport(of: node) == nil || problem.node == nil && !problem.code.isClusterWide {
        problem.node = node
      }
      return problem
    }
  }

  /// A busy site always has some purges in flight.
  private static let noticeableLag = 1_000
}

extension Problem {
  /// Every node that dials the rejected one reports it.
  fileprivate var isAboutRejection: Bool { code == .nodeCertificateInvalid || code == .nodeRejected }

  /// The node that the message speaks of. Nil for the leader's notes on the cluster and on other nodes, which name
  /// their own subject: a prefix would blame the leader.
  fileprivate func prefixedNode(reportedBy reporter: String) -> String? {
    if code == .nodeFailing || code == .cacheNameConflict { return node ?? reporter }
    return isAboutRejection || !code.isClusterWide && (node ?? reporter) == reporter ? reporter : nil
  }

  /// Whether a reported problem adds nothing to this one.
  fileprivate func covers(_ note: Problem) -> Bool {
    guard subject == note.subject else { return false }
    return switch note.code {
    case .nodeLost, .cacheUnreachable, .databaseNotWritable, .nodeCertificateInvalid, .nodeRejected:
      code == note.code
    case .databaseNotReplicated: code == note.code || code == .databaseNotWritable
    default: false
    }
  }
}

extension ProblemCode {
  /// Whether the problem can last for days, and does not tell that visitors get errors.
  fileprivate var sparesVisitors: Bool {
    switch self {
    case .featureLevelHeld, .managerChangeWaiting, .restartDue, .fallbackUsed, .receiverFailing,
      .rolloutRolledBack, .serviceBeganEmpty,
      .jobFailed, .jobClockAhead, .certificateExpiring, .certificateOrderFailed, .certificateNotInUse,
      .databaseRestartPending, .databaseWarning, .databaseUnsafe, .databaseSettingsDiffer,
      .databaseMachineDiffers,
      .databaseCollationMismatch, .databaseForeignSlot, .databasePreparedTransaction, .databasePaused,
      .databaseParametersRejected, .backupArchiveFailed, .backupGap, .backupBadPages, .backupFailed,
      .backupOverdue,
      .backupWarning, .backupDrillFailed, .backupRepositoryNotShared, .volumeFailed, .cacheNameConflict,
      .purgeIneffective, .sharingFailed, .protectionIneffective,
      .ingressUnguarded, .networkNotEncrypted, .networkNotJoined, .dataPathUnknown:
      true
    default: false
    }
  }

  /// Whether the leader reports the problem about the cluster, and not about its own node.
  fileprivate var isClusterWide: Bool {
    switch self {
    case .managerChangeWaiting, .featureLevelHeld, .taskUnplaceable, .taskRestartLimit, .restartUnstated,
      .jobWaiting,
      .databaseUnplaceable, .databaseNotReplicated, .databaseCopyBehind, .databaseHistoriesConflict,
      .siteSplit, .ingressMoveDelayed, .networkNotActive, .networkNotEncrypted, .volumesSplit,
      .volumeUnlocated, .replicasShareVolume, .sharingFailed:
      true
    default: false
    }
  }
}

extension ClusterStatus.Node {
  fileprivate func problem(_ code: ProblemCode, _ rest: String) -> Problem {
    Problem(code, "node \(name) \(rest)", subject: name, node: name)
  }
}

extension ClusterStatus.Service {
  fileprivate var why: String { (rollout?.reason ?? "no reason was given") + (rollout?.fallbackNote ?? "") }
}

extension CacheStatus {
  fileprivate var backlog: String {
    switch lag {
    case nil:
      "a full flush is pending: it missed more purges than are kept, or was never purged\(age)"
    case 0: "no purges pending"
    case 1: "1 purge pending\(age)"
    case let count?: "\(count) purges pending\(age)"
    }
  }
  private var age: String {
    guard staleSinceMilliseconds != nil, let staleMilliseconds else { return "" }
    return ", the oldest for \(DurationText(seconds: staleMilliseconds / 1_000).rounded())"
  }
}
