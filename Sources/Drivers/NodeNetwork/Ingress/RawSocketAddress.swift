// In a whole-module build this module, not Glibc, declares the socket types.
import CMount
import Cluster
import Glibc

/// A `sockaddr_in`, `sockaddr_in6` or `sockaddr_ll` as bytes. Glibc's module lacks the last.
struct RawSocketAddress {
  private let bytes: [UInt8]

  /// - Parameter interface: the index of the link, for an IPv6 address that needs one.
  init(_ address: IPAddress, port: Int = 0, interface: UInt32 = 0) {
    var bytes = Self.native(UInt16(address.isIPv6 ? AF_INET6 : AF_INET))
    bytes += Self.native(UInt16(port).bigEndian)
    if address.isIPv6 { bytes += [0, 0, 0, 0] }
    bytes += address.bytes
    bytes += address.isIPv6 ? Self.native(interface) : [UInt8](repeating: 0, count: 8)
    self.bytes = bytes
  }

  /// The Ethernet broadcast address.
  init(broadcastOn interface: UInt32, etherType: UInt16) {
    var bytes = Self.native(UInt16(AF_PACKET))
    bytes += Self.native(etherType.bigEndian)
    bytes += Self.native(interface)
    bytes += [0, 0, 0, 6, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0, 0]
    self.bytes = bytes
  }

  private static func native(_ number: some FixedWidthInteger) -> [UInt8] {
    withUnsafeBytes(of: number) { Array($0) }
  }

  /// The IP address in a socket address; nil for another family.
  static func host(of address: UnsafePointer<sockaddr>) -> [UInt8]? {
    let start = UnsafeRawPointer(address)
    let family = Int32(address.pointee.sa_family)
    if family == AF_INET { return Array(UnsafeRawBufferPointer(start: start + 4, count: 4)) }
    return family == AF_INET6 ? Array(UnsafeRawBufferPointer(start: start + 8, count: 16)) : nil
  }

  func bind(_ socket: Descriptor) -> Bool {
    bytes.withUnsafeBytes { raw in
      Glibc.bind(socket.number, raw.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t(raw.count))
    } == 0
  }

  /// Returns 0 or `errno`.
  func connect(_ socket: Descriptor) -> Int32 {
    bytes.withUnsafeBytes { raw in
      let address = raw.baseAddress?.assumingMemoryBound(to: sockaddr.self)
      return Glibc.connect(socket.number, address, socklen_t(raw.count)) == 0 ? 0 : errno
    }
  }

  @discardableResult
  func send(_ packet: [UInt8], through socket: Descriptor) -> Bool {
    bytes.withUnsafeBytes { raw in
      sendto(
        socket.number, packet, packet.count, Int32(MSG_DONTWAIT),
        raw.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t(raw.count))
    } >= 0
  }
}

extension Descriptor {
  static func socket(_ family: Int32, isRaw: Bool = false, protocol number: Int32 = 0) throws(NetworkError)
    -> Descriptor
  {
    let type = Int32((isRaw ? SOCK_RAW : SOCK_DGRAM).rawValue) | Int32(SOCK_CLOEXEC.rawValue)
    return try Descriptor(Glibc.socket(family, type, number), from: "socket")
  }

  /// The next datagram, if one waits, and its sender's IP address.
  func receive() -> (packet: ArraySlice<UInt8>, sender: [UInt8]?)? {
    var packet = [UInt8](repeating: 0, count: 16_384)
    var storage = sockaddr_storage()
    var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
    var sender: [UInt8]?
    let count = withUnsafeMutablePointer(to: &storage) { pointer -> Int in
      let address = UnsafeMutableRawPointer(pointer).assumingMemoryBound(to: sockaddr.self)
      let count = recvfrom(number, &packet, 16_384, Int32(MSG_DONTWAIT), address, &length)
      sender = RawSocketAddress.host(of: address)
      return count
    }
    return count < 0 ? nil : (packet[..<count], sender)
  }
}
