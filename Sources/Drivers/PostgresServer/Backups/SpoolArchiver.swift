internal import Cluster
internal import Logging
internal import Support
internal import Synchronization

/// Archives a database's `ArchiveSpool`, and the queue of a former primary that stays stopped, as on a drained node.
actor SpoolArchiver {
  struct Finding: Hashable, Sendable {
    var waiting = 0
    var failure: FailureText?
  }

  nonisolated let work: SpoolWork
  private nonisolated let published = Mutex(Finding())
  private let configuration: PostgresServer.Configuration
  private let spool: ArchiveSpool
  private let logger: Logger
  private let changed: @Sendable () -> Void
  private nonisolated let executor: QueueExecutor
  private let began = ContinuousClock.now
  private var progressedAt = ContinuousClock.now

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }
  nonisolated var finding: Finding { published.withLock { $0 } }

  /// The primary reports an unreachable repository at once.
  private static let longestWait = Duration.seconds(3 * BackupFiles.archiveSeconds)
  /// A manager that catches up with the log may not know a stanza yet.
  private static let unknownStanzaLifetime = Duration.seconds(3_600)

  init(
    _ work: SpoolWork, configuration: PostgresServer.Configuration, logger: Logger,
    changed: @escaping @Sendable () -> Void
  ) {
    self.work = work
    self.configuration = configuration
    self.logger = logger
    self.changed = changed
    spool = ArchiveSpool(
      directory: DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: work.database),
      files: BackupFiles(dataDirectory: configuration.dataDirectory, database: work.database))
    executor = QueueExecutor(label: "postgres.spool.\(work.database)")
  }

  /// Works until it is cancelled.
  func run() async {
    repeat {
      do {
        try await drain()
      } catch {
        guard .now - progressedAt > Self.longestWait, !Task.isCancelled else { continue }
        publish(Finding(waiting: finding.waiting, failure: "\(error)"))
      }
    } while await nextTick(of: .seconds(2))
  }

  private var waiting: [ArchiveSpool.Segment] {
    (spool.spooled + (work.isIdle ? spool.queued : [])).filter { work.stanzas.contains($0.stanza) }
  }

  private func drain() async throws {
    if .now - began > Self.unknownStanzaLifetime {
      for segment in spool.spooled where !work.stanzas.contains(segment.stanza) { spool.remove(segment) }
    }
    var rest = waiting
    publish(Finding(waiting: rest.count, failure: rest.isEmpty ? nil : finding.failure))
    while let segment = rest.first {
      // As in the archive command, only the server's own timeline shows another history.
      let isInherited = rest.contains {
        $0.stanza == segment.stanza && $0.name.prefix(8) > segment.name.prefix(8)
      }
      if try await push(segment) || isInherited {
        spool.remove(rest.removeFirst())
      } else {
        logger.error(
          "database \(work.database): history \(segment.stanza) has another \(segment.name), so this node's WAL from there on is not archived"
        )
        for other in rest where other.stanza == segment.stanza { spool.remove(other) }
        rest.removeAll { $0.stanza == segment.stanza }
      }
      progressedAt = .now
      publish(Finding(waiting: rest.count))
    }
    progressedAt = .now
  }

  /// Returns false if the repository has other content under the segment's name.
  private func push(_ segment: ArchiveSpool.Segment) async throws -> Bool {
    try Task.checkCancellation()
    let tool = try PgBackRest(work.settings, spool.files, writing: "spool.conf", configuration)
    let file = spool.path(of: segment)
    do {
      try await withDeadline(.seconds(BackupFiles.archiveSeconds), throwing: tool.silence) {
        try await tool.run("archive-push", ["--stanza=" + segment.stanza], parameters: [file])
      }
      return true
    } catch let error as BackupError where error.cause == .conflictingSegment {
      return false
    }
  }

  private func publish(_ new: Finding) {
    guard new != finding else { return }
    published.withLock { $0 = new }
    changed()
  }
}
