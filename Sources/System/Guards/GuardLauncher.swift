import Glibc
package import Logging
import Subprocess
import Support
import Synchronization
import SystemPackage

/// Starts a directory's guard as `PROGRAM COMMAND DIRECTORY`, in a session of its own. A guard that runs already is kept,
/// whichever release has started it, until its files are replaced.
package final class GuardLauncher: Sendable {
  /// A new guard needs a moment to take its lock, and one that fails must not be started in a tight loop.
  private static let startInterval = Duration.seconds(2)
  private static let inspectionInterval = Duration.seconds(5)

  private let program: String
  private let command: String
  private let directory: String
  private let risk: String
  private let logger: Logger
  private let nextStart = Mutex(ContinuousClock.now)
  private let nextInspection = Mutex(ContinuousClock.now)

  /// - Parameter risk: the consequence of a missing guard, for the log.
  package init(program: String, command: String, directory: String, risk: String, logger: Logger) {
    self.program = program
    self.command = command
    self.directory = directory
    self.risk = risk
    self.logger = logger
  }

  /// Reads the directory on the caller's actor, because a stalled disk blocks the thread.
  package nonisolated(nonsending) func startUnlessRunning() async {
    guard access(directory, F_OK) == 0, GuardProcess.running(in: directory) == nil, takeTurn() else { return }
    await start()
  }

  /// Replaces a guard that runs a replaced program or library. Call it only while the lease is being renewed: a new
  /// guard begins with a whole lease, which also bridges the moment without one.
  package nonisolated(nonsending) func replaceIfOutdated() async {
    let isDue = nextInspection.withLock { Self.take(&$0, interval: Self.inspectionInterval) }
    guard isDue, let running = GuardProcess.running(in: directory), !ReplacedFiles.of(running).isEmpty,
      access(program, X_OK) == 0, takeTurn()
    else { return }
    logger.info("replacing the guard of \(directory) after an upgrade")
    kill(running, SIGKILL)
    _ = try? await waitUntil(every: .milliseconds(2), within: .seconds(1)) {
      GuardProcess.running(in: directory) == nil
    }
    await start()
  }

  private nonisolated(nonsending) func start() async {
    do {
      _ = try await Subprocess.run(
        .path(FilePath("/usr/bin/setsid")), arguments: ["--fork", program, command, directory],
        workingDirectory: FilePath("/"), output: .discarded, error: .discarded)
    } catch {
      logger.error("the guard of \(directory) cannot be started, so \(risk): \(error)")
    }
  }

  private func takeTurn() -> Bool { nextStart.withLock { Self.take(&$0, interval: Self.startInterval) } }

  private static func take(_ next: inout ContinuousClock.Instant, interval: Duration) -> Bool {
    guard ContinuousClock.now >= next else { return false }
    next = .now + interval
    return true
  }
}
