internal import Glibc

/// Samples the TCP sockets of a container.
///
/// The kernel also announces each socket that ends, so a request that begins and ends between two samples is seen. The
/// monitor keeps the container's network namespace alive, so it must not outlast the container.
struct SocketMonitor {
  /// `SKNLGRP_INET_TCP_DESTROY` and `SKNLGRP_INET6_TCP_DESTROY`, as a mask.
  private static let endedSocketGroups: UInt32 = 0b101
  /// A busy server ends sockets as fast as they are read.
  private static let mostEndedSockets = 4_096
  private static let openStates = TCPSocket.State.allCases.filter { $0 != .closed }

  private let queries: SocketDiagnostics
  private let announcements: SocketDiagnostics

  /// Nil if the namespace cannot be entered, or is the node's own, whose sockets are not the container's alone.
  init?(_ process: ContainerProcess) {
    guard let queries = SocketDiagnostics(of: process), !queries.isInNodeNamespace,
      let announcements = SocketDiagnostics(of: process, joining: Self.endedSocketGroups)
    else { return nil }
    self.queries = queries
    self.announcements = announcements
  }

  /// Nil if the kernel does not tell; the monitor is of no further use then.
  func sample() -> SocketSample? {
    guard let open = queries.sockets(in: Self.openStates) else { return nil }
    // Read last, so that a socket that ends meanwhile is in this sample.
    var sample = SocketSample(open: open)
    for _ in 0..<Self.mostEndedSockets {
      if let messages = announcements.receive() {
        sample.ended += messages.compactMap { TCPSocket(message: $0.body) }
      } else if errno == ENOBUFS {
        sample.isIncomplete = true
      } else {
        return errno == EAGAIN ? sample : nil
      }
    }
    sample.isIncomplete = true
    return sample
  }
}
