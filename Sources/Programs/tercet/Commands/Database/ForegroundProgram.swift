import Dispatch
import Foundation

/// Runs a program as if it had replaced this process: with its terminal, its open files and its signals. `Subprocess`
/// would close files such as that of `-f <(…)`.
enum ForegroundProgram {
  struct StartFailure: Error {
    let number: Int32
  }

  /// - Returns: the exit code, as a shell reports it.
  /// - Throws: `StartFailure`.
  static func run(_ arguments: [String], environment: [String: String]) async throws -> Int32 {
    let signals = EndingSignals.watch()
    let child = try start(arguments, environment.map { "\($0.key)=\($0.value)" })
    let forwarding = Task {
      // The terminal sends Ctrl-C to the child too.
      for await number in signals where number != SIGINT || !hasTerminal { kill(child, number) }
    }
    defer { forwarding.cancel() }
    let status: Int32 = await withCheckedContinuation { continuation in
      DispatchQueue.global().async {
        var status: Int32 = 1 << 8
        while waitpid(child, &status, 0) < 0, errno == EINTR {}
        continuation.resume(returning: status)
      }
    }
    let signal = status & 0x7f
    return signal == 0 ? status >> 8 : 128 + signal
  }

  private static var hasTerminal: Bool {
    let terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC)
    guard terminal >= 0 else { return false }
    defer { close(terminal) }
    return tcgetpgrp(terminal) == getpgrp()
  }

  private static func start(_ arguments: [String], _ environment: [String]) throws -> pid_t {
    // A child inherits ignored signals and this thread's mask, and worker threads block SIGINT.
    var attributes = posix_spawnattr_t()
    var signals = sigset_t()
    var child = pid_t(0)
    posix_spawnattr_init(&attributes)
    defer { posix_spawnattr_destroy(&attributes) }
    sigemptyset(&signals)
    posix_spawnattr_setsigmask(&attributes, &signals)
    for number in EndingSignals.numbers + [SIGPIPE] { sigaddset(&signals, number) }
    posix_spawnattr_setsigdefault(&attributes, &signals)
    posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF))
    let words: [UnsafeMutablePointer<CChar>?] = arguments.map { strdup($0) }
    let variables: [UnsafeMutablePointer<CChar>?] = environment.map { strdup($0) }
    defer { for text in words + variables { free(text) } }
    let result = posix_spawnp(&child, arguments[0], nil, &attributes, words + [nil], variables + [nil])
    guard result == 0 else { throw StartFailure(number: result) }
    return child
  }
}
