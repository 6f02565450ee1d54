package import APIDocuments
package import Cluster
internal import Quantities

/// The problems in the nodes' own measurements, which are not part of their reports.
package struct Measurements {
  private static let certificateDays: Int64 = 30
  /// A move to a new cluster has to be planned.
  private static let authorityDays: Int64 = 365
  private static let siteCertificateDays: Int64 = 14
  /// A service has recovered when no task of it has failed for this long.
  private static let calmMilliseconds: Int64 = 30_000

  private let nodes: [NodeMonitoring]
  private let status: ClusterStatus
  private let now: Int64
  /// The keys that open alerts stand for. Such a problem ends later than it would begin, so that it does not flap.
  private let alerted: Set<String>

  package init(_ nodes: [NodeMonitoring], status: ClusterStatus, now: Int64) {
    self.nodes = nodes
    self.status = status
    self.now = now
    alerted = nodes.first { $0.node == status.answeredBy }?.alerts.alertedKeys ?? []
  }

  package var problems: [Problem] {
    guard !nodes.isEmpty else { return [] }
    // A job's failure is a problem of its own.
    let jobs = Set((status.jobs ?? []).map(\.name))
    let services = status.services.filter { !jobs.contains($0.name) }
    let serving = services.filter { $0.serving > 0 }.map(\.name)
    let kernel = KernelDiagnosis(nodes: nodes, alerted: alerted).problems
    // Repeated kills say more than the failures that they cause.
    let killed = Set(kernel.filter { $0.code == .outOfMemory }.compactMap(\.subject))
    let kills = services.filter { !killed.contains($0.name) }.compactMap(memoryKill(of:))
    return [
      logStores, serving.compactMap(errors(of:)), serving.compactMap(hosts(of:)),
      services.compactMap(crashLoop(of:)), kills, kernel, sites, nodes.flatMap(resources(of:)), authority,
      ClockDiagnosis(nodes: nodes).problems,
    ].flatMap(\.self)
  }

  var logStores: [Problem] {
    let notices = nodes.flatMap { $0.refusedStores ?? [] }
    return status.managers.filter { !$0.reachable }.compactMap { manager in
      guard let notice = notices.first(where: { $0.manager == manager.id }) else { return nil }
      let condition = notice.hasHalted == nil ? "cannot start" : "has halted"
      return Problem(
        notice.isDamaged ? .logStoreDamaged : .logStoreRefused,
        "manager \(manager.name) \(condition): \(notice.reason)", subject: manager.name, node: manager.name)
    }
  }

  // MARK: Services

  private func errors(of service: String) -> Problem? {
    nodes.errors(of: service).map { Problem(.serviceErrors, "service \(service): \($0)", subject: service) }
  }

  private func hosts(of service: String) -> Problem? {
    nodes.failingRoute(of: service).map { Problem(.hostDown, "service \(service): \($0)", subject: service) }
  }

  /// The failures of a service's tasks on all nodes, newest first.
  private func failures(of service: ClusterStatus.Service) -> [(
    node: String, failure: NodeMonitoring.TaskFailure
  )] {
    nodes.flatMap { node in
      node.failures.filter { $0.service == service.name }.map { (node: node.node, failure: $0) }
    }.sorted { $0.failure.ageMilliseconds < $1.failure.ageMilliseconds }
  }

  private func memoryKill(of service: ClusterStatus.Service) -> Problem? {
    guard let (node, failure) = failures(of: service).first(where: \.failure.isOutOfMemory),
      failure.ageMilliseconds < Self.calmMilliseconds
    else { return nil }
    return Problem(
      .outOfMemory, "task \(failure.slot) of \(service.name) on node \(node) was killed: out of memory",
      subject: service.name)
  }

  /// Memory kills are a problem of their own, so they neither count here nor hide other failures.
  private func crashLoop(of service: ClusterStatus.Service) -> Problem? {
    func problem(_ text: String) -> Problem { Problem(.crashLoop, FailureText(text), subject: service.name) }
    let own = failures(of: service).filter { !$0.failure.isOutOfMemory }
    let recent = own.filter { $0.failure.ageMilliseconds < Self.calmMilliseconds }
    // A failing update is a problem of its own.
    if ![.updating, .paused].contains(service.rollout?.phase), let (node, last) = recent.first,
      last.revision == service.rollout?.to ?? last.revision,
      case let count = own.count(where: {
        $0.failure.slot == last.slot && $0.failure.revision == last.revision
      }),
      count >= 3
    {
      return problem(
        "task \(last.slot) of \(service.name) failed \(count) times in 5 minutes, last on node \(node): \(last.message)"
      )
    }
    guard alerted.contains("tasks:\(service.name)"), !recent.isEmpty || service.serving < service.desired
    else { return nil }
    return problem("tasks of \(service.name) are failing")
  }

  /// The uptime checks that labels ask for.
  private var sites: [Problem] {
    let failing = nodes.flatMap(\.probes).filter { $0.isRoute != true && $0.failure != nil && !$0.isNew }
    return UptimeStatus.all(from: nodes).flatMap { site -> [Problem] in
      var problems: [Problem] = []
      let subject = "\(site.service)/\(site.name)"
      if site.state == .down, failing.contains(where: { $0.service == site.service && $0.name == site.name })
      {
        problems.append(
          Problem(.siteDown, "\(site.url) is \(site.summary): \(site.failure ?? "")", subject: subject))
      }
      if let end = expiry(site.certificateExpiresMilliseconds, withinDays: Self.siteCertificateDays) {
        problems.append(
          Problem(.siteCertificateExpiring, "the certificate of \(site.url) \(end)", subject: subject))
      }
      return problems
    }
  }

  // MARK: Disks and certificates

  private func resources(of node: NodeMonitoring) -> [Problem] {
    let name = node.node
    var problems = node.disks.compactMap { disk -> Problem? in
      let use = String(disk.use.prefix { $0 != "," })
      let share = alerted.contains("disk:\(name):\(use)") ? 0.12 : 0.1
      guard disk.freeShare < share else { return nil }
      let amount =
        disk.scarceInodes ?? "\(SizeText(bytes: disk.freeBytes)) of \(SizeText(bytes: disk.sizeBytes))"
      return Problem(
        .diskFilling, "the disk of \(disk.use) on node \(name) has \(amount) free",
        subject: use, node: name)
    }
    if let end = expiry(node.certificateExpiresMilliseconds, withinDays: Self.certificateDays) {
      problems.append(
        Problem(.nodeCertificateExpiring, "the certificate of node \(name) \(end)", subject: name, node: name)
      )
    }
    return problems
  }

  private var authority: [Problem] {
    let end = expiry(nodes.compactMap(\.authorityExpiresMilliseconds).min(), withinDays: Self.authorityDays)
    return end.map { [Problem(.authorityExpiring, "the cluster's authority \($0)")] } ?? []
  }

  private func expiry(_ end: Int64?, withinDays limit: Int64) -> String? {
    guard let end else { return nil }
    guard end >= now else { return "has expired" }
    let days = (end - now) / 86_400_000
    return days >= limit ? nil : days < 2 ? "expires within two days" : "expires in \(days) days"
  }
}
