import APIDocuments

/// A stack whose services are as its file says, and whose databases are in their zones, take writes and have accepted their parameters.
struct DeployGoal: Goal {
  let services: ServicesGoal
  /// The names of the file's databases.
  let databases: [String]
  /// The stack's name, if it has an ingress.
  var ingress: String?
  var commands: [UpdateCommandGoal] = []
  /// The attempts to fill a volume that had failed before: see `SharingGoal.earlierFailures`.
  var sharingFailures: [String: Int] = [:]

  var index: UInt64 { services.index }
  var sequel: (any Goal)? { RoutesGoal(index: index) }

  private var images: ImagesGoal { ImagesGoal(index: index, names: services.names) }
  private var volumes: SharingGoal {
    SharingGoal(index: index, services: services.names, earlierFailures: sharingFailures)
  }

  /// A repeated deploy changes nothing, and must not pass for one whose caches are still stale.
  private var caches: UpdateFlushGoal { UpdateFlushGoal(index: 0, services: services.names) }

  func warnings(in report: ProgressReport) -> [String] {
    images.warnings(in: report) + caches.warnings(in: report)
  }
  func remaining(in report: ProgressReport) -> [String] {
    services.remaining(in: report) + report.remaining(ofDatabases: databases)
  }
  func urls(in report: ProgressReport) -> [String]? { report.routes?.map(\.url) }

  func progress(in report: ProgressReport) -> Progress {
    let own = report.databases.filter { databases.contains($0.name) }
    // Rejections come before the services: they may be waiting for a database that will not start.
    let rejections = own.compactMap(\.rejection)
    guard rejections.isEmpty else { return .failed(rejections.joined(separator: "\n")) }
    if let missing = databases.first(where: { name in !own.contains { $0.name == name } }) {
      return .failed("\(missing) was removed meanwhile")
    }
    // The node tries again, and the cause may be gone by then.
    for database in own {
      if let failure = database.setupFailure { return .halted("database \(database.name): \(failure)") }
    }
    // The end of a copy stops the services and starts them again, so their present state says nothing.
    switch volumes.progress(in: report) {
    case .done: break
    // A copy waits for its database for as long as the deploy does.
    case .halted where !areReady(own): return .moving
    case let sharing: return sharing
    }
    // A failed command also pauses its rollout, and is the cause to report.
    let commands = commands.map { $0.progress(in: report) }
    if let failure = commands.first(where: { $0 != .done && $0 != .moving }) { return failure }
    let progress = services.progress(in: report)
    // A flush is held while a database is down, and waits for it for as long as the deploy does.
    let awaitsDatabase = !areReady(own) && caches.hold(in: report) != nil
    if awaitsDatabase, progress == .done || progress == caches.hold(in: report) { return .moving }
    guard progress == .done else { return progress }
    if commands.contains(.moving) { return .moving }
    if case let flush = caches.progress(in: report), flush != .done { return flush }
    // A repeated deploy starts no run, and must not pass for the failed one.
    for service in report.services(named: services.names) {
      guard let job = service.job, job.kind == .replicatedJob || job.kind == .globalJob, job.replicas != 0,
        job.lastRequested?.state == .failed
      else { continue }
      return .failed(
        "the last run of job \(service.name) has failed; repeat it with `tercet job run \(service.name)`")
    }
    if let obstacle = ingress.flatMap(report.ingressObstacle) { return .halted(obstacle) }
    if let handovers = report.routes?.handovers, handovers != .done { return handovers }
    // Orders keep changing the certificates, so the sequel waits for those.
    if let routes = report.routes, !routes.contains(where: \.awaitsOrder), routes.loading != .done {
      return routes.loading
    }
    if let obstacle = own.compactMap(\.relocationObstacle).first { return .halted(obstacle) }
    if own.contains(where: \.isBeingConfigured) { return .moving }
    return own.allSatisfy { $0.writable && $0.relocation == nil && $0.parameterChange == nil }
      ? images.progress(in: report) : .moving
  }

  func startingServices(in report: ProgressReport) -> [ServiceStatus] {
    let own = report.databases.filter { databases.contains($0.name) }
    return areReady(own) && volumes.progress(in: report) == .done
      ? services.startingServices(in: report) : []
  }

  private func areReady(_ databases: [DatabaseStatus]) -> Bool {
    databases.allSatisfy { $0.writable && $0.awaitsSetup != true }
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    let routes = report.routes?.loadingItems ?? []
    return services.items(in: report) + images.items(in: report) + commands.flatMap { $0.items(in: report) }
      + report.databases.filter { databases.contains($0.name) }.map(\.progressItem)
      + volumes.items(in: report) + routes
  }
}

extension DatabaseStatus {
  /// Whether the database's node has yet to give the primary the deployed roles, extensions or parameters,
  /// and may do so.
  var isBeingConfigured: Bool { (awaitsSetup == true || awaitsReload == true) && paused != true }
}

extension ProgressReport {
  /// The obstacle, or nil unless the stack has an ingress that no node holds.
  func ingressObstacle(ofStack stack: String) -> String? {
    guard let status = ingress(of: stack), !status.held else { return nil }
    return "the ingress is not held: \(status.summary); \(status.obstacles)"
  }
}
