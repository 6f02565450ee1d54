import Dispatch
import Foundation
import Synchronization

/// Puts the operator's terminal in raw mode while it is attached to a container's terminal.
enum RawTerminal {
  /// Guards the settings to restore.
  private static let saved = Mutex<termios?>(nil)

  /// Passes every key on, Ctrl-C included, until `restore` or a signal that ends the process.
  static func enter() {
    var settings = termios()
    guard tcgetattr(STDIN_FILENO, &settings) == 0 else { return }
    saved.withLock { [settings] in $0 = settings }
    for source in endings { source.activate() }
    cfmakeraw(&settings)
    tcsetattr(STDIN_FILENO, TCSANOW, &settings)
  }

  static func restore() {
    guard var settings = saved.withLock({ $0.take() }) else { return }
    tcsetattr(STDIN_FILENO, TCSANOW, &settings)
  }

  static var size: (rows: Int, columns: Int)? {
    var size = winsize()
    let isKnown = [STDOUT_FILENO, STDIN_FILENO].contains { ioctl($0, UInt(TIOCGWINSZ), &size) == 0 }
    return isKnown && size.ws_row > 0 ? (Int(size.ws_row), Int(size.ws_col)) : nil
  }

  /// An element whenever the window's size changes.
  static func resizes() -> AsyncStream<Void> {
    AsyncStream(bufferingPolicy: .bufferingNewest(1)) { continuation in
      windowChanges.setEventHandler { continuation.yield() }
      windowChanges.activate()
    }
  }

  // Dispatch sources are safe to use from any thread. These last as long as the process.
  private nonisolated(unsafe) static let windowChanges = DispatchSource.makeSignalSource(
    signal: SIGWINCH, queue: .global())

  private nonisolated(unsafe) static let endings = [SIGTERM, SIGINT, SIGHUP].map { number in
    signal(number, SIG_IGN)
    let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
    source.setEventHandler {
      restore()
      exit(128 + number)
    }
    return source
  }
}
