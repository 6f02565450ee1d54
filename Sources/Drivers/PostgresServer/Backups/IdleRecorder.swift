internal import Cluster
internal import Glibc
internal import Support

/// Renews the repository's `IdleRecord`. If the primary's unfinished segment holds commits, it first stores the
/// `OpenSegment`. The record takes the path of a segment, so it also shows a repository that fails.
struct IdleRecorder: Sendable {
  /// The primary's state at one moment.
  private struct Reading {
    var end: IdleRecord
    /// The value of `IdleRecord.lastNeededSegment` for `end`.
    var lastNeededSegment: UInt64
    /// The server's `archive_timeout`; nil if that is off.
    var timeout: Duration?
  }

  /// With the audit's tick and the upload, a commit is stored within `promisedDelay`.
  private static let longestInterval = Duration.seconds(50)
  /// An `archive_timeout` up to this leaves the commits to Postgres' archiver.
  private static let promisedDelay = Duration.seconds(60)
  private static let retryInterval = Duration.seconds(15)
  private static let samplingInterval = Duration.seconds(30)

  private let database: String
  private let configuration: PostgresServer.Configuration
  private let session: BackupSession
  private var dueAt = ContinuousClock.now
  /// A new segment does not bring this forward: a busy server begins one every few seconds.
  private var commitsDueAt = ContinuousClock.now
  /// The name of the unfinished segment at the last attempt.
  private var segment: String?
  /// The segment has no commit up to here.
  private var scanned: LSN?
  /// The record that was stored last.
  private var stored: IdleRecord?
  /// An earlier end of the WAL, which becomes the record once the repository has the segments that it needs.
  private var sample: Reading?
  /// Each record that `renew` stores puts this off, so a quiet server is not asked twice.
  private var sampleDueAt = ContinuousClock.now
  /// Why the repository has refused the last record. It ends when the repository accepts a record or a segment.
  private(set) var failure: FailureText?

  init(database: String, configuration: PostgresServer.Configuration, session: BackupSession) {
    self.database = database
    self.configuration = configuration
    self.session = session
  }

  /// Does nothing unless a record is due.
  ///
  /// - Parameter number: the repository has all segments before it.
  mutating func renew(
    atSegment number: UInt64, of history: RecoveryPath, with pgBackRest: @Sendable () throws -> PgBackRest,
    isolation: isolated (any Actor)? = #isolation
  ) async {
    let name = history.name(ofSegment: number)
    if name != segment {
      segment = name
      scanned = nil
      failure = nil
      dueAt = .now
    }
    guard dueAt <= .now else { return }
    let began = ContinuousClock.now
    dueAt = began + Self.retryInterval
    // Without evidence there is no record. The health probe reports a server that does not answer.
    guard let reading = try? readPrimary(on: history) else { return }
    let end = reading.end
    dueAt = began + min(reading.timeout ?? Self.longestInterval, Self.longestInterval)
    let start = LSN(number * history.segmentBytes)
    guard end.timeline == history.timeline, end.position.rawValue / history.segmentBytes == number else {
      return
    }
    guard end.position > start || reading.lastNeededSegment < number else {
      // The last finished segment may end inside a WAL record, whose rest is not flushed yet.
      dueAt = min(dueAt, began + Self.retryInterval)
      return
    }
    let storesCommits = reading.timeout.map { $0 > Self.promisedDelay } ?? true
    let isIdle = await hasNoCommit(in: name, from: start, to: end, isolation: isolation)
    guard isIdle || storesCommits else { return }
    guard isIdle || commitsDueAt <= began else {
      dueAt = commitsDueAt
      return
    }
    do {
      let tool = try pgBackRest()
      if storesCommits, try await hasForeignWAL(beside: end, of: history, with: tool) {
        // The archive command writes this file too.
        return try DurableFile.write(
          "\(tool.settings.stanza ?? "") \(name)\n", to: files.conflict, owner: tool.owner)
      }
      if isIdle {
        var record = end
        record.position = start
        try await store(record, with: tool)
        stored = record
        sampleDueAt = dueAt
      } else if end.position.rawValue - start.rawValue > OpenSegment.largestBytes {
        _ = try session.connectToPrimary()?.connection.query("SELECT pg_switch_wal()", within: .seconds(30))
        commitsDueAt = dueAt
      } else {
        try await storeOpenSegment(upTo: end.position, of: history, with: tool)
        if end.endsWALRecord {
          try await store(end, with: tool)
          stored = end
          sampleDueAt = dueAt
        } else {
          // No replay of the copy may reach this position. Postgres flushes the rest within 15 s.
          dueAt = began + Self.retryInterval
        }
        commitsDueAt = dueAt
      }
      failure = nil
    } catch {
      guard !Task.isCancelled else { return }
      failure = "\(error)"
      dueAt = min(dueAt, .now + Self.retryInterval)
    }
  }

  /// Keeps the record moving while the primary is busy, and `renew` finds no moment at which the repository has all WAL.
  ///
  /// - Parameters:
  ///   - number: the first segment that is not finished.
  ///   - unconfirmed: the earlier files that the repository may lack.
  mutating func followSegments(
    before number: UInt64, except unconfirmed: [String], of history: RecoveryPath,
    with pgBackRest: @Sendable () throws -> PgBackRest, isolation: isolated (any Actor)? = #isolation
  ) async {
    guard sampleDueAt <= .now else { return }
    var archived: IdleRecord?
    if let sample, sample.end.timeline == history.timeline, stored.map(sample.end.isLater) ?? true {
      let name = history.name(ofSegment: sample.lastNeededSegment)
      guard sample.lastNeededSegment < number, unconfirmed.allSatisfy({ $0 > name }) else { return }
      archived = sample.end
    }
    sampleDueAt = .now + Self.samplingInterval
    sample = try? readPrimary(on: history)
    guard let archived, let end = sample?.end, end.timeline == history.timeline else { return }
    do {
      let tool = try pgBackRest()
      guard try await !hasForeignWAL(beside: end, of: history, with: tool) else { return }
      try await store(archived, with: tool)
      stored = archived
    } catch {
      // The next sample takes its place. The segments of a busy primary show a repository that fails.
    }
  }

  private func readPrimary(on history: RecoveryPath) throws -> Reading? {
    guard let connection = try session.connectToPrimary()?.connection,
      let end = try session.endOfPrimaryWAL(connection)
    else { return nil }
    let row = try connection.query(
      """
      SELECT pg_current_wal_insert_lsn(),
        nullif(extract(epoch FROM current_setting('archive_timeout')::interval)::int, 0)
      """
    ).first
    guard let row, let inserted = row[0].flatMap({ LSN($0) }) else { return nil }
    return Reading(
      end: end,
      lastNeededSegment: end.lastNeededSegment(inserted: inserted, segmentBytes: history.segmentBytes),
      timeout: row[1].flatMap { Int($0) }.map { Duration.seconds($0) })
  }

  /// False too if the WAL cannot be read.
  private mutating func hasNoCommit(
    in name: String, from start: LSN, to end: IdleRecord, isolation: isolated (any Actor)?
  ) async -> Bool {
    guard end.position != scanned, end.position.rawValue > start.rawValue + IdleRecord.segmentHeaderBytes
    else {
      return end.position == scanned || end.position == start
    }
    let directory = session.data + "/pg_wal"
    guard beginsWithRecord(directory + "/" + name), let version = session.majorVersion,
      let transactions = try? await configuration.tools(version: version).run(
        "pg_waldump",
        [
          "--path", directory, "--timeline", String(end.timeline), "--start", start.description,
          "--end", end.position.description, "--rmgr", "Transaction", "--limit", "1",
        ], in: "/"), transactions.isEmpty
    else { return false }
    scanned = end.position
    return true
  }

  /// `pg_waldump` skips the rest of a record from the segment before, which may be a commit.
  private func beginsWithRecord(_ path: String) -> Bool {
    let file = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
    guard file >= 0 else { return false }
    defer { close(file) }
    // `xlp_info`, whose lowest bit is `XLP_FIRST_IS_CONTRECORD`.
    var flags: UInt16 = 0
    return pread(file, &flags, 2, 2) == 2 && flags & 1 == 0
  }

  /// Whether the repository has WAL that this server did not write, as after its machine has returned to a snapshot.
  /// pgBackRest refuses to overwrite a closed segment, but not the copy of an open one.
  private func hasForeignWAL(beside end: IdleRecord, of history: RecoveryPath, with tool: PgBackRest)
    async throws -> Bool
  {
    try await withDeadline(.seconds(BackupFiles.archiveSeconds), throwing: tool.silence) {
      guard let found = try await fetchRecord(with: tool), found != stored, found.timeline >= end.timeline
      else { return false }
      if found.timeline > end.timeline || found.position > end.position { return true }
      let start = LSN(end.position.rawValue / history.segmentBytes * history.segmentBytes)
      guard found.position > start else { return false }
      return try await OpenSegment.differs(
        upTo: found.position, of: history, from: session.data, in: files.path + "/open", with: tool)
    }
  }

  /// The stored record, or nil if the repository has no intact record. A repository that cannot be read
  /// throws.
  private func fetchRecord(with tool: PgBackRest) async throws -> IdleRecord? {
    let file = files.state + "/" + IdleRecord.fileName
    do {
      let isFound = try await tool.fetch(
        IdleRecord.fileName, of: tool.settings.stanza ?? "", for: session.data, to: file)
      return isFound ? DurableFile.text(file).flatMap(IdleRecord.init) : nil
    } catch let error as BackupError where error.cause.isDamage {
      return nil
    }
  }

  private func storeOpenSegment(upTo end: LSN, of history: RecoveryPath, with tool: PgBackRest) async throws {
    let archive = try await OpenSegment.pack(
      upTo: end, of: history, from: session.data, in: files.state, with: tool)
    defer { unlink(archive) }
    try await push(archive, with: tool)
  }

  private var files: BackupFiles {
    BackupFiles(dataDirectory: configuration.dataDirectory, database: database)
  }

  private func store(_ record: IdleRecord, with tool: PgBackRest) async throws {
    let file = files.path + "/" + IdleRecord.fileName
    try DurableFile.write(record.text, to: file)
    try await push(file, with: tool)
  }

  private func push(_ file: String, with tool: PgBackRest) async throws {
    let options = ["--stanza=" + (tool.settings.stanza ?? ""), "--io-timeout=15"]
    try await withDeadline(.seconds(BackupFiles.archiveSeconds), throwing: tool.silence) {
      try await tool.run("archive-push", options, parameters: [file])
    }
  }
}
