internal import Cluster
internal import Timing

/// One TCP socket as sock_diag(7) describes it.
struct TCPSocket: Hashable, Sendable {
  /// The kernel's numbers, from `include/net/tcp_states.h`.
  enum State: UInt8, CaseIterable, Sendable {
    case established = 1
    case finWait1 = 4
    case closed = 7
    /// The peer has closed its side.
    case closeWait = 8
    case lastAck = 9
    case listening = 10
  }

  /// The kernel never gives this cookie to another socket.
  var cookie: UInt64
  var state: State
  var localAddress: IPAddress
  var localPort: Int
  var remoteAddress: IPAddress
  /// The sent payload, without retransmissions.
  var sentBytes: UInt64 = 0
  /// The time since payload last arrived; nil if none has.
  var sinceReceived: Duration?
  /// The time since payload was last sent; nil if none has been.
  var sinceSent: Duration?

  /// Whether the peer has sent the last payload, as in a request without an answer.
  var awaitsAnswer: Bool {
    guard let sinceReceived else { return false }
    return sinceSent.map { sinceReceived < $0 } ?? true
  }

  var isReachableListener: Bool { state == .listening && !localAddress.isLoopback }

  /// Whether the socket is a connection to a peer outside the container. A health check may also use the
  /// container's own address.
  var leadsOutside: Bool {
    !remoteAddress.isLoopback && remoteAddress != localAddress && remoteAddress.bytes.contains { $0 != 0 }
  }
}

extension TCPSocket {
  /// The size of `struct inet_diag_msg`, which attributes follow.
  private static let headerBytes = 72
  /// `INET_DIAG_INFO`, whose value is a `struct tcp_info`.
  static let informationAttribute: UInt16 = 2
  /// The size of the structure up to `tcpi_bytes_retrans`, which came with Linux 4.19.
  private static let informationBytes = 216

  /// Reads a `struct inet_diag_msg` (`linux/inet_diag.h`); nil if it lacks the counters or has another state.
  init?(message: ArraySlice<UInt8>) {
    guard message.count >= Self.headerBytes, let state = State(rawValue: message.number(at: 1)),
      let information = Self.information(in: message.dropFirst(Self.headerBytes))
    else { return nil }
    let isIPv4 = message.number(at: 0) == UInt8(2)
    func address(at offset: Int) -> IPAddress {
      IPAddress(unmapping: Array(message.dropFirst(offset).prefix(isIPv4 ? 4 : 16)))
    }
    self.init(
      cookie: message.number(at: 44), state: state, localAddress: address(at: 8),
      localPort: Int(UInt16(bigEndian: message.number(at: 4))), remoteAddress: address(at: 24))
    let sent: UInt64 = information.number(at: 200)
    let retransmitted: UInt64 = information.number(at: 208)
    sentBytes = sent - min(retransmitted, sent)
    let lastSentMilliseconds: UInt32 = information.number(at: 44)
    if sent > 0 { sinceSent = .milliseconds(Int(lastSentMilliseconds)) }
    // `tcpi_bytes_received` would count a FIN.
    let dataSegmentsIn: UInt32 = information.number(at: 152)
    let lastDataMilliseconds: UInt32 = information.number(at: 52)
    if dataSegmentsIn > 0 { sinceReceived = .milliseconds(Int(lastDataMilliseconds)) }
  }

  private static func information(in attributes: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
    var rest = attributes
    while rest.count >= 4 {
      let length = Int(rest.number(at: 0) as UInt16)
      guard (4...rest.count).contains(length) else { return nil }
      if rest.number(at: 2) == informationAttribute {
        return length - 4 >= informationBytes ? rest.prefix(length).dropFirst(4) : nil
      }
      rest = rest.dropFirst((length + 3) & ~3)
    }
    return nil
  }
}

extension ArraySlice<UInt8> {
  /// Reads a number in the machine's byte order. The caller has checked the length.
  func number<Number: FixedWidthInteger & BitwiseCopyable>(at offset: Int) -> Number {
    withUnsafeBytes { $0.loadUnaligned(fromByteOffset: offset, as: Number.self) }
  }
}

extension IPAddress {
  /// A socket for both families, as Java opens them, has IPv4 addresses in their mapped form.
  fileprivate init(unmapping bytes: [UInt8]) {
    let isMapped = bytes.starts(with: [UInt8](repeating: 0, count: 10) + [0xFF, 0xFF])
    self.init(bytes: isMapped ? Array(bytes.suffix(4)) : bytes)
  }

  fileprivate var isLoopback: Bool {
    isIPv6 ? bytes == [UInt8](repeating: 0, count: 15) + [1] : bytes.first == 127
  }
}
