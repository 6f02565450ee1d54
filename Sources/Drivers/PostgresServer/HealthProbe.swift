internal import Cluster
internal import Support
internal import Synchronization

/// Tests whether a server can write on a new connection. Open connections prove nothing: they outlive a frozen
/// postmaster, and reads outlive a stalled disk.
///
/// While a server is idle, most probes open no session. They check that the postmaster waits for connections, and sync a file.
///
/// It connects to the site's database. A lock can block that for long, as while the database is a template, so a
/// failure there is followed by an attempt on `postgres`, which alone decides whether the server is hung.
actor HealthProbe {
  /// How often `tick` is to be called.
  static let tickInterval = Duration.milliseconds(500)
  /// Ticks are counted instead of time, so a pause of this process does not make a server hung.
  private static let ticksUntilSlow = 3
  private static let ticksUntilHung = 20
  /// One WAL segment.
  private static let minimumFreeBytes: UInt64 = 16 << 20

  /// A single failure may be a database that is being dropped or moved.
  private static let failuresUntilReported = 2
  private static let probesPerAudit = 5
  /// For the faults of an idle server that no client has met yet, and the findings that come with time.
  private static let idleSessionInterval = Duration.seconds(30)
  /// The SQLSTATE classes of a server's own trouble: resources, I/O and internal errors.
  private static let serverFaults = ["53", "58", "XX"]
  /// `program_limit_exceeded`: for the probe's commit, the only limit is that of transaction IDs.
  private static let outOfTransactionIDs = "54000"
  /// For the superuser's session in the site's database. The replica role keeps login triggers from firing.
  static let siteOptions = SessionOptions.writing + ["session_replication_role=replica"]
  /// Returns a row if the database's owner would get no connection. The probe itself is a superuser, for whom
  /// connections are reserved and no limit holds. `CatalogAudit` reports a limit of zero.
  private static let ownerIsOutOfConnections = """
    SELECT 1 FROM pg_database AS site JOIN pg_authid AS who ON who.oid = datdba, LATERAL (
      SELECT count(*), count(*) FILTER (WHERE datid = site.oid), count(*) FILTER (WHERE usesysid = who.oid)
      FROM pg_stat_get_activity(NULL) WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()
    ) AS sessions (of_server, of_database, of_owner)
    WHERE datname = current_database() AND NOT rolsuper AND (
      datconnlimit BETWEEN 1 AND of_database OR rolconnlimit BETWEEN 1 AND of_owner
      OR of_server >= current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
        - coalesce(current_setting('reserved_connections', true)::int, 0))
    """

  private struct Results {
    /// Ticks since a probe began that has not succeeded yet; nil if there is none.
    var pendingTicks: Int?
    var isOutOfConnections = false
    var isDiskFull = false
    /// The server that `fault` and the audits refer to.
    var server: ServerProcess?
    /// Why the site's database cannot be opened or written, and in how many probes in a row.
    var fault: (finding: ServerFinding, count: Int)?
    /// Whether the site's database on `server` has passed a probe, or has given a finding.
    var isProbed = false
    var audit: [ServerFinding] = []
    var retention: [ServerFinding] = []
    /// They outlast a restart of the server until they are read again.
    var glibc: Setting?
    var dependencies: [Setting] = []
    var lacksLocale = false
  }

  private let database: String
  /// A connection to the site's database that waits for a lock. A new one for each probe would use up the server's.
  private var opening: Connection?
  private var probes = 0
  /// When a session has last passed a probe; nil if the last one has failed, or has found a fault.
  private var passedAt: ContinuousClock.Instant?
  /// It is read with each audit, and with each probe while it is true.
  private var isOwnerOutOfConnections = false
  private let settingsRecord: SettingsRecord
  private var passwordAudit = PasswordAudit()
  /// The server for which `Results.glibc` was read. It keeps the libraries that it started with.
  private var glibcReadFor: ServerProcess.Identity?
  private let directory: DatabaseDirectory
  /// Read while the probe's own thread is blocked.
  private nonisolated let results = Mutex(Results())
  private nonisolated let executor: QueueExecutor

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  init(database: String, configuration: PostgresServer.Configuration, settingsRecord: SettingsRecord) {
    self.database = database
    self.settingsRecord = settingsRecord
    directory = DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: database)
    executor = QueueExecutor(label: "postgres.probe.\(database)")
  }

  nonisolated var responsiveness: DatabaseObservation.Responsiveness {
    results.withLock { results in
      let ticks = results.pendingTicks ?? 0
      if results.isDiskFull { return .diskFull }
      if ticks >= Self.ticksUntilHung { return .hung }
      return ticks >= Self.ticksUntilSlow || results.isOutOfConnections ? .overloaded : .normal
    }
  }

  nonisolated var findings: [ServerFinding] {
    let results = results.withLock { $0 }
    let fault = results.fault.flatMap { $0.count >= Self.failuresUntilReported ? [$0.finding] : nil } ?? []
    let found = fault + results.retention + results.audit
    return found.isEmpty || results.server?.isAlive == true ? found : []
  }

  /// See `DatabaseObservation.awaitsProbe`.
  nonisolated var awaitsResult: Bool {
    let results = results.withLock { $0 }
    return !results.isProbed || results.fault?.finding.kind == .damaged || results.server?.isAlive != true
  }

  nonisolated var dependencies: [Setting] {
    results.withLock {
      [$0.glibc, $0.lacksLocale ? DatabaseObservation.missingLocale : nil].compactMap(\.self)
        + $0.dependencies
    }
  }

  /// Changes with `responsiveness`, `findings` and `awaitsResult`, except at the server's exit, which the observer reports.
  struct Summary: Equatable {
    var responsiveness: DatabaseObservation.Responsiveness
    var findings: [ServerFinding]
    var probedServer: ServerProcess?
    var faults: Int
  }

  nonisolated var summary: Summary {
    let results = results.withLock { $0 }
    return Summary(
      responsiveness: responsiveness, findings: findings,
      probedServer: results.isProbed ? results.server : nil,
      faults: min(results.fault?.count ?? 0, Self.failuresUntilReported))
  }

  nonisolated func tick() { results.withLock { $0.pendingTicks? += 1 } }

  /// Probes until cancelled.
  ///
  /// - Parameter isIdle: see `IdleWatch`.
  func run(isIdle: @Sendable () -> Bool) async {
    while !Task.isCancelled {
      results.withLock { $0.pendingTicks = $0.pendingTicks ?? 0 }
      let free = Directory.freeBytes(of: directory.data) ?? Directory.freeBytes(of: directory.path)
      results.withLock { $0.isDiskFull = free.map { $0 < Self.minimumFreeBytes } ?? false }
      if let isOutOfConnections = probe(isIdle: isIdle()) {
        results.withLock {
          $0.pendingTicks = nil
          $0.isOutOfConnections = isOutOfConnections
        }
      }
      if let server = results.withLock({ $0.server?.identity }), server != glibcReadFor {
        let version = await MachineAudit.glibc()
        results.withLock { $0.glibc = version }
        if version != nil { glibcReadFor = server }
      }
      await nextTick(of: .seconds(2))
    }
  }

  /// Whether the server is out of connections; nil if it has failed the probe.
  private func probe(isIdle: Bool) -> Bool? {
    let hasPaused = passedAt.map { .now - $0 >= Self.idleSessionInterval } ?? false
    if isIdle, passedAt != nil, !hasPaused, passesWithoutSession() { return false }
    passedAt = nil
    guard let server = ServerProcess.running(in: directory.data), server.status == "ready" else {
      return false
    }
    if results.withLock({ $0.server?.identity }) != server.identity {
      opening = nil
      probes = 0
      results.withLock {
        $0.server = server
        $0.fault = nil
        $0.audit = []
        $0.retention = []
        $0.isProbed = false
      }
    }
    do {
      try probeSite(of: server, forcingAudit: hasPaused)
      results.withLock { $0.isProbed = true }
      if !isOwnerOutOfConnections, results.withLock({ $0.fault == nil }) { passedAt = .now }
      return isOwnerOutOfConnections
    } catch PostgresError.connectionRefused(let code, let message), PostgresError.queryFailed(
      let code, let message)
    {
      let finding = DamageRule.finding(code: code, message: message, database: database) {
        (try? Connection(to: server)).flatMap { DamageRule.catalogEntry(of: database, $0) }
      }
      let lacksLocale = DamageRule.isAboutLocale(message)
      if lacksLocale { results.withLock { $0.lacksLocale = true } }
      // A failover helps a primary without its locale, but a new copy does not help a standby.
      if let finding, !lacksLocale || !directory.isMarkedAsStandby {
        results.withLock {
          $0.fault = (finding, ($0.fault?.count ?? 0) + 1)
          $0.isProbed = true
        }
      }
    } catch {
      // A timeout or a lost connection is no evidence of damage.
    }
    do {
      try writes.run(on: Connection(to: server, within: .seconds(60)))
      return false
    } catch PostgresError.connectionRefused(code: "53300", _) {
      // Sessions also pile up behind a stalled disk.
      return writes.syncsFile() ? true : nil
    } catch PostgresError.queryFailed(let code, _) where !Self.serverFaults.contains(where: code.hasPrefix) {
      // The server answers, and neither a restart nor its secondary would answer differently.
      return writes.syncsFile() ? false : nil
    } catch PostgresError.connectionRefused(code: "57P03", _) {
      // It is recovering or shutting down, which the observer reports.
      return false
    } catch {
      return ServerProcess.running(in: directory.data) == server ? nil : false
    }
  }

  private var writes: WriteProbe { WriteProbe(directory: directory) }

  /// A session costs the server a process, which has to read the catalogs.
  private func passesWithoutSession() -> Bool {
    guard let server = results.withLock({ $0.server }) else { return false }
    return server.awaitsConnections && writes.syncsFile()
  }

  private func probeSite(of server: ServerProcess, forcingAudit: Bool) throws {
    let options = Self.siteOptions + ["lock_timeout=500ms"]
    let connection = try opening ?? Connection(opening: server, database: database, options: options)
    opening = nil
    do {
      try connection.finishConnecting(within: .milliseconds(500))
    } catch PostgresError.timeout(let message) {
      opening = connection
      throw PostgresError.timeout(message)
    }
    results.withLock { $0.lacksLocale = false }
    var isPrimary = true
    do {
      isPrimary = try writes.run(on: connection)
      results.withLock {
        $0.fault = nil
        $0.pendingTicks = nil
      }
    } catch PostgresError.queryFailed(Self.outOfTransactionIDs, _) where writes.syncsFile() {
      results.withLock {
        $0.fault = (Wraparound.refusal, Self.failuresUntilReported)
        $0.pendingTicks = nil
      }
    }
    defer { probes += 1 }
    let isAuditDue = forcingAudit || probes % Self.probesPerAudit == 0
    if isAuditDue || isOwnerOutOfConnections {
      isOwnerOutOfConnections = (try? connection.query(Self.ownerIsOutOfConnections))?.isEmpty == false
    }
    guard isAuditDue else { return }
    audit(connection, isPrimary: isPrimary)
    if let found = try? MachineAudit.dependencies(connection) { results.withLock { $0.dependencies = found } }
  }

  private func audit(_ connection: Connection, isPrimary: Bool) {
    // After a failed audit the last findings stay.
    if let found = try? RetentionAudit.findings(connection, isPrimary: isPrimary) {
      results.withLock { $0.retention = found }
    }
    // A standby has the same catalogs.
    guard
      let audit = isPrimary
        ? (try? CatalogAudit.findings(connection)
          + passwordAudit.findings(connection, against: settingsRecord)
          + (settingsRecord.setup?.findings(connection) ?? [])) : []
    else { return }
    results.withLock { $0.audit = audit }
    if isPrimary, let applied = settingsRecord.setup, (try? applied.hasDrifted(connection)) == true {
      settingsRecord.noteDrift(of: applied)
    }
  }
}
