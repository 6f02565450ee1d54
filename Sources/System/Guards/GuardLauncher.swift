import Glibc
package import Logging
package import ProgramRunner
import Support
import Synchronization

/// Starts a directory's guard as `PROGRAM COMMAND DIRECTORY`, in a session of its own and under a shell that starts it
/// again if it is killed. A guard that runs already is kept, unless it runs other files than this process would start.
package final class GuardLauncher: Sendable {
  /// A new guard needs a moment to take its lock, and one that fails must not be started in a tight loop.
  private static let startInterval = Duration.seconds(2)
  private static let inspectionInterval = Duration.seconds(5)
  /// The names are in its environment, so that a `pkill -f` for the guard or for tercetd does not end it.
  private static let supervisor =
    #"while "$GUARD_PROGRAM" "$GUARD_COMMAND" "$GUARD_DIRECTORY"; [ $? -gt 128 ]; do sleep 0.1; done"#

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

  /// A program that starts the command as the leader of a new session, and ends at once. Nothing restarts the command.
  package static func detaching(_ command: [String]) -> Program {
    Program(["/usr/bin/setsid", "--fork"] + command, in: "/")
  }

  /// Reads the directory on the caller's actor, because a stalled disk blocks the thread.
  package nonisolated(nonsending) func startUnlessRunning() async {
    guard access(directory, F_OK) == 0, GuardProcess.running(in: directory) == nil, takeTurn() else { return }
    await start()
  }

  /// Replaces a guard that runs another program, or a replaced file. Call it only while the lease is being renewed: a new
  /// guard begins with a whole lease, which also bridges the moment without one.
  package nonisolated(nonsending) func replaceIfOutdated() async {
    let isDue = nextInspection.withLock { Self.take(&$0, interval: Self.inspectionInterval) }
    guard isDue, let running = GuardProcess.running(in: directory), isOutdated(running),
      access(program, X_OK) == 0, takeTurn()
    else { return }
    logger.info("replacing the guard of \(directory) after an upgrade")
    // The group includes its supervisor.
    let group = getpgid(running)
    kill(group > 1 && group == getsid(running) && group != getpgrp() ? -group : running, SIGKILL)
    _ = try? await waitUntil(every: .milliseconds(2), within: .seconds(1)) {
      GuardProcess.running(in: directory) == nil
    }
    await start()
  }

  private func isOutdated(_ process: pid_t) -> Bool {
    var running = stat()
    var installed = stat()
    guard stat("/proc/\(process)/exe", &running) == 0, stat(program, &installed) == 0 else { return false }
    return (running.st_dev, running.st_ino) != (installed.st_dev, installed.st_ino)
      || !ReplacedFiles.of(process).isEmpty
  }

  private nonisolated(nonsending) func start() async {
    var launcher = Self.detaching(["/bin/sh", "-c", Self.supervisor])
    launcher.environment = ["GUARD_PROGRAM": program, "GUARD_COMMAND": command, "GUARD_DIRECTORY": directory]
    do {
      _ = try await launcher.run()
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
