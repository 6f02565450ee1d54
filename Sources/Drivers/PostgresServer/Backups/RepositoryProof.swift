internal import Cluster
internal import Logging
internal import Support
internal import Synchronization
internal import Timing

/// Proves that this node writes and reads the same repository as the database's other node. In a directory, each writes an
/// empty file with a random name, reports that name, and looks for the other's. In a bucket, for which both have the same
/// keys, each looks for the stanza, whose name is unique too.
///
/// Each look runs pgBackRest, so it looks only when a mark has changed, and every five minutes for a mount that has gone.
actor RepositoryProof {
  struct Finding: Hashable, Sendable {
    var mark: String?
    var failure: FailureText?
  }

  private static let checkInterval = Swift.Duration.seconds(300)
  private static let retries = RetryPolicy<Swift.Duration>(first: .seconds(2), limit: .seconds(15))
  /// A copy of the repository has old marks too.
  private static let markLifetime = Swift.Duration.seconds(3_600)
  /// The other node may just have replaced its mark, or not know the stanza yet.
  private static let toleratedFailures = 2

  nonisolated let settings: BackupSettings
  private nonisolated let published = Mutex(Finding())
  private nonisolated let expected: Mutex<[Setting]>
  private let database: String
  private let configuration: PostgresServer.Configuration
  private let logger: Logger
  private let changed: @Sendable () -> Void
  private nonisolated let executor: QueueExecutor
  private var own: (mark: String, at: ContinuousClock.Instant)?

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }
  nonisolated var finding: Finding { published.withLock { $0 } }

  init(
    _ work: RepositoryWork, configuration: PostgresServer.Configuration, logger: Logger,
    changed: @escaping @Sendable () -> Void
  ) {
    settings = work.settings
    database = work.database
    expected = Mutex(work.marks)
    self.configuration = configuration
    self.logger = logger
    self.changed = changed
    executor = QueueExecutor(label: "postgres.repository.\(work.database)")
  }

  nonisolated func expect(_ marks: [Setting]) { expected.withLock { $0 = marks } }

  /// Checks until it is cancelled.
  func run() async {
    var checked = [Setting]()
    var dueAt = ContinuousClock.now
    var failures = 0
    repeat {
      let marks = expected.withLock { $0 }
      // A node that has fallen silent is no news.
      guard dueAt <= .now || !marks.allSatisfy(checked.contains) else { continue }
      var failure: FailureText?
      do {
        failure = try await check(marks)
      } catch {
        guard !Task.isCancelled else { return }
        failure = "\(configuration.node) cannot use it: \(error)"
      }
      failures = failure == nil ? 0 : failures + 1
      checked = marks
      dueAt = .now + (failure == nil ? Self.checkInterval : Self.retries.delay(afterFailures: failures))
      publish(Finding(mark: own?.mark, failure: failures > Self.toleratedFailures ? failure : nil))
    } while await nextTick(of: .seconds(2))
  }

  /// Returns why a mark of the other node is missing; nil if all are there.
  private func check(_ marks: [Setting]) async throws -> FailureText? {
    let files = BackupFiles(dataDirectory: configuration.dataDirectory, database: database)
    let tool = try PgBackRest(settings, files, writing: "proof.conf", configuration)
    let stanza = settings.stanza ?? ""
    let node = configuration.node
    let limit = Swift.Duration.seconds(BackupFiles.archiveSeconds)
    func list(_ directory: String) async throws -> [String] {
      try await withDeadline(limit, throwing: tool.silence) {
        // A mark would create the directory of a missing mount.
        try await tool.checkRepository()
        return try await tool.output(["--io-timeout=15", "repo-ls", directory]).split(separator: "\n").map(
          String.init)
      }
    }
    func run(_ utility: String, _ arguments: String...) async throws {
      try await withDeadline(limit, throwing: tool.silence) { try await tool.runUtility(utility, arguments) }
    }
    guard let directory = tool.directory(of: database).map({ "\($0)/nodes/\(stanza)" }) else {
      return try await list("backup/" + stanza).isEmpty
        ? "\(node) does not see history \(stanza) there; both must reach the same server" : nil
    }
    let names = try await list("nodes/" + stanza)
    if own.map({ !names.contains("\(node)+\($0.mark)") || .now - $0.at >= Self.markLifetime }) ?? true {
      let mark = String(UInt64.random(in: 0 ... .max), radix: 16)
      try await run("mkdir", "-p", directory)
      try await run("touch", "\(directory)/\(node)+\(mark)")
      own = (mark, .now)
      for name in names where name.hasPrefix(node + "+") {
        try await run("rm", "-f", "\(directory)/\(name)")
      }
    }
    return marks.first { !names.contains("\($0.name)+\($0.value)") }.map {
      "\(node) does not see the file that \($0.name) has written there; mount the same file system on both"
    }
  }

  private func publish(_ new: Finding) {
    let old = finding
    guard new != old else { return }
    published.withLock { $0 = new }
    if let failure = new.failure, old.failure == nil {
      logger.error(
        "database \(database): the repository \(settings.location) is not proven to be shared: \(failure.encoded)"
      )
    }
    changed()
  }
}
