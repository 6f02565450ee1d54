internal import Raft

/// The TCP sockets of a container at one moment.
struct SocketSample: Sendable {
  /// Listeners and connections. A connection that its peer has reset is missing, though the program may still hold it.
  var open: [TCPSocket]
  /// The sockets that have ended since the previous sample, with their final counters.
  var ended: [TCPSocket] = []
  /// The kernel has dropped some of `ended`.
  var isIncomplete = false
}

/// Measures for how long a program has shown no progress on its sockets.
///
/// A program makes progress when it sends bytes on a connection that it has accepted from outside its container, or closes
/// one whose client had sent a request and left some time before. Without a reachable listener, bytes sent on any
/// connection to the outside count.
///
/// Other closes prove nothing. The I/O thread of a server whose workers all hang still closes the load balancer's check
/// connections, idle connections, and, in an event loop, a connection at the moment its client leaves.
struct StallMeter: Sendable {
  private struct Connection: Sendable {
    var sentBytes: UInt64
    /// A sample has shown that its client is gone, while the program still held it.
    var isAbandoned: Bool
  }

  /// A longer time between samples means that the machine or the manager was paused.
  static let longestStep = Duration.seconds(2)
  /// The kernel's times are rounded to its ticks, and it reports an ended socket a moment later.
  private static let timingSlack = Duration.milliseconds(250)

  private(set) var stall = Duration.zero
  /// The open connections of the previous sample, by cookie.
  private var connections: [UInt64: Connection] = [:]

  init(first sample: SocketSample) { remember(sample) }

  /// - Parameter elapsed: the time since the previous sample.
  mutating func add(_ sample: SocketSample, after elapsed: Duration) {
    stall = showsProgress(sample, after: elapsed) ? .zero : stall + min(elapsed, Self.longestStep)
    remember(sample)
  }

  private mutating func remember(_ sample: SocketSample) {
    connections = [:]
    for socket in sample.open where socket.leadsOutside {
      connections[socket.cookie] = Connection(
        sentBytes: socket.sentBytes, isAbandoned: socket.state == .closeWait)
    }
    for socket in sample.ended { connections[socket.cookie] = nil }
  }

  private func showsProgress(_ sample: SocketSample, after elapsed: Duration) -> Bool {
    // The sockets that were dropped may have had answers.
    if sample.isIncomplete { return true }
    let ports = Set(sample.open.filter(\.isReachableListener).map(\.localPort))
    guard !ports.isEmpty else {
      return (sample.open + sample.ended).contains { $0.leadsOutside && hasSent($0) }
    }
    func isAccepted(_ socket: TCPSocket) -> Bool { socket.leadsOutside && ports.contains(socket.localPort) }
    return sample.open.contains { isAccepted($0) && hasAnswered($0) }
      || sample.ended.contains { isAccepted($0) && (hasAnswered($0) || wasAbandoned($0, after: elapsed)) }
  }

  private func hasSent(_ socket: TCPSocket) -> Bool {
    socket.sentBytes > connections[socket.cookie]?.sentBytes ?? 0
  }

  /// The greeting that a mail server sends to each check connection is not an answer.
  private func hasAnswered(_ socket: TCPSocket) -> Bool {
    hasSent(socket) && (socket.sinceReceived != nil || connections[socket.cookie] != nil)
  }

  /// Whether the client of an ended socket had sent a request and left before the previous sample.
  private func wasAbandoned(_ socket: TCPSocket, after elapsed: Duration) -> Bool {
    guard let sinceReceived = socket.sinceReceived else { return false }
    // A socket that is older than the previous sample and was not in it had been reset.
    return connections[socket.cookie]?.isAbandoned ?? (sinceReceived > elapsed + Self.timingSlack)
  }
}
