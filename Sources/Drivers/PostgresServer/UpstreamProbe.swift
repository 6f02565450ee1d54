internal import Cluster
internal import Support
internal import Synchronization

/// Probes a standby's primary several times a second. This distinguishes a lost zone from a lost manager
/// sooner than the WAL receiver's timeout does.
actor UpstreamProbe {
  private let settings: ServerSettings
  private let patience: Duration
  private nonisolated let hasFailed = Atomic(false)
  private nonisolated let bell = Bell()
  private nonisolated let executor: QueueExecutor

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  init(database: String, configuration: PostgresServer.Configuration) {
    settings = ServerSettings(
      role: .standby(upstream: nil), address: configuration.address, port: 0,
      directory: DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: database),
      usesTLS: configuration.tls != nil, parameters: [])
    patience = configuration.upstreamPatience
    executor = QueueExecutor(label: "postgres.upstream.\(database)")
  }

  /// True until a probe fails, so a manager that has just started causes no failover.
  nonisolated var isAnswering: Bool { !hasFailed.load(ordering: .relaxed) }

  /// Probes until cancelled.
  ///
  /// - Parameter upstream: the primary that the server streams from now; nil if there is none.
  func run(upstream: @Sendable () -> DatabaseAction.Upstream?, changed: @Sendable () -> Void) async {
    await withTaskCancellationHandler {
      await probe(upstream, changed)
    } onCancel: {
      bell.ring()
    }
  }

  private func probe(_ upstream: @Sendable () -> DatabaseAction.Upstream?, _ changed: @Sendable () -> Void)
    async
  {
    var open: (upstream: DatabaseAction.Upstream, connection: Connection)?
    while !Task.isCancelled {
      var isFailure = false
      let target = upstream()
      if open?.upstream != target { open = nil }
      if let target {
        do {
          // A replication connection does not count against `max_connections`.
          let connection =
            try open?.connection
            ?? Connection(
              settings.probeConnection(to: target) + [("replication", "true")], within: patience * 4)
          open = (target, connection)
          _ = try connection.query("IDENTIFY_SYSTEM", within: patience)
        } catch {
          open = nil
          isFailure = true
        }
      }
      if hasFailed.exchange(isFailure, ordering: .relaxed) != isFailure { changed() }
      // It blocks its own thread, because each sleep of a task would wake three others.
      if target == nil { await nextTick(of: .milliseconds(500)) } else { bell.wait(atMost: patience / 2) }
    }
  }
}
