internal import Timing

/// The TCP sockets of a container at one moment.
struct SocketSample: Sendable {
  /// Listeners and connections. A connection that its peer has reset is missing, though the program may still hold it.
  var open: [TCPSocket]
  /// The sockets that have ended since the previous sample, with their final counters.
  var ended: [TCPSocket] = []
  /// The kernel has dropped some of `ended`.
  var isIncomplete = false

  var reachablePorts: Set<Int> { Set(open.filter(\.isReachableListener).map(\.localPort)) }
}

/// Measures for how long a program has shown no progress on its sockets.
///
/// A server makes progress when it
/// - sends bytes on a connection that it has accepted from outside its container,
/// - closes such a connection whose client had sent a request and left some time before,
/// - keeps sending to other servers, as a long request does to its database, or
/// - answers its own health check while no request waits. It is then idle, as in a database's outage at night.
///
/// A program without a reachable listener makes progress when it sends any bytes to the outside.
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

  /// A heartbeat or a batch of metrics is not sent in this many samples in a row.
  private static let steadySamples = 3

  /// The length of the stall, or nil until the program has had a TCP socket to the outside. One that uses
  /// only UDP or Unix sockets, or only computes, cannot show its progress here.
  var stall: Duration? { usesTCP ? sinceProgress : nil }

  private var sinceProgress = Duration.zero
  private var usesTCP = false
  /// The consecutive samples in which it has sent bytes to other servers.
  private var sendingSamples = 0
  /// The open connections of the previous sample, by cookie.
  private var connections: [UInt64: Connection] = [:]

  init(first sample: SocketSample) { remember(sample) }

  /// - Parameter elapsed: the time since the previous sample.
  mutating func add(_ sample: SocketSample, after elapsed: Duration) {
    sendingSamples = sendsToServers(sample) ? sendingSamples + 1 : 0
    sinceProgress =
      showsProgress(sample, after: elapsed) ? .zero : sinceProgress + min(elapsed, Self.longestStep)
    remember(sample)
  }

  private mutating func remember(_ sample: SocketSample) {
    usesTCP = usesTCP || (sample.open + sample.ended).contains { $0.isReachableListener || $0.leadsOutside }
    connections = [:]
    for socket in sample.open where socket.state != .listening {
      connections[socket.cookie] = Connection(
        sentBytes: socket.sentBytes, isAbandoned: socket.state == .closeWait)
    }
    for socket in sample.ended { connections[socket.cookie] = nil }
  }

  private func showsProgress(_ sample: SocketSample, after elapsed: Duration) -> Bool {
    // The sockets that were dropped may have had answers.
    if sample.isIncomplete { return true }
    let ports = sample.reachablePorts
    guard !ports.isEmpty else { return sendingSamples > 0 }
    if sendingSamples >= Self.steadySamples { return true }
    func isAccepted(_ socket: TCPSocket) -> Bool { ports.contains(socket.localPort) }
    let hasRequests = sample.open.contains { isAccepted($0) && $0.leadsOutside && $0.awaitsAnswer }
    return (sample.open + sample.ended).contains {
      isAccepted($0) && hasAnswered($0) && ($0.leadsOutside || !hasRequests)
    }
      || sample.ended.contains { isAccepted($0) && $0.leadsOutside && wasAbandoned($0, after: elapsed) }
  }

  private func sendsToServers(_ sample: SocketSample) -> Bool {
    let ports = sample.reachablePorts
    return (sample.open + sample.ended).contains {
      $0.leadsOutside && !ports.contains($0.localPort) && hasSent($0)
    }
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
