import APIDocuments
import Support
import Synchronization

/// A line of a log, ready to be printed.
struct LogEntry: Sendable {
  typealias Batches = AsyncThrowingStream<[LogEntry], any Error>

  /// Guards the output against the tasks that follow the nodes. A pipe mixes concurrent writes of more than 4 KiB.
  private static let printing = Mutex(())

  let milliseconds: Int64
  let text: String
  /// A diagnostic goes to standard error, because scripts read standard output as the log's own lines.
  var isDiagnostic = false

  init(_ milliseconds: Int64, _ text: String) {
    self.milliseconds = milliseconds
    self.text = text
  }

  init(diagnostic request: FailedRequest) {
    self.init(request.wallClockMilliseconds, request.text)
    isDiagnostic = true
  }

  /// Runs `body`, which waits while the output lags behind.
  static func producing(
    _ body: @escaping @Sendable (@escaping @Sendable ([LogEntry]) async throws -> Void) async throws -> Void
  ) -> Batches {
    .producing(buffering: 32, body)
  }

  /// Prints the entries in the order of their time, with one batch of each log in memory.
  static func showMerged(_ logs: [Batches]) async throws {
    var merge = TimeMerge<LogEntry> { $0.milliseconds }
    for log in logs { merge.add { log } }
    try await merge.run { show($0) }
  }

  /// Prints the entries in the order of their arrival, until all logs have ended.
  static func showAsTheyCome(_ logs: [Batches]) async {
    await withDiscardingTaskGroup { group in
      for log in logs {
        group.addTask {
          // Only cancellation ends a log with an error: `LogGaps` has the failures.
          do { for try await entries in log { show(entries) } } catch {}
        }
      }
    }
  }

  static func show(_ entries: [LogEntry]) { printing.withLock { _ in write(entries) } }

  private static func write(_ entries: [LogEntry]) {
    var output = ""
    for entry in entries {
      if entry.isDiagnostic {
        Terminal.standardOutput.writeUnescaped(output)
        output = ""
        StandardError.line(entry.text)
      } else {
        output += entry.text
        output += "\n"
      }
    }
    Terminal.standardOutput.writeUnescaped(output)
  }
}
