internal import Cluster
internal import Guards
internal import Logging
internal import Synchronization
internal import Timing

/// The manager's side of a `PrimaryGuard`: starts it and renews its lease.
actor GuardLink {
  private let directory: String
  private let launcher: GuardLauncher?
  /// A renewal that waits behind a stalled one would arrive late, so it is dropped.
  private nonisolated let isRenewing = Atomic(false)
  /// Keeps calls from piling up behind a stalled disk.
  private nonisolated let isChecking = Atomic(false)
  /// The lease as this process has renewed it, for a server that starts while no guard runs.
  private nonisolated let fence = Mutex(PrimaryFence.lapsed)
  private nonisolated let executor: QueueExecutor

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  init(database: String, configuration: PostgresServer.Configuration, logger: Logger) {
    let directory = DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: database).path
    self.directory = directory
    launcher = configuration.guardProgram.map {
      GuardLauncher(
        program: $0, command: PrimaryGuard.command, directory: directory,
        risk: "a replaced primary may serve stale reads", logger: logger)
    }
    executor = QueueExecutor(label: "postgres.guard.\(database)")
  }

  /// Whether a primary that waits for a standby must reject clients from its start.
  nonisolated var startsFenced: Bool {
    launcher != nil && fence.withLock { $0.rejectsClients(at: PrimaryGuard.now) { true } }
  }

  nonisolated func renewLease(tolerance: Tolerance) {
    fence.withLock { $0.renew(at: PrimaryGuard.now, tolerance: tolerance) }
    guard !isRenewing.exchange(true, ordering: .acquiring) else { return }
    // The renewal goes to the actor's thread without a detour through the pool.
    Task.immediate { await self.renew(tolerance) }
  }

  private func renew(_ tolerance: Tolerance) async {
    defer { isRenewing.store(false, ordering: .releasing) }
    if !GuardProcess.renewLease(in: directory, toleranceMilliseconds: tolerance.duration.milliseconds) {
      await start()
    }
    await launcher?.replaceIfOutdated()
  }

  /// Starts a missing guard without a lease, when it is needed most. It does not block.
  nonisolated func keepRunning() {
    guard launcher != nil, !isChecking.exchange(true, ordering: .acquiring) else { return }
    Task {
      await start()
      isChecking.store(false, ordering: .releasing)
    }
  }

  /// Starts the guard unless it runs.
  func start() async { await launcher?.startUnlessRunning() }
}
