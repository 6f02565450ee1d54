import Dispatch
import Foundation

/// Takes the signals that would end this process, which must outlive the programs whose connections it carries.
enum EndingSignals {
  /// Those that the process was not started to ignore, as by `nohup`. They are ignored from the first use on.
  static let numbers: [Int32] = [SIGINT, SIGTERM, SIGHUP].filter {
    unsafeBitCast(signal($0, SIG_IGN), to: Int.self) != unsafeBitCast(SIG_IGN, to: Int.self)
  }

  static func watch() -> AsyncStream<Int32> {
    let (signals, continuation) = AsyncStream<Int32>.makeStream()
    for (number, source) in zip(numbers, sources) {
      source.setEventHandler { continuation.yield(number) }
      source.activate()
    }
    return signals
  }

  // Dispatch sources are safe to use from any thread. These last as long as the process.
  private nonisolated(unsafe) static let sources = numbers.map {
    DispatchSource.makeSignalSource(signal: $0, queue: .global())
  }
}
