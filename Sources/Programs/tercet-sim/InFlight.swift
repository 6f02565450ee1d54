import Foundation
import Synchronization

/// Tracks the seeds of running simulations, so that they can be printed after a crash or a hang, which
/// produce no result. A stack overflow cannot be reported.
///
/// A signal handler may not allocate or lock, so the data is in memory that is never freed.
enum InFlight {
  static let capacity = 256

  private struct Slot: ~Copyable {
    let seed = Atomic(InFlight.none)
    /// When it began, in seconds of the system's monotonic clock.
    let begun = Atomic<UInt64>(0)
  }

  private static let none = UInt64.max
  /// Seconds that a run may take.
  private static let limit: UInt64 = 600
  nonisolated(unsafe) private static let slots = {
    let slots = UnsafeMutablePointer<Slot>.allocate(capacity: capacity)
    for place in 0..<capacity { (slots + place).initialize(to: Slot()) }
    return slots
  }()
  /// The command that reproduces a run, without the seed. Set before the runs begin.
  nonisolated(unsafe) private static var command: UnsafeMutablePointer<CChar>? = nil
  /// The source commit, if known.
  nonisolated(unsafe) private static var commit: UnsafeMutablePointer<CChar>? = nil

  /// Sets the command that reproduces a run. The first call starts watching for crashes and hangs.
  static func watch(_ text: String) {
    let isFirst = command == nil
    command = strdup(text)
    guard isFirst else { return }
    commit = strdup(Commit.suffix)
    _ = slots
    for number in [SIGILL, SIGTRAP, SIGABRT, SIGSEGV, SIGBUS, SIGFPE] {
      signal(number) { number in
        InFlight.report("tercet-sim: crashed\n")
        signal(number, SIG_DFL)
        raise(number)
      }
    }
    let watcher = Thread { InFlight.watchForHangs() }
    watcher.start()
  }

  static func begin(_ slot: Int, seed: UInt64) {
    slots[slot].begun.store(now, ordering: .relaxed)
    slots[slot].seed.store(seed, ordering: .releasing)
  }

  static func end(_ slot: Int) { slots[slot].seed.store(none, ordering: .releasing) }

  private static var now: UInt64 {
    var time = timespec()
    clock_gettime(CLOCK_MONOTONIC, &time)
    return UInt64(time.tv_sec)
  }

  private static func watchForHangs() -> Never {
    while true {
      sleep(5)
      for slot in 0..<capacity where slots[slot].seed.load(ordering: .acquiring) != none {
        guard now > slots[slot].begun.load(ordering: .relaxed) + limit else { continue }
        report("tercet-sim: a run has not finished after ten minutes\n")
        _exit(1)
      }
    }
  }

  /// Writes the running seeds to standard error without allocating.
  private static func report(_ headline: StaticString) {
    write(headline)
    for slot in 0..<capacity {
      let seed = slots[slot].seed.load(ordering: .acquiring)
      guard seed != none else { continue }
      write("  running: ")
      write(command)
      write(seed)
      write(commit)
      write("\n")
    }
  }

  private static func write(_ text: StaticString) {
    _ = Glibc.write(2, text.utf8Start, text.utf8CodeUnitCount)
  }

  private static func write(_ text: UnsafeMutablePointer<CChar>?) {
    if let text { _ = Glibc.write(2, text, strlen(text)) }
  }

  private static func write(_ number: UInt64) {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 20) { digits in
      var rest = number
      var place = 20
      repeat {
        place -= 1
        digits[place] = UInt8(ascii: "0") + UInt8(rest % 10)
        rest /= 10
      } while rest > 0
      if let start = digits.baseAddress { _ = Glibc.write(2, start + place, 20 - place) }
    }
  }
}
