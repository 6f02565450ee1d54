internal import Glibc

/// A TCP connection with data that its peer has not acknowledged, as sock_diag(7) describes it.
struct SendingSocket {
  struct Peer: Hashable {
    var address: String
    var port: UInt16
  }

  var peer: Peer
  /// All that it has received.
  var segments: UInt32
  var sinceAcknowledgement: Duration
  /// Retransmissions or window probes in a row.
  var unanswered: Int
}

// Glibc's module lacks the kernel's headers. The numbers are from linux/netlink.h, inet_diag.h and tcp.h.

extension SendingSocket {
  private static let diagnosisProtocol: Int32 = 4
  private static let messageType: UInt16 = 20
  private static let dumpRequest: UInt16 = 0x301
  private static let infoAttribute: UInt16 = 2
  private static let headerBytes = 16

  /// Those of a local port; none if the kernel does not tell.
  static func all(onPort port: UInt16) -> [SendingSocket] {
    [AF_INET, AF_INET6].flatMap { all(onPort: port, family: $0) }
  }

  private static func all(onPort port: UInt16, family: Int32) -> [SendingSocket] {
    let link = socket(AF_NETLINK, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), diagnosisProtocol)
    guard link >= 0 else { return [] }
    defer { close(link) }
    let question = request(port: port, family: family)
    guard send(link, question, question.count, 0) == question.count else { return [] }
    return withUnsafeTemporaryAllocation(byteCount: 32 << 10, alignment: 4) { buffer in
      var found: [SendingSocket] = []
      while case let count = recv(link, buffer.baseAddress, buffer.count, 0), count > 0 {
        var rest = UnsafeRawBufferPointer(rebasing: buffer[..<count])
        while rest.count >= headerBytes {
          let length = Int(rest.load(as: UInt32.self))
          // Any other message ends the list.
          guard rest.load(fromByteOffset: 4, as: UInt16.self) == messageType,
            (headerBytes...rest.count).contains(length)
          else { return found }
          if let socket = SendingSocket(.init(rebasing: rest[headerBytes..<length])) { found.append(socket) }
          rest = .init(rebasing: rest.dropFirst((length + 3) & ~3))
        }
      }
      return found
    }
  }

  /// `nlmsghdr` and `inet_diag_req_v2`.
  private static func request(port: UInt16, family: Int32) -> [UInt8] {
    var request = [UInt8](repeating: 0, count: 72)
    request.withUnsafeMutableBytes { bytes in
      bytes.storeBytes(of: UInt32(bytes.count), as: UInt32.self)
      bytes.storeBytes(of: messageType, toByteOffset: 4, as: UInt16.self)
      bytes.storeBytes(of: dumpRequest, toByteOffset: 6, as: UInt16.self)
      bytes[16] = UInt8(family)
      bytes[17] = UInt8(IPPROTO_TCP)
      bytes[18] = 1 << (infoAttribute - 1)
      bytes.storeBytes(of: 1 << TCP_ESTABLISHED | 1 << TCP_CLOSE_WAIT, toByteOffset: 20, as: UInt32.self)
      bytes.storeBytes(of: port.bigEndian, toByteOffset: 24, as: UInt16.self)
    }
    return request
  }

  /// Reads `inet_diag_msg`, and `tcp_info` among the attributes after it. Nil if its send queue is empty.
  private init?(_ message: UnsafeRawBufferPointer) {
    func short(at offset: Int) -> UInt16 { message.load(fromByteOffset: offset, as: UInt16.self) }
    func word(at offset: Int) -> UInt32 { message.load(fromByteOffset: offset, as: UInt32.self) }
    var attribute = 72
    while attribute + 4 <= message.count, short(at: attribute + 2) != Self.infoAttribute {
      attribute += max(4, (Int(short(at: attribute)) + 3) & ~3)
    }
    let info = attribute + 4
    var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
    guard info + 144 <= message.count, word(at: 60) > 0,
      inet_ntop(Int32(message[0]), Array(message[24..<40]), &text, socklen_t(INET6_ADDRSTRLEN)) != nil
    else { return nil }
    let address = String(decoding: text.prefix { $0 != 0 }.map { UInt8($0) }, as: UTF8.self)
    self.init(
      peer: Peer(address: address, port: UInt16(bigEndian: short(at: 6))), segments: word(at: info + 140),
      sinceAcknowledgement: .milliseconds(word(at: info + 56)),
      unanswered: Int(max(message[info + 2], message[info + 3])))
  }
}
