import ArgumentParser
import Glibc
import Synchronization

/// Handles SIGINT and SIGTERM. After the first signal the running simulations finish and the summary is
/// printed; the second ends the program.
enum Interruption {
  private static let signal = Atomic<CInt>(0)

  /// The signal received, if any.
  static var number: CInt? {
    let number = signal.load(ordering: .relaxed)
    return number == 0 ? nil : number
  }

  /// - Throws: exit code 128 plus the signal's number, if a signal was received.
  static func check() throws {
    if let number { throw ExitCode(128 + number) }
  }

  static func watch() {
    for number in [SIGINT, SIGTERM] {
      Glibc.signal(number) { number in
        Interruption.signal.store(number, ordering: .relaxed)
        Glibc.signal(number, SIG_DFL)
      }
    }
  }
}
