internal import Cluster
internal import Glibc
internal import Logging
internal import Quantities

extension Steps {
  /// Carries out the maintenance steps that need exclusive use of the server.
  func maintain(_ step: MaintenanceStep, _ action: DatabaseAction, _ tools: Tools) async throws {
    switch step {
    case .convert(let upgrade, let version):
      guard directory.maintenance.convertedFor != upgrade else { return }
      try await refusingOnFailure { try await convert(upgrade, to: version, action, tools) }
    case .cleanUp: try await endConversion()
    case .exchange(let outgoing): try await exchange(outgoing, action, tools)
    case .check, .discard, .tuneTables, .vacuum, .checkpoint, .endBlockingReaders:
      preconditionFailure("background steps are not queued")
    }
  }

  /// Tests all that can be tested while the old server runs.
  func checkUpgrade(to version: Int, _ action: DatabaseAction) async throws {
    try await refusingOnFailure {
      let old = try await configuration.tools(for: directory.data)
      let new = try await configuration.tools(version: version)
      try checkRoomForCopy()
      let scratch = UpgradeDirectory(path: directory.upgradeCheck, old: old, new: new)
      defer { try? scratch.remove() }
      try await prepare(scratch, action)
      try await scratch.withServer(on: scratch.data, new) { _ in }
      if action.specification.backup != nil { try await checkBackups(of: scratch, version: version) }
      guard !directory.isMarkedAsStandby else { return }
      try await scratch.upgrade(from: directory, port: action.specification.port, ["--check"])
    }
  }

  /// An upgrade must not end the database's backups, so pgBackRest has to accept the new version's empty cluster.
  private func checkBackups(of scratch: UpgradeDirectory, version: Int) async throws {
    let program = PgBackRest.program(binaries: configuration.binaries)
    do {
      try await Tools(binaries: String(program.dropLast("/pgbackrest".count)), owner: scratch.new.owner).run(
        "pgbackrest",
        [
          "--no-config", "--stanza=check", "--pg1-path=" + scratch.data, "--repo1-path=\(scratch.path)/repo",
          "--lock-path=\(scratch.path)/lock", "--log-level-file=off", "--no-online", "stanza-create",
        ], in: scratch.path)
    } catch PostgresError.toolFailed(_, _, let message) {
      throw PostgresError.upgradeFailed(
        reason: "\(program) cannot back up Postgres \(version): \(PgBackRestFailure(log: message))")
    }
  }

  private func convert(_ upgrade: UInt64, to version: Int, _ action: DatabaseAction, _ old: Tools)
    async throws
  {
    let began = ContinuousClock.now
    let work = UpgradeDirectory(
      path: directory.conversion, old: old, new: try await configuration.tools(version: version))
    _ = try await identifiedData(action, old)
    try await endConversion()
    try checkRoomForCopy()
    try await prepare(work, action)
    do { try await stop() } catch PostgresError.stoppedHard {
      // The recovery below makes up for it.
    }
    try removeStaleLocks(directory.data)
    if try await !old.controlData(of: directory.data).isCleanlyShutDown {
      try await work.withServer(on: directory.data, old) { _ in }
    }
    logger.notice("database \(database): converting to Postgres \(version)")
    let jobs = ["--jobs", "\(min(8, sysconf(Int32(_SC_NPROCESSORS_ONLN))))"]
    try await work.upgrade(from: directory, port: action.specification.port, ["--copy"] + jobs)
    // This also proves that the new server starts. From 18 on, `pg_upgrade` carries most statistics over.
    try await work.withServer(on: work.data, work.new) { server in
      try await work.new.run(
        "vacuumdb",
        [
          "--host", work.path, "--port", server.port, "--username", "postgres", "--all", "--analyze-only",
          "--quiet",
        ]
          + jobs + (version >= 18 ? ["--missing-stats-only"] : []), in: work.path)
    }
    let identifier = try await work.new.controlData(of: work.data).systemIdentifier
    reportEdits()
    reportLosses(of: LocalFiles(in: directory.data), in: work.data)
    try directory.record(conversion: upgrade, systemIdentifier: identifier)
    logger.notice("database \(database): converted to Postgres \(version) in \(ContinuousClock.now - began)")
  }

  /// Makes an empty cluster of the new version, with the database's own configuration.
  private func prepare(_ work: UpgradeDirectory, _ action: DatabaseAction) async throws {
    let owner = work.new.owner
    try work.remove()
    try Directory.make(work.path, mode: 0o700, owner: owner)
    try await work.new.run(
      "initdb",
      [
        "--pgdata", work.data, "--username", "postgres", "--encoding", "UTF8", "--locale", "C.UTF-8",
        "--data-checksums", "--auth", "reject", "--no-sync", "--no-instructions",
      ], in: work.path)
    // `pg_upgrade` leaves the settings of `ALTER SYSTEM` behind.
    if let text = DurableFile.text(directory.data + "/postgresql.auto.conf") {
      try DurableFile.write(text, to: work.data + "/postgresql.auto.conf", mode: 0o600, owner: owner)
    }
    if LockLogging.isEnabled(in: directory.data) { try LockLogging.enable(in: work.data, owner: owner) }
    try configure(work.data, for: action, role: .primary(synchronousStandby: nil), owner: owner)
  }

  private func checkRoomForCopy() throws {
    let size = directory.dataBytes
    // Beside the tables: the new catalogs and WAL.
    let needed = size + size / 20 + (100 << 20)
    guard let free = Directory.freeBytes(of: directory.path), needed > free else { return }
    throw PostgresError.upgradeFailed(
      reason:
        "a second copy of the data needs \(SizeText(bytes: needed)) on the disk of \(directory.path), and "
        + "\(SizeText(bytes: free)) are free")
  }

  /// Ends what a conversion has left running, even that of a manager that was killed, and deletes its files.
  private func endConversion() async throws {
    guard Directory.exists(directory.conversion) else { return }
    for path in [directory.conversion, directory.conversion + "/data"] {
      try ServerProcess.kill(allIn: path)
    }
    if DurableFile.text(directory.data + "/postmaster.opts")?.contains(directory.conversion) == true {
      try await stop(isUrgent: true)
    }
    try directory.removeConversion()
  }

  /// Moves the data with the system identifier `outgoing` away and installs the desired data. A crash between
  /// the two renames leaves no data in use, and the step is repeated.
  private func exchange(_ outgoing: UInt64, _ action: DatabaseAction, _ tools: Tools) async throws {
    if !directory.isEmpty {
      let found = try await tools.controlData(of: directory.data).systemIdentifier
      if found == action.systemIdentifier { return }
      guard found == outgoing, let version = DatabaseDirectory.version(of: directory.data) else {
        throw PostgresError.foreignData(directory: directory.data, expected: outgoing, found: found)
      }
      try await stop(isUrgent: true)
      let target = directory.directory(of: .init(version: version, systemIdentifier: found))
      try Directory.move(directory.data, to: target)
      logger.notice("database \(database): the data of Postgres \(version) is kept in \(target)")
    }
    settingsRecord.password = nil
    hasUnknownPassword = true
    rejected = nil
    settingsRecord.setup = nil
    await trial.reset()
    let seen = directory.maintenance
    if let copy = seen.kept.first(where: { $0.systemIdentifier == action.systemIdentifier }) {
      try Directory.move(directory.directory(of: copy), to: directory.data)
    } else if let converted = seen.converted, converted.systemIdentifier == action.systemIdentifier {
      try Directory.move(directory.conversion + "/data", to: directory.data)
    }
    try directory.removeConversion()
  }

  /// Another attempt would only prolong the outage, so every failure but a cancellation is final.
  private func refusingOnFailure(_ body: () async throws -> Void) async throws {
    do {
      try await body()
    } catch {
      try Task.checkCancellation()
      throw PostgresError.upgradeFailed(reason: "\(error)")
    }
  }
}
