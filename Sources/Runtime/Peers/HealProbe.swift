import NIOCore
import NIOPosix

/// Finds the end of a cut: it starts a new TCP connection ten times a second, until one is answered. Lives on the
/// event loop.
///
/// A single connection would be late. TCP repeats a SYN after a second and doubles the wait for data each time, and
/// Debian 12's kernel has no socket option that limits this. The attempts overlap, so they also succeed on a slow link.
final class HealProbe {
  private static let interval = TimeAmount.milliseconds(100)
  /// Longer than any tolerance. A peer that stays away costs only the ordinary attempts.
  private static let duration = TimeAmount.seconds(15)

  private let address: SocketAddress
  private let board: Switchboard
  private let connected: (any Channel) -> Void
  private let end = NIODeadline.now() + HealProbe.duration
  /// Nil while it is stopped.
  private var next: Scheduled<Void>?

  /// - Parameter connected: takes the first connection. The probe has stopped by then.
  init(_ address: SocketAddress, board: Switchboard, connected: @escaping (any Channel) -> Void) {
    self.address = address
    self.board = board
    self.connected = connected
  }

  func start(atOnce: Bool) {
    guard next == nil, .now() < end else { return }
    next = board.eventLoop.assumeIsolated().scheduleTask(in: Self.interval) {
      self.next = nil
      self.start(atOnce: true)
    }
    guard atOnce else { return }
    // The dialer's own attempts report why the peer cannot be reached.
    board.bootstrap().connect(to: address).assumeIsolated().whenSuccess { channel in
      guard self.next != nil else { return channel.close(promise: nil) }
      self.stop()
      self.connected(channel)
    }
  }

  func stop() {
    next?.cancel()
    next = nil
  }
}
