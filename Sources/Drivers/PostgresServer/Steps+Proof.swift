internal import Cluster
internal import Logging
internal import Support

// Data is replaced only by data that has proven itself. Neither `pg_basebackup` nor `pg_rewind` notices that the primary
// has lost a file.

extension Steps {
  /// Starts a server on a finished copy, which takes no clients, and runs the health probe there.
  ///
  /// - Returns: false if the site's database was dropped or closed, or this machine lacks its locale.
  /// - Throws: if the server does not start, or the probe fails for any other reason.
  func passesProbe(
    _ target: String, _ action: DatabaseAction, following upstream: DatabaseAction.Upstream, _ tools: Tools
  ) async throws -> Bool {
    let server = try await startOnTrial(target, action, following: upstream, tools)
    // A copy may have taken hours, so an answer that proves nothing is asked for again.
    let passes = try await retry(every: .seconds(1), within: .seconds(300)) {
      try probe(server)
    } while: { error in
      if case PostgresError.damagedPrimary = error { return false }
      return server.isAlive && !(error is CancellationError)
    }
    do {
      try await shutDown(server, in: target)
    } catch PostgresError.stoppedHard {
      // A standby recovers at every start.
    }
    try await finish(target, action, following: upstream, tools)
    return passes
  }

  /// Ends a server on trial that has outlived its manager.
  func endOrphanedTrial() throws {
    if ServerProcess.running(in: directory.cloning) != nil {
      try ServerProcess.kill(allIn: directory.cloning)
    }
  }

  /// A standby may need further WAL before it takes connections. This one streams it without the standby's name and slot:
  /// commits must not wait for it, and the old data needs the slot where it is.
  private func startOnTrial(
    _ target: String, _ action: DatabaseAction, following upstream: DatabaseAction.Upstream, _ tools: Tools
  ) async throws -> ServerProcess {
    var settings = settings(action, role: .standby(upstream: nil), in: target)
    settings.primaryLimits = try await tools.controlData(of: target).limits
    let source = ServerSettings.connectionText(settings.copyConnection(to: upstream))
    let text = try settings.text() + settings.line("primary_conninfo", source) + "\n"
    try DurableFile.write(text, to: target + "/tercet.conf", mode: 0o600, owner: tools.owner)
    let mark = ServerLog.mark(in: directory.log)
    do {
      try await start(tools, data: target, overrides: "-c listen_addresses=")
    } catch PostgresError.stillStarting {
      logger.notice("database \(database): the finished copy replays its WAL before it is tested")
    }
    var server: ServerProcess?
    try await waitUntil(every: .milliseconds(500)) { [log = directory.log] in
      server = ServerProcess.running(in: target)
      return server == nil || server?.status == "ready" || ServerLog.showsRemovedWAL(in: log)
    }
    guard let server, server.status == "ready" else {
      throw PostgresError.startFailed(
        database: database, log: ServerLog.diagnostics(since: mark, in: directory.log))
    }
    return server
  }

  private func probe(_ server: ServerProcess) throws -> Bool {
    do {
      let connection = try Connection(opening: server, database: database, options: HealthProbe.siteOptions)
      try connection.finishConnecting(within: .seconds(60))
      _ = try connection.query(WriteProbe.statement(forcingCommit: false), within: .seconds(60))
      return true
    } catch PostgresError.connectionRefused(let code, let message), PostgresError.queryFailed(
      let code, let message)
    {
      let finding = DamageRule.finding(code: code, message: message, database: database) {
        (try? Connection(to: server)).flatMap { DamageRule.catalogEntry(of: database, $0) }
      }
      guard let finding else { throw PostgresError.queryFailed(code: code, message: message) }
      guard finding.kind == .damaged, !DamageRule.isAboutLocale(message) else { return false }
      throw PostgresError.damagedPrimary(message)
    }
  }

  /// A rewind cannot keep the old data, so the primary has to show its catalogs' files just before it. If the site's
  /// database keeps the replication role out, the primary's own probe is the evidence: `DatabaseCopies.verdict`.
  func checkPrimary(_ upstream: DatabaseAction.Upstream, _ action: DatabaseAction) throws {
    let source = settings(action, role: .standby(upstream: upstream)).probeConnection(to: upstream)
    func connect(to name: String) throws -> Connection {
      try Connection(source + [("dbname", name)], within: .seconds(5))
    }
    let lost: String?
    do {
      lost = try connect(to: database).query(Self.lostCatalogFile, within: .seconds(10)).first?[0]
    } catch PostgresError.connectionRefused(let code, let message), PostgresError.queryFailed(
      let code, let message)
    {
      let answer = DamageRule.answerToOrdinaryRole(code: code, message: message) {
        (try? connect(to: "postgres")).flatMap { DamageRule.catalogEntry(of: database, $0) }
      }
      switch answer {
      case .intact: return
      case .damaged: throw PostgresError.damagedPrimary(message)
      case .unknown: throw PostgresError.uncheckedPrimary(message)
      }
    } catch {
      throw PostgresError.uncheckedPrimary("\(error)")
    }
    if let lost { throw PostgresError.damagedPrimary("the catalog's file \(lost) is missing or empty") }
  }

  /// The query looks at the files, because a server answers from its buffers long after it has lost one.
  private static let lostCatalogFile = """
    SELECT pg_relation_filepath(oid) FROM pg_class
    WHERE CASE WHEN oid < 16384 AND relkind IN ('r', 'i') AND relpages > 0 THEN pg_relation_size(oid) = 0 END
    """
}
