internal import Cluster
internal import Glibc
internal import Support

/// Renews the repository's `IdleRecord` while the primary's unfinished segment holds no commit. The record takes the path
/// of a segment, as often as `archive_timeout` would send one, so it also shows a repository that fails.
struct IdleRecorder: Sendable {
  private static let defaultInterval = Duration.seconds(60)
  private static let retryInterval = Duration.seconds(15)
  /// `SizeOfXLogLongPHD`: a segment's first record begins after it.
  private static let headerBytes: UInt64 = 40

  private let database: String
  private let configuration: PostgresServer.Configuration
  private let session: BackupSession
  private var dueAt = ContinuousClock.now
  /// The name of the unfinished segment at the last attempt.
  private var segment: String?
  /// The segment has no commit up to here.
  private var scanned: LSN?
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
    guard let (end, interval) = try? readPrimary() else { return }
    dueAt = began + interval
    let start = LSN(number * history.segmentBytes)
    guard end.timeline == history.timeline, end.position.rawValue / history.segmentBytes == number,
      await hasNoCommit(in: name, from: start, to: end, isolation: isolation)
    else { return }
    var record = end
    record.position = start
    do {
      try await store(record, with: pgBackRest())
      failure = nil
    } catch {
      guard !Task.isCancelled else { return }
      failure = "\(error)"
      dueAt = min(dueAt, .now + Self.retryInterval)
    }
  }

  private func readPrimary() throws -> (end: IdleRecord, interval: Duration)? {
    guard let connection = try session.connectToPrimary()?.connection,
      let end = try session.endOfPrimaryWAL(connection)
    else { return nil }
    let seconds = try connection.query(
      "SELECT nullif(extract(epoch FROM current_setting('archive_timeout')::interval)::int, 0)"
    ).first?[0]
    return (end, seconds.flatMap { Int($0) }.map { .seconds($0) } ?? Self.defaultInterval)
  }

  /// False too if the WAL cannot be read.
  private mutating func hasNoCommit(
    in name: String, from start: LSN, to end: IdleRecord, isolation: isolated (any Actor)?
  ) async -> Bool {
    guard end.position != scanned, end.position.rawValue > start.rawValue + Self.headerBytes else {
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

  private func store(_ record: IdleRecord, with tool: PgBackRest) async throws {
    let files = BackupFiles(dataDirectory: configuration.dataDirectory, database: database)
    let file = files.path + "/" + IdleRecord.fileName
    try DurableFile.write(record.text, to: file)
    let options = ["--stanza=" + (tool.settings.stanza ?? ""), "--io-timeout=15"]
    try await withDeadline(.seconds(BackupFiles.archiveSeconds), throwing: tool.silence) {
      try await tool.run("archive-push", options, parameters: [file])
    }
  }
}
