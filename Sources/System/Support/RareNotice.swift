package import Logging
import Synchronization

/// A log line that is written at most every ten seconds: a flood of requests must not become one of lines.
package final class RareNotice: Sendable {
  private let logger: Logger
  private let level: Logger.Level
  /// Guards the limiter, which several event loops use.
  private let limiter = Mutex(LogLimiter(burst: 1, refill: .seconds(10)))

  package init(_ logger: Logger, level: Logger.Level = .warning) {
    self.logger = logger
    self.level = level
  }

  package func tell(_ message: Logger.Message, _ metadata: @autoclosure () -> Logger.Metadata? = nil) {
    guard limiter.withLock({ $0.admit("", at: .now) }) != nil else { return }
    logger.log(level: level, message, metadata: metadata())
  }
}
