import Foundation
import Synchronization
import Timing

/// The seconds since the machine started. Containers read the same clock from `/proc/uptime`.
var uptime: Double {
  var time = timespec()
  clock_gettime(CLOCK_BOOTTIME, &time)
  return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
}

extension Duration {
  var inSeconds: Double { Double(nanoseconds) / 1e9 }
}

extension Instant {
  init(seconds: Double) { self.init(nanoseconds: Int64(seconds * 1e9)) }
  var inSeconds: Double { Double(nanoseconds) / 1e9 }
}

extension Double {
  /// The number with one decimal, for messages.
  package var tenths: String { String(format: "%.1f", self) }
}

/// Threads that stop together.
///
/// Clients are threads with blocking calls rather than tasks, because a network namespace belongs to a thread. A new
/// thread is in that of the thread that starts it.
final class Crew: Sendable {
  private let group = DispatchGroup()
  private let stopping = Atomic(false)

  var isStopping: Bool { stopping.load(ordering: .relaxed) }

  func start(_ body: @escaping @Sendable () -> Void) {
    group.enter()
    Thread.detachNewThread { [group] in
      body()
      group.leave()
    }
  }

  /// Returns false if the crew is stopping.
  @discardableResult
  func sleep(_ seconds: Double) -> Bool {
    let end = uptime + seconds
    while !isStopping, case let rest = end - uptime, rest > 0 {
      Thread.sleep(forTimeInterval: min(rest, 0.1))
    }
    return !isStopping
  }

  func stop() {
    stopping.store(true, ordering: .relaxed)
    group.wait()
  }
}
