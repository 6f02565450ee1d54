import Dispatch
import Glibc
import Synchronization

/// Times a small synced write to a directory's disk. The log's own writes do not suffice, because a cluster at rest
/// makes none.
package final class SyncProbe: Sendable {
  /// How often a disk is tested while it is fast.
  private static let interval = Duration.seconds(5)
  /// `O_TMPFILE`, which Glibc's module lacks. The file has no name, so not even a crash leaves it behind.
  private static let unnamedFile = 0o20_000_000 | O_DIRECTORY

  private struct State {
    var startedAt: ContinuousClock.Instant?
    var isRunning = false
    var last = Duration.zero
  }

  package let directory: String
  private let measured: @Sendable (Duration) -> Void
  /// A stalled disk blocks this queue's thread, and none of those that run tasks.
  private let queue = DispatchQueue(label: "monitoring.sync")
  /// Guards the state between the caller and the queue.
  private let state = Mutex(State())

  package init(directory: String, measured: @escaping @Sendable (Duration) -> Void) {
    self.directory = directory
    self.measured = measured
  }

  /// The time of the last sync, or of the running one so far. It starts the next sync when that is due.
  package func poll() -> Duration {
    state.withLock { state in
      let elapsed = state.startedAt?.duration(to: .now) ?? Self.interval
      if state.isRunning { return elapsed }
      if elapsed >= Self.interval || state.last >= SlownessRules.limit {
        state.startedAt = .now
        state.isRunning = true
        queue.async { self.run() }
      }
      return state.last
    }
  }

  private func run() {
    let time = sync()
    state.withLock {
      $0.last = time ?? .zero
      $0.isRunning = false
    }
    if let time { measured(time) }
  }

  /// Nil if it fails: a missing or full disk is another problem.
  private func sync() -> Duration? {
    let file = open(directory, Self.unnamedFile | O_WRONLY | O_CLOEXEC, 0o600)
    guard file >= 0 else { return nil }
    defer { close(file) }
    let start = ContinuousClock.now
    return write(file, "1", 1) == 1 && fdatasync(file) == 0 ? start.duration(to: .now) : nil
  }
}
