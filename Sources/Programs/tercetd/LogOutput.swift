import StandardStreams
import Synchronization

/// The daemon's log lines on standard error.
///
/// Every thread logs, including the manager's loop, so a slow or stalled reader must not block it and a full
/// disk must not end it. Lines that cannot be written are dropped, and their count is logged once writing
/// works again. A line costs one write(2), plus a short wait for a lagging reader at most once a second.
final class LogOutput: Sendable {
  static let standardError = LogOutput()

  /// Enough for a reader that lags behind a burst, and far less than the heartbeat interval.
  private static let maximumWaitMilliseconds: CInt = 20

  /// A reader that always just keeps up would otherwise cost the loop a wait for every line.
  private static let betweenWaits = Duration.seconds(1)

  private struct Losses {
    var lines = 0
    /// Writes do not wait before this time.
    var mayWaitFrom = ContinuousClock.now
    /// Whether the last write ended in the middle of a line.
    var isWithinLine = false
  }

  /// Guards the count of dropped lines, and keeps the lines of different threads from interleaving.
  private let losses = Mutex(Losses())

  /// - Parameters:
  ///   - line: includes its newline.
  ///   - notice: builds the line that reports how many were dropped.
  func write(_ line: String, notice: (_ lost: Int) -> String) {
    losses.withLock { losses in
      if losses.lines > 0 {
        let text = (losses.isWithinLine ? "\n" : "") + notice(losses.lines)
        guard Self.isWritten(text, after: &losses) else {
          losses.lines += 1
          return
        }
        losses.lines = 0
      }
      if !Self.isWritten(line, after: &losses) { losses.lines += 1 }
    }
  }

  private static func isWritten(_ text: String, after losses: inout Losses) -> Bool {
    let began = ContinuousClock.now
    let mayWait = losses.lines == 0 && began >= losses.mayWaitFrom
    let written = StandardStream.error.write(text, waitingAtMost: mayWait ? maximumWaitMilliseconds : 0)
    let ended = ContinuousClock.now
    if ended - began > .milliseconds(1) { losses.mayWaitFrom = ended + betweenWaits }
    let isWhole = written.bytes == text.utf8.count
    if written.bytes > 0 { losses.isWithinLine = !isWhole }
    return isWhole
  }
}
