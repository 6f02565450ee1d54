import ServiceLifecycle
import UnixSignals

/// The signals that stop the daemon, as a service that returns at the first SIGTERM or SIGINT.
///
/// They are trapped before the manager starts, and wait until the services run. A `ServiceGroup` would trap them only
/// then, and an earlier signal would kill the manager with its queued writes.
struct StopSignals: Service {
  private let stop: UnixSignalsSequence
  /// SIGUSR1, for `ShutdownDrain`.
  let drain: UnixSignalsSequence

  init() async {
    stop = await UnixSignalsSequence(trapping: .sigterm, .sigint)
    drain = await UnixSignalsSequence(trapping: .sigusr1)
  }

  func run() async throws {
    await cancelWhenGracefulShutdown {
      for await _ in stop { return }
    }
  }
}
