internal import Cluster
internal import Support
internal import Synchronization

/// Probes a standby's primary, as often as the `UpstreamRoster` says. This distinguishes a lost zone from a lost manager
/// sooner than the WAL receiver's timeout does.
actor UpstreamProbe {
  /// Keeps the connection of a probe that is off duty in the tables of firewalls.
  private static let offDutyInterval = Duration.seconds(30)

  private let database: String
  private let roster: UpstreamRoster
  private let settings: ServerSettings
  private let patience: Duration
  private nonisolated let hasFailed = Atomic(false)
  private nonisolated let bell = Bell()
  /// While there is nothing to probe, it needs no thread.
  private nonisolated let dormancy = Pause()
  private nonisolated let executor: QueueExecutor

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  init(database: String, configuration: PostgresServer.Configuration, roster: UpstreamRoster) {
    self.database = database
    self.roster = roster
    settings = ServerSettings(
      role: .standby(upstream: nil), address: configuration.address, port: 0,
      directory: DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: database),
      usesTLS: configuration.tls != nil, parameters: [])
    patience = configuration.upstreamPatience
    executor = QueueExecutor(label: "postgres.upstream.\(database)")
  }

  /// True until a probe fails, so a manager that has just started causes no failover.
  nonisolated var isAnswering: Bool { !hasFailed.load(ordering: .relaxed) }

  /// Call it when the result of `upstream` changes.
  nonisolated func wake() {
    bell.ring()
    dormancy.end()
  }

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
    defer { roster.update(database, address: nil, isInTrouble: false, bell: bell) }
    while !Task.isCancelled {
      var isFailure = false
      let target = upstream()
      if open?.upstream != target { open = nil }
      if let target {
        do {
          if open == nil { roster.update(database, address: target.address, isInTrouble: true, bell: bell) }
          // A replication connection does not count against `max_connections`.
          let connection =
            try open?.connection
            ?? Connection(
              settings.probeConnection(to: target) + [("replication", "true")], within: patience * 4)
          open = (target, connection)
          let late = ContinuousClock.now + patience / 4
          connection.whileWaiting = { [roster, database, bell] in
            if .now >= late {
              roster.update(database, address: target.address, isInTrouble: true, bell: bell)
            }
          }
          _ = try connection.query("IDENTIFY_SYSTEM", within: patience)
        } catch {
          open = nil
          isFailure = true
        }
      }
      roster.update(database, address: target?.address, isInTrouble: isFailure, bell: bell)
      if hasFailed.exchange(isFailure, ordering: .relaxed) != isFailure { changed() }
      if target == nil {
        await dormancy.sleep(for: Self.offDutyInterval)
      } else {
        // It blocks its own thread, because each sleep of a task would wake three others.
        bell.wait(atMost: roster.isOnDuty(database) ? patience / 2 : Self.offDutyInterval)
      }
    }
  }
}
