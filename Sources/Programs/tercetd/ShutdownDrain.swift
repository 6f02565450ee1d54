import Cluster
import Glibc
import Logging
import Manager
import ManagerRuntime
import ServiceLifecycle
import Support
import UnixSignals

/// On SIGUSR1, which the unit sends when the machine shuts down: has the node drained, and then stops the daemon.
struct ShutdownDrain: ServiceLifecycle.Service {
  let signals: UnixSignalsSequence
  let runtime: ManagerRuntime
  let logger: Logger

  private static let limit = Swift.Duration.seconds(60)
  /// How long to wait for the drain to start, which needs a quorum.
  private static let answerLimit = Swift.Duration.seconds(10)
  /// Load balancers need a few failed checks of `/serving`.
  private static let shortest = Swift.Duration.seconds(6)
  /// The leader's next decision follows sooner than this.
  private static let quiet = Swift.Duration.seconds(2)

  func run() async throws {
    await cancelWhenGracefulShutdown {
      for await _ in signals {
        await drain()
        kill(getpid(), SIGTERM)
      }
    }
  }

  private func drain() async {
    logger.notice("the machine shuts down: draining this node")
    runtime.announceShutdown()
    let start = ContinuousClock.now
    var lastBusy = start
    while await pause(for: .milliseconds(200)) {
      let view = await runtime.view()
      let now = ContinuousClock.now
      let status = DrainStatus(view.drainInput(of: view.node))
      let isDrained = status.phase != .notDrained
      // The machine goes down anyway, so only work that is leaving is worth the wait.
      if status.phase >= .moving { lastBusy = now }
      if now - lastBusy >= Self.quiet, now - start >= Self.shortest {
        let left = status.obstacles.map(\.description).joined(separator: "; ")
        return logger.notice("this node is drained", metadata: left.isEmpty ? nil : ["left": "\(left)"])
      }
      if now - start >= (isDrained ? Self.limit : Self.answerLimit) {
        return logger.warning("this node could not be drained in time, and stops anyway")
      }
    }
  }
}
