package import APIDocuments
package import Cluster

/// A condition that deserves an alert.
package struct Finding: Hashable, Sendable {
  package var key: String
  package var kind: String
  package var summary: String
  /// The condition must last this long before the alert opens.
  package var holdMilliseconds: Int64

  package init(_ key: String, _ kind: String, _ summary: String, holdMilliseconds: Int64 = 0) {
    (self.key, self.kind, self.summary, self.holdMilliseconds) = (key, kind, summary, holdMilliseconds)
  }
}

/// Decides what is wrong with a cluster that has a quorum. Consequences are folded into the finding for their cause.
package struct AlertRules {
  package static let certificateDays: Int64 = 30
  package static let siteCertificateDays: Int64 = 14
  /// A service has recovered when no task of it has failed for this long.
  private static let calmMilliseconds: Int64 = 30_000

  private let status: ClusterStatus
  private let causes: [String: DatabaseTransition]
  private let nodes: [NodeMonitoring]
  private let open: Set<String>
  private let now: Int64

  /// - Parameters:
  ///   - causes: `Database.lossOfRedundancy`, by database.
  ///   - open: the keys of the open alerts.
  package init(
    status: ClusterStatus, causes: [String: DatabaseTransition], nodes: [NodeMonitoring], open: Set<String>,
    now: Int64
  ) {
    (self.status, self.causes, self.nodes, self.open, self.now) = (status, causes, nodes, open, now)
  }

  package var findings: [Finding] {
    lostNodes + dataPaths + databases + servers + backups + volumeBackups + rollouts + tasks + jobs + sites
      + nodes.flatMap(resources) + orders + status.problemFindings
  }

  // MARK: Nodes and databases

  private var degraded: [DatabaseStatus] { status.databases.filter { $0.expectsSecondary && !$0.replicated } }

  /// The nodes that could hold the database's missing copy.
  private func absentees(of database: DatabaseStatus) -> [ClusterStatus.Node] {
    status.nodes.filter { database.zones.contains($0.zone) && $0.name != database.primary }
  }

  /// Whether the node explains why the database is degraded: it is silent, or was and has not caught up yet.
  private func explains(_ node: ClusterStatus.Node, _ database: DatabaseStatus) -> Bool {
    let cause = causes[database.name]
    if let move = cause?.move, move.from != node.name { return false }
    let isSilent =
      [.primaryLost, .primaryManagerLost].contains(cause?.reason)
      || cause != nil && node.reportAgeMilliseconds ?? .max > 900
    return node.health == .lost || isSilent || open.contains("node:\(node.name)")
  }

  private var lostNodes: [Finding] {
    status.nodes.filter { $0.availability != .drained }.compactMap { node in
      let affected = degraded.filter { absentees(of: $0).contains(node) && explains(node, $0) }
      guard node.health == .lost || !affected.isEmpty else { return nil }
      let effects = affected.filter { causes[$0.name] != nil }.map { "; " + effect(on: $0) }.joined()
      // A manager that only restarts is back by then.
      return Finding(
        "node:\(node.name)", "node_lost", "node \(node.name) in zone \(node.zone) is unreachable\(effects)",
        holdMilliseconds: effects.isEmpty ? 2_000 : 0)
    }
  }

  /// One finding for each node, however many steps fail.
  private var dataPaths: [Finding] {
    (status.network?.nodes ?? []).compactMap { node in
      guard let fault = node.dataPath?.faults.first,
        status.nodes.first(where: { $0.name == node.name })?.availability != .drained
      else { return nil }
      return Finding("path:\(node.name)", "data_path_broken", "node \(node.name): \(fault.message)")
    }
  }

  private func effect(on database: DatabaseStatus) -> String {
    guard let move = causes[database.name]?.move else {
      return "database \(database.name) has no second copy"
    }
    return "database \(database.name) failed over from \(move.from) to \(move.to) and has no second copy"
  }

  private var databases: [Finding] {
    let unwritable = status.databases.filter { !$0.writable && $0.mode != .waiting }.map {
      Finding(
        "writes:\($0.name)", "database_down", "database \($0.name) takes no writes: \($0.summary)",
        holdMilliseconds: 60_000)
    }
    return unwritable
      + degraded.compactMap { database in
        let (key, others) = ("database:\(database.name)", absentees(of: database))
        guard !others.contains(where: { $0.availability == .drained || $0.health == .lost }) else {
          return nil
        }
        guard let cause = causes[database.name],
          open.contains(key) || !others.contains(where: { explains($0, database) })
        else {
          // Such as a first copy, a restart or a node's return, which end by themselves.
          return Finding(
            key, "redundancy_lost", effect(on: database) + " after 10 minutes", holdMilliseconds: 600_000)
        }
        let summary = effect(on: database) + (cause.reason.map { ": \($0)" } ?? "")
        if cause.move != nil { return Finding(key, "failover", summary) }
        // The secondary's node may turn out to be lost.
        return Finding(key, "redundancy_lost", summary, holdMilliseconds: 1_500)
      }
  }

  /// Milliseconds. A standby's restart with higher limits ends a pause, replay catches up after a bulk load, and an
  /// operator alters one server after the other.
  private static let passingFindings: [DatabaseStatus.Finding.Kind: Int64] = [
    .replay: 30_000, .lag: 60_000, .drift: 60_000,
  ]

  /// One finding for each database and kind, however many servers or objects it concerns.
  private var servers: [Finding] {
    status.databases.flatMap { database in
      var kinds: Set<DatabaseStatus.Finding.Kind> = []
      return database.servers.flatMap { server in
        (server.findings ?? []).filter { kinds.insert($0.kind).inserted }.map { found in
          Finding(
            "\(found.kind):\(database.name)", "database_unsafe",
            "database \(database.name) on \(server.node): \(found.message)",
            holdMilliseconds: Self.passingFindings[found.kind] ?? 0)
        }
      }
    }
  }

  private var backups: [Finding] {
    status.databases.compactMap { database in
      let problems = (database.backup?.problems ?? []).filter { $0.code.alert == nil }
      guard let problem = problems.last?.message.summary else { return nil }
      // These are retried within seconds.
      let isPassing = problems.allSatisfy {
        $0.code == .backupArchiveFailed || $0.code == .backupRepositoryNotShared
      }
      return Finding(
        "backup:\(database.name)", "backup_failed", "database \(database.name): \(problem)",
        holdMilliseconds: isPassing ? 60_000 : 0)
    }
  }

  private var volumeBackups: [Finding] {
    (status.volumes ?? []).compactMap { volume in
      guard !volume.awaitsRestore, let problem = volume.problems.last(where: { $0.code.alert == nil }) else {
        return nil
      }
      // An update may have tasks on two nodes for a moment, and NFS shows new files late.
      let isPassing = volume.obstacle != nil || problem.code == .backupRepositoryNotShared
      return Finding(
        "backup:\(volume.name)", "backup_failed", problem.message.summary,
        holdMilliseconds: isPassing ? 60_000 : 0)
    }
  }

  // MARK: Services

  private var rollouts: [Finding] {
    status.services.compactMap { service in
      guard let rollout = service.rollout, let reason = rollout.reason, rollout.requested != true
      else {
        return nil
      }
      let verb = rollout.phase == .paused ? "paused" : "rolled back"
      return Finding(
        "rollout:\(service.name)", "rollback", "the update of \(service.name) was \(verb): \(reason)")
    }
  }

  /// OOM kills and the crash loop that they may cause are one incident.
  private var tasks: [Finding] {
    let all = nodes.flatMap { node in node.failures.map { (node: node.node, failure: $0) } }
      .sorted { $0.failure.ageMilliseconds < $1.failure.ageMilliseconds }
    // A job's failure has an alert of its own.
    let jobs = Set((status.jobs ?? []).map(\.name))
    return status.services.filter { !jobs.contains($0.name) }.compactMap { service in
      let key = "tasks:\(service.name)"
      let own = all.filter { $0.failure.service == service.name }
      let recent = own.filter { $0.failure.ageMilliseconds < Self.calmMilliseconds }
      if let (node, failure) = recent.first(where: \.failure.isOutOfMemory) {
        return Finding(
          key, "out_of_memory",
          "task \(failure.slot) of \(service.name) on node \(node) was killed: out of memory")
      }
      if open.contains(key), !recent.isEmpty || service.serving < service.desired {
        return Finding(key, "crash_loop", "tasks of \(service.name) are failing")
      }
      // A failing update has its own alert.
      guard ![.updating, .paused].contains(service.rollout?.phase), let (node, last) = recent.first,
        last.revision == service.rollout?.to ?? last.revision
      else { return nil }
      let count = own.count { $0.failure.slot == last.slot && $0.failure.revision == last.revision }
      guard count >= 3 else { return nil }
      return Finding(
        key, "crash_loop",
        "task \(last.slot) of \(service.name) failed \(count) times in 5 minutes, last on node \(node): \(last.message)"
      )
    }
  }

  private var jobs: [Finding] {
    (status.jobs ?? []).compactMap { job -> Finding? in
      let stuck = status.problemDetails?.first {
        $0.subject == job.name && ($0.code == .jobOverrunning || $0.code == .jobKeepsFailing)
      }
      if let stuck { return Finding("job:\(job.name)", "job_failed", stuck.message) }
      guard let last = job.last, last.state != .succeeded,
        [.failed, .missed, .replaced].contains(last.state) || open.contains("job:\(job.name)")
      else { return nil }
      return Finding("job:\(job.name)", "job_failed", "job \(job.name): \(last.summary)")
    }
  }

  private var sites: [Finding] {
    UptimeStatus.all(from: nodes).flatMap { site -> [Finding] in
      var findings: [Finding] = []
      let subject = "\(site.service)/\(site.name)"
      let probes = nodes.flatMap(\.probes).filter { $0.service == site.service && $0.name == site.name }
      if site.state == .down, probes.contains(where: { $0.failure != nil && !$0.isNew }) {
        // By then the other zones have a result too.
        let summary = "\(site.url) is \(site.summary): \(site.failure ?? "")"
        findings.append(Finding("site:\(subject)", "site_down", summary, holdMilliseconds: 1_000))
      }
      if let days = days(until: site.certificateExpiresMilliseconds), days < Self.siteCertificateDays {
        findings.append(
          Finding(
            "certificate:\(subject)", "certificate_expiring", "the certificate of \(site.url) \(expiry(days))"
          ))
      }
      return findings
    }
  }

  // MARK: Disks and certificates

  /// One finding for each certificate from `x-certificates`. Three orders may fail before it counts.
  private var orders: [Finding] {
    let codes: [ProblemCode] = [
      .certificateNotIssued, .certificateOrderFailed, .certificateExpiring, .certificateNotInUse,
    ]
    return (status.certificates ?? []).compactMap { certificate -> Finding? in
      let own = (status.problemDetails ?? []).filter {
        $0.subject == certificate.name && codes.contains($0.code)
      }
      guard !own.isEmpty else { return nil }
      let isUrgent = own.contains { $0.code == .certificateExpiring }
      return Finding(
        "order:\(certificate.name)", "certificate_failing", own.map(\.message).joined(separator: "; "),
        holdMilliseconds: isUrgent ? 0 : 600_000)
    }
  }

  private func resources(of node: NodeMonitoring) -> [Finding] {
    var findings = node.disks.compactMap { disk -> Finding? in
      let key = "disk:\(node.node):\(disk.use.prefix { $0 != "," })"
      // The gap keeps a disk at the threshold from flapping.
      guard Double(disk.freeBytes) < Double(disk.sizeBytes) * (open.contains(key) ? 0.12 : 0.1) else {
        return nil
      }
      return Finding(
        key, "disk_filling",
        "the disk of \(disk.use) on node \(node.node) has \(disk.freeBytes >> 20) of \(disk.sizeBytes >> 20) MiB free"
      )
    }
    if let days = days(until: node.certificateExpiresMilliseconds), days < Self.certificateDays {
      findings.append(
        Finding(
          "certificate:\(node.node)", "certificate_expiring",
          "the certificate of node \(node.node) \(expiry(days))"))
    }
    return findings
  }

  private func days(until end: Int64?) -> Int64? { end.map { $0 < now ? -1 : ($0 - now) / 86_400_000 } }

  private func expiry(_ days: Int64) -> String {
    days < 0 ? "has expired" : days < 2 ? "expires within two days" : "expires in \(days) days"
  }
}

extension DatabaseTransition {
  fileprivate var move: (from: String, to: String)? {
    switch mode {
    case .promoting(let to, let from), .abandoning(let to, let from), .switching(let from, let to): (from, to)
    default: nil
    }
  }
}

extension Database {
  /// The failover or the loss of the secondary since which it has had no second copy; nil if there was neither.
  var lossOfRedundancy: DatabaseTransition? {
    let failures: [DatabaseTransition.Reason] = [
      .primaryLost, .primaryManagerLost, .primaryDown, .primaryHung, .primaryDiskFull, .primaryDamaged,
      .primaryBehind, .outsideUnreachable,
    ]
    let since = transitions.reversed().prefix { if case .sync = $0.mode { false } else { true } }
    if let abandoned = since.first(where: { $0.reason == .promotionAbandoned }) { return abandoned }
    return since.first { $0.reason.map(failures.contains) == true }
      ?? since.first { $0.reason == .secondaryLost || $0.reason == .secondaryDamaged }
  }
}
