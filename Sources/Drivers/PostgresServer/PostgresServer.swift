public import Cluster
internal import Glibc
public import Logging
internal import Support
internal import Synchronization

/// PostgresServer: the driver of a node's database servers. It carries out database actions and reports
/// observations; roles are decided elsewhere.
///
/// Servers are detached: they keep running however this process ends, and the next process finds them through
/// the `postmaster.pid` in their data directories. Only an action starts one.
public final class PostgresServer: Sendable {
  let configuration: Configuration
  private let logger: Logger
  private let backups: BackupRunner
  private let upstreams = UpstreamRoster()
  private let shared = Mutex(Shared())

  private struct Shared {
    var databases: [String: Watched] = [:]
    /// As last passed to `watch`.
    var desired: [String] = []
    var report: (@Sendable (Observation) -> Void)?
    /// Signalled when a database is added.
    var additions: AsyncStream<Void>.Continuation?
    /// As last passed to `hurry`.
    var hurried: Set<String> = []
    var hasShutDown = false
    /// The last reported reason why each database cannot be observed.
    var trouble: [String: String] = [:]
  }

  /// A database of this node. `last` is the newest step, done or not: the next one waits for it.
  private struct Watched {
    var steps: Steps
    var observer: Observer
    var health: HealthProbe
    var upstream: UpstreamProbe
    /// The last observation, without the probes' findings.
    var seen: DatabaseObservation?
    var filter = ReportFilter()
    var last: (epoch: UInt64, task: Task<ActionResult, Never>)?
    var running = 0
    var actedAt: ContinuousClock.Instant?
    /// When an action last asked for it.
    var neededAt = ContinuousClock.now
    /// Whether `run` has started its loops.
    var hasLoops = false
  }

  /// Creates the data directory if its parent exists.
  public init(configuration: Configuration, logger: Logger) {
    var configuration = configuration
    mkdir(configuration.dataDirectory, 0o755)
    // Resolve links to get the path that the kernel reports.
    if let path = realpath(configuration.dataDirectory, nil) {
      configuration.dataDirectory = String(cString: path)
      free(path)
    }
    self.configuration = configuration
    self.logger = logger
    backups = BackupRunner(configuration: configuration, logger: logger)
  }

  /// The observed databases, sorted.
  package var databaseNames: [String] { shared.withLock { $0.databases.keys.sorted() } }

  /// Observes these databases, in addition to those that have data or are acted on.
  public func watch(_ databases: [String]) {
    shared.withLock { $0.desired = databases }
    for database in databases { _ = watched(database) }
  }

  /// Observes these databases at the `HurriedPace`. For phases in which other nodes wait for their reports.
  public func hurry(_ databases: [String]) {
    let observers = shared.withLock { shared -> [Observer] in
      defer { shared.hurried = Set(databases) }
      return databases.filter { !shared.hurried.contains($0) }.compactMap { shared.databases[$0]?.observer }
    }
    for observer in observers { observer.wake() }
  }

  /// Observes all databases and reports each change until cancelled.
  public func run(_ report: @escaping @Sendable (Observation) -> Void) async {
    let (additions, added) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    shared.withLock { shared in
      shared.report = report
      shared.additions = added
    }
    for name in Directory.names(in: configuration.dataDirectory) where isDatabaseDirectory(name) {
      _ = watched(name)
    }
    reportMissingTools()
    // Start observing the databases that are already known.
    added.yield()
    await withDiscardingTaskGroup { group in
      for await _ in additions {
        let new = shared.withLock { shared -> [String] in
          let names = shared.databases.filter { !$0.value.hasLoops }.keys.sorted()
          for name in names { shared.databases[name]?.hasLoops = true }
          return names
        }
        for database in new { group.addTask { await self.follow(database) } }
      }
    }
    shared.withLock { shared in
      for name in shared.databases.keys { shared.databases[name]?.hasLoops = false }
      shared.report = nil
      shared.additions = nil
    }
  }

  /// Carries out one action. Actions on one database run in order, and one of a higher epoch cancels the
  /// previous one of a lower epoch. The effect is reported as an observation before the result is returned.
  public func perform(_ action: DatabaseAction) async -> ActionResult {
    guard isValidName(action.specification.name) else {
      return .failed("“\(action.specification.name)” is not a valid name for a database")
    }
    if let step = action.step.background {
      let result = await Housekeeper.perform(step, action, steps(of: action.specification.name))
      switch step {
      case .discard, .checkpoint, .endBlockingReaders:
        note(action.specification.name) { $0.actedAt = .now }
        await observeOnce(action.specification.name)
      default: break
      }
      return result
    }
    let task = enqueue(action)
    return await withTaskCancellationHandler {
      await task.value
    } onCancel: {
      task.cancel()
    }
  }

  /// Has Postgres try a specification's parameters on a scratch server. The result is `refused` if it rejects them.
  public func validateParameters(of specification: DatabaseSpecification) async -> ActionResult {
    guard isValidName(specification.name) else {
      return .failed("“\(specification.name)” is not a valid name for a database")
    }
    do {
      let trial = steps(of: specification.name).trial
      let rejection = try await trial.rejection(of: specification.parameters, reusing: false)
      return rejection.map { .refused($0.message) } ?? .done
    } catch {
      return .failed("\(error)")
    }
  }

  /// Starts and stops this node's backups, drills and restores. Returns at once; observations report their
  /// progress.
  public func apply(_ plan: BackupPlan) {
    backups.apply(plan) { self.publish(nil, of: $0) }
  }

  /// Lists the backups in a database's repository. It gives up after 7 s.
  package func catalog(of specification: DatabaseSpecification, within limit: Swift.Duration) async throws
    -> BackupCatalog
  {
    try await backups.catalog(of: specification, within: limit)
  }

  /// Lists a database's outdated extensions, or updates them. No step waits for this.
  package func extensionUpdates(of database: String, applying: Bool) async throws -> [ExtensionUpdate] {
    let steps = steps(of: database)
    return try await Housekeeper(database: database, directory: steps.directory).extensionUpdates(
      applying: applying, steps)
  }

  /// Tells the primary's guard that the cluster has just confirmed this node's role.
  public func renewLease(of database: String, tolerance: Tolerance) {
    guard configuration.guardProgram != nil else { return }
    watched(database).steps.guardLink.renewLease(tolerance: tolerance)
  }

  /// Cancels running work and closes all connections. The servers keep running, because an upgrade of the
  /// manager must not stop the databases.
  public func shutdown() async {
    backups.shutdown()
    let databases = shared.withLock { shared in
      shared.hasShutDown = true
      return Array(shared.databases.values)
    }
    for database in databases { database.last?.task.cancel() }
    for database in databases {
      await database.steps.endRewind()
      await database.steps.trial.reset()
      _ = await database.last?.task.value
      database.observer.wake()
      await database.observer.close()
    }
  }

  // MARK: Actions

  private func enqueue(_ action: DatabaseAction) -> Task<ActionResult, Never> {
    let name = action.specification.name
    let steps = self.steps(of: name)
    return shared.withLock { shared in
      let previous = shared.databases[name]?.last
      if let previous, previous.epoch < action.epoch { previous.task.cancel() }
      let hasShutDown = shared.hasShutDown
      let task = Task {
        _ = await previous?.task.value
        if hasShutDown { return ActionResult.failed("\(PostgresError.overtaken(database: name))") }
        return await self.carryOut(action, steps)
      }
      shared.databases[name]?.last = (action.epoch, task)
      return task
    }
  }

  private func carryOut(_ action: DatabaseAction, _ steps: Steps) async -> ActionResult {
    let name = action.specification.name
    note(name) { $0.running += 1 }
    let result: ActionResult
    do {
      try await steps.perform(action)
      result = .done
    } catch is CancellationError {
      result = .failed("\(PostgresError.overtaken(database: name))")
    } catch PostgresError.upgradeFailed(let reason) {
      result = .refused(reason)
    } catch PostgresError.cannotFollow(let name, let reason) {
      result = .refused("\(PostgresError.cannotFollow(database: name, reason: reason))")
    } catch {
      result = .failed(Task.isCancelled ? "\(PostgresError.overtaken(database: name))" : "\(error)")
    }
    note(name) {
      $0.running -= 1
      $0.actedAt = .now
      // Report the state after a step even if it is unchanged: other nodes rely on this exact position.
      $0.filter.forget()
    }
    await observeOnce(name)
    return result
  }

  /// Keeps the database from being forgotten before the action has begun.
  private func steps(of database: String) -> Steps {
    shared.withLock { $0.databases[database]?.neededAt = .now }
    return watched(database).steps
  }

  private func note(_ database: String, _ change: (inout Watched) -> Void) {
    let observer = shared.withLock { shared -> Observer? in
      guard var watched = shared.databases[database] else { return nil }
      change(&watched)
      shared.databases[database] = watched
      return watched.observer
    }
    observer?.wake()
  }

  // MARK: Observation

  private func watched(_ database: String) -> Watched {
    shared.withLock { shared in
      if let watched = shared.databases[database] { return watched }
      let steps = Steps(database: database, configuration: configuration, logger: logger)
      let watched = Watched(
        steps: steps,
        observer: Observer(
          database: database, configuration: configuration, settingsRecord: steps.settingsRecord),
        health: HealthProbe(
          database: database, configuration: configuration, settingsRecord: steps.settingsRecord),
        upstream: UpstreamProbe(database: database, configuration: configuration, roster: upstreams))
      shared.databases[database] = watched
      shared.additions?.yield()
      return watched
    }
  }

  private func isDatabaseDirectory(_ name: String) -> Bool {
    let directory = DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: name)
    return isValidName(name) && (Directory.exists(directory.data) || Directory.exists(directory.run))
  }

  /// Observes and probes a database until it is forgotten.
  private func follow(_ database: String) async {
    await withDiscardingTaskGroup { group in
      group.addTask { await self.probe(database) }
      let observer = watched(database).observer
      await withTaskCancellationHandler {
        await observe(database, by: observer)
      } onCancel: {
        observer.wake()
      }
      group.cancelAll()
    }
  }

  /// Forgets a removed database whose data is gone. Each would otherwise keep a thread and its loops for good.
  private func forgetIfGone(_ database: String) -> Bool {
    shared.withLock { shared in
      guard !shared.desired.contains(database), shared.trouble[database] == nil,
        let watched = shared.databases[database], watched.seen?.data == .absent, watched.seen?.epoch == 0,
        watched.running == 0, .now - max(watched.neededAt, watched.actedAt ?? watched.neededAt) > .seconds(3)
      else { return false }
      shared.databases[database] = nil
      return true
    }
  }

  /// Observes at least once a second unless the server is idle, and at once when it starts or stops. At rest it stays on the
  /// observer's thread.
  private func observe(_ database: String, by observer: isolated Observer) async {
    var isRoutine = false
    while !Task.isCancelled, !forgetIfGone(database) {
      await observeOnce(database, by: observer, isRoutine: isRoutine)
      let primary = shared.withLock { $0.databases[database]?.seen?.primary }
      if primary != nil, !observer.hasGuard { watched(database).steps.guardLink.keepRunning() }
      if let pace = hurriedPace(of: database) {
        isRoutine = false
        await pause(for: pace.observationInterval)
      } else if observer.isIdle {
        isRoutine = await observer.restWhileIdle(checkingEvery: .milliseconds(primary == nil ? 1_000 : 500))
      } else {
        // This interval limits how precisely a standby's silence is measured.
        isRoutine = await observer.rest(
          atMost: .milliseconds(primary?.synchronousStandby == nil ? 1_000 : 250))
      }
    }
  }

  /// Runs the probes. Their findings are reported even while the observer waits for a stalled disk.
  private func probe(_ database: String) async {
    let watched = watched(database)
    let health = watched.health
    let upstream = watched.upstream
    let observer = watched.observer
    await withDiscardingTaskGroup { group in
      group.addTask { await health.run { observer.isIdle } }
      group.addTask {
        await upstream.run {
          observer.upstream.withLock { $0 }
        } changed: {
          self.publish(nil, of: database)
          // A failover waits for the standby's final position.
          observer.wake()
        }
      }
      var last = health.summary
      while await nextTick(of: HealthProbe.tickInterval) {
        health.tick()
        let latest = health.summary
        if latest != last { publish(nil, of: database) }
        last = latest
      }
    }
  }

  /// Nil for a database at rest.
  private func hurriedPace(of database: String) -> HurriedPace? {
    shared.withLock { shared in
      let recently = ContinuousClock.now - .seconds(3)
      func isHurried(_ name: String) -> Bool {
        guard !shared.hurried.contains(name) else { return true }
        guard let watched = shared.databases[name] else { return false }
        return watched.running > 0
          || [watched.actedAt, watched.filter.changedAt].contains { $0 ?? recently > recently }
      }
      return isHurried(database) ? HurriedPace(databases: shared.databases.keys.count(where: isHurried)) : nil
    }
  }

  private func observeOnce(_ database: String) async {
    await observeOnce(database, by: watched(database).observer, isRoutine: false)
  }

  private func observeOnce(_ database: String, by observer: isolated Observer, isRoutine: Bool) async {
    do {
      let upstream = observer.upstream.withLock { $0 }
      defer {
        if observer.upstream.withLock({ $0 }) != upstream {
          shared.withLock { $0.databases[database]?.upstream }?.wake()
        }
      }
      guard let observation = try await observer.observe(isRoutine: isRoutine) else { return }
      publish(observation, of: database)
    } catch is CancellationError {
      // The result is no longer needed.
    } catch {
      publish(trouble: "\(error)", with: database)
    }
  }

  /// - Parameter latest: nil repeats the last observation with the probes' current findings.
  private func publish(_ latest: DatabaseObservation?, of database: String) {
    let hasSilentStandby = latest?.primary?.standbySilence != nil
    let pace = hasSilentStandby ? HurriedPace(databases: 1) : hurriedPace(of: database)
    let interval = pace?.progressInterval ?? .milliseconds(500)
    // Report under the lock, so that this cannot overtake an `unavailable` report, which makes the core
    // forget all databases.
    shared.withLock { shared in
      guard let report = shared.report, var watched = shared.databases[database],
        var observation = latest ?? watched.seen, latest != nil || shared.trouble[database] == nil
      else { return }
      watched.seen = observation
      observation.responsiveness = watched.health.responsiveness
      observation.findings += watched.health.findings
      observation.awaitsProbe = observation.primary != nil && watched.health.awaitsResult
      observation.dependencies = watched.health.dependencies
      let setup = watched.steps.settingsRecord.setup
      observation.setup = setup?.result
      if setup?.isOutdated == true, observation.primary != nil { observation.needsConfiguration = true }
      observation.backup = backups.observation(of: database)
      // The probe's finding may be that of a server that has ended since.
      if observation.server == .stopped, observation.health != .diskFull {
        observation.responsiveness = .normal
      }
      if observation.follower?.isStreaming == true, watched.upstream.isAnswering {
        observation.follower?.link = .confirmed
      }
      if shared.trouble.removeValue(forKey: database) != nil { watched.filter.forget() }
      let isDue = watched.filter.isWorthReporting(observation, at: .now, progressInterval: interval)
      shared.databases[database] = watched
      if isDue { report(.database(observation)) }
    }
  }

  private func publish(trouble: String, with database: String) {
    let isChange = shared.withLock { shared in
      if shared.trouble.updateValue(trouble, forKey: database) == trouble { return false }
      // `unavailable` applies to all of the node's databases, so the others have to be reported again.
      for name in shared.databases.keys { shared.databases[name]?.filter.forget() }
      shared.report?(.unavailable(.databases, reason: FailureText(trouble)))
      return shared.report != nil
    }
    let prefix = "database \(database): "
    if isChange { logger.error("\(prefix)\(trouble.trimmingPrefix(prefix))") }
  }

  private func reportMissingTools() {
    let path = configuration.binaries + "/postgres"
    guard access(path, X_OK) != 0 else { return }
    let reason = PostgresError.toolMissing(path: path).description
    logger.error("\(reason)")
    let report = shared.withLock { $0.report }
    report?(.unavailable(.databases, reason: FailureText(reason)))
  }
}
