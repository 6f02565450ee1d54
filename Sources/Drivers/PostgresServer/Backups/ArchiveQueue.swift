internal import Cluster
internal import Glibc
internal import Support

/// A server's `archive_status` directory: the WAL files that wait for its archiver, and those that it has marked done.
struct ArchiveQueue: Sendable {
  private let data: String

  init(data: String) { self.data = data }

  var path: String { data + "/pg_wal/archive_status" }
  /// Oldest first.
  var waiting: [String] { names(endingIn: ".ready") }
  var done: [String] { names(endingIn: ".done") }

  private func names(endingIn suffix: String) -> [String] {
    Directory.names(in: path).filter { $0.hasSuffix(suffix) }.map { String($0.dropLast(suffix.count)) }
  }

  /// How many segments may be queued again. pgBackRest drops WAL while the queue is above its limit, so half stays free.
  func capacity(_ settings: BackupSettings) -> Int {
    let limit = min(UInt64(settings.queueLimitBytes), (Directory.freeBytes(of: data) ?? .max) / 2)
    return Int(min(64, max(2, limit / 2 / (16 << 20))))
  }

  /// Returns false if the server no longer has the file.
  @discardableResult
  func requeue(_ name: String) -> Bool { rename("\(path)/\(name).done", "\(path)/\(name).ready") == 0 }

  func markDone(_ name: String) { rename("\(path)/\(name).ready", "\(path)/\(name).done") }

  /// Removes the status of files that are gone. pgBackRest archives nothing while such a file is in the queue.
  func removeOrphans() {
    for status in Directory.names(in: path) {
      let name = status.split(separator: ".").dropLast().joined(separator: ".")
      if access("\(data)/pg_wal/\(name)", F_OK) != 0, errno == ENOENT { unlink("\(path)/\(status)") }
    }
  }

  /// Whether the server has the finished file but no status for it. That happens on a standby that loses its
  /// primary while it receives the padding after a segment switch.
  func lacksStatus(_ name: String) -> Bool {
    let exists = { access($0, F_OK) == 0 }
    return exists("\(data)/pg_wal/\(name)") && !exists("\(path)/\(name).ready")
      && !exists("\(path)/\(name).done")
  }

  /// Queues a file that lacks a status. Returns whether it did.
  func add(_ name: String, owner: Owner?) -> Bool {
    let file = open("\(path)/\(name).ready", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
    guard file >= 0 else { return false }
    defer { close(file) }
    return owner.map { fchown(file, $0.user, $0.group) == 0 } ?? true
  }

  /// Commits and ends the current segment, which wakes the archiver. Returns the segment's name.
  @discardableResult
  func closeSegment(_ connection: Connection) throws -> String {
    _ = try connection.query("SELECT pg_current_xact_id()", within: .seconds(30))
    return try connection.query("SELECT pg_walfile_name(pg_switch_wal())", within: .seconds(30)).first?[0]
      ?? ""
  }

  /// Closes the current segment, and waits until the archiver is done with it and all before it.
  func flush(
    _ connection: Connection, files: BackupFiles, pgBackRest: PgBackRest,
    isolation: isolated (any Actor)? = #isolation
  ) async throws {
    var failure = FileState(files.failure)
    var failures = 0
    let segment = try closeSegment(connection)
    var oldest = ""
    var movedAt = ContinuousClock.now
    try await waitUntil(every: .milliseconds(40)) {
      guard let first = waiting.first, first <= segment else { return true }
      if first != oldest {
        oldest = first
        movedAt = .now
      }
      if let latest = FileState(files.failure), latest != failure {
        failure = latest
        failures = failures + 1
      }
      // The first failure may be that of an attempt from before the stanza existed.
      guard failures < 2, .now - movedAt < .seconds(BackupFiles.archiveSeconds + 15) else {
        let reason = DurableFile.text(files.failure).map(pgBackRest.explain) ?? "see the Postgres log"
        throw BackupError("WAL cannot be archived: \(reason)")
      }
      return false
    }
  }
}
