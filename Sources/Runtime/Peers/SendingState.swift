import Glibc
import NIOCore

/// The kernel's view of the sending half of a TCP connection.
struct SendingState {
  /// Room for `struct tcp_info` of linux/tcp.h. Glibc's declaration ends before the fields that are needed here.
  typealias TCPInfo = SIMD64<UInt32>

  /// Neither side has closed or reset the connection.
  var isEstablished = true
  /// No data waits for the peer. While the connection is established, the peer has acknowledged all that was written.
  let isIdle: Bool
  /// TCP has timed out and is backing off, although the peer has room for more data.
  let isStalled: Bool
  let isRetransmitting: Bool
  /// The acknowledged bytes, modulo 2³².
  let acknowledgedBytes: UInt64
  /// The packet counts of this connection. The count of sent packets has 32 bits, and the losses fall when a
  /// duplicate is reported.
  let packets: PacketCounts
}

extension SendingState {
  init(_ info: TCPInfo) {
    func word(at offset: Int) -> UInt64 { UInt64(info[offset / 4]) }
    let (state, timeouts, probes) = withUnsafeBytes(of: info[0]) { ($0[0], $0[2], $0[3]) }
    let unacknowledged = word(at: 24)
    let retransmitting = word(at: 36)
    let retransmitted = word(at: 100)
    let unsentBytes = word(at: 144)
    let sent = word(at: 156)
    let duplicates = word(at: 216)
    let window = word(at: 228)
    isEstablished = Int(state) == TCP_ESTABLISHED
    isIdle = unacknowledged == 0 && unsentBytes == 0
    // Without a route, or behind a local firewall, the data stays unsent and the probe timer backs off instead.
    isStalled = window > 0 && (timeouts > 0 || probes > 0 && unsentBytes > 0)
    isRetransmitting = isStalled || retransmitting > 0
    acknowledgedBytes = word(at: 120)
    // A packet that the peer got twice was only late (RFC 2883).
    packets = PacketCounts(sent: sent, lost: retransmitted - min(retransmitted, duplicates))
  }
}

extension Channel {
  /// On the channel's event loop, the future is complete at once.
  func sendingState() -> EventLoopFuture<SendingState> {
    guard let socket = self as? any SocketOptionProvider else {
      return eventLoop.makeFailedFuture(ChannelError.operationUnsupported)
    }
    let info: EventLoopFuture<SendingState.TCPInfo> = socket.unsafeGetSocketOption(
      level: .tcp, name: .tcp_info)
    return info.map(SendingState.init)
  }
}
