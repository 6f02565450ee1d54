internal import Cluster
internal import Glibc
internal import Logging
internal import Subprocess
internal import Support
internal import Synchronization
internal import SystemPackage

/// The manager's side of a `PrimaryGuard`: starts it and renews its lease.
actor GuardLink {
  private let directory: String
  private let program: String?
  private let logger: Logger
  private var startedAt: ContinuousClock.Instant?
  /// A renewal that waits behind a stalled one would arrive late, so it is dropped.
  private nonisolated let isRenewing = Atomic(false)
  /// The lease as this process has renewed it, for a server that starts while no guard runs.
  private nonisolated let fence = Mutex(PrimaryFence.lapsed)
  private nonisolated let executor: QueueExecutor

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  init(database: String, configuration: PostgresServer.Configuration, logger: Logger) {
    directory = DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: database).path
    program = configuration.guardProgram
    self.logger = logger
    executor = QueueExecutor(label: "postgres.guard.\(database)")
  }

  /// Whether a primary that waits for a standby must reject clients from its start.
  nonisolated var startsFenced: Bool {
    program != nil && fence.withLock { $0.rejectsClients(at: PrimaryGuard.now) { true } }
  }

  nonisolated func renewLease() {
    fence.withLock { $0.renew(at: PrimaryGuard.now) }
    guard !isRenewing.exchange(true, ordering: .acquiring) else { return }
    Task {
      await renew()
      isRenewing.store(false, ordering: .releasing)
    }
  }

  private func renew() async {
    if !GuardProcess.renewLease(in: directory) { await start() }
  }

  /// Starts the guard unless it runs.
  func start() async {
    guard let program, Directory.exists(directory), GuardProcess.running(in: directory) == nil,
      startedAt.map({ .now - $0 > .seconds(2) }) ?? true
    else { return }
    startedAt = .now
    do {
      _ = try await Subprocess.run(
        .path(FilePath("/usr/bin/setsid")), arguments: ["--fork", program, PrimaryGuard.command, directory],
        workingDirectory: FilePath("/"), output: .discarded, error: .discarded)
    } catch {
      logger.error(
        "the guard of \(directory) cannot be started, so a replaced primary may serve stale reads: \(error)")
    }
  }
}
