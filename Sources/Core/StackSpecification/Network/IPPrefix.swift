/// An address with the length of its network's prefix: a network, as in `172.16.0.0/16`, or a host in one, as in
/// `203.0.113.10/24`.
public struct IPPrefix: Hashable, Sendable, LosslessStringConvertible {
  public let address: IPAddress
  /// From 0 to the address's `bitWidth`.
  public let prefixLength: Int

  /// - Parameter prefixLength: nil for the address alone.
  public init(_ address: IPAddress, prefixLength: Int? = nil) {
    self.address = address
    self.prefixLength = prefixLength ?? address.bitWidth
    precondition((0...address.bitWidth).contains(self.prefixLength), "a prefix fits into its address")
  }

  /// The network of that length which contains the address.
  public init(containing address: IPAddress, prefixLength: Int) {
    self = IPPrefix(address, prefixLength: prefixLength).network
  }

  /// The prefix length may be left out. IPv6 must be all hexadecimal.
  public init?(_ text: String) {
    let slash = text.utf8.firstIndex(of: UInt8(ascii: "/"))
    guard let address = IPAddress(slash.map { String(text[..<$0]) } ?? text),
      !(address.isIPv6 && text.contains("."))
    else { return nil }
    var length = address.bitWidth
    if let slash {
      let digits = String(text[text.utf8.index(after: slash)...])
      guard let given = UInt8(digits), String(given) == digits, given <= length else { return nil }
      length = Int(given)
    }
    self.init(address, prefixLength: length)
  }

  /// Reads `172.16.0.0/16`; nil if host bits are set.
  public init?(ipv4Network text: String) {
    let parts = text.split(separator: "/", omittingEmptySubsequences: false)
    guard parts.count == 2, let address = IPAddress(ipv4: String(parts[0])), let length = UInt8(parts[1]),
      length <= 32
    else { return nil }
    self.init(address, prefixLength: Int(length))
    guard self == network else { return nil }
  }

  public var description: String { "\(address)/\(prefixLength)" }
  /// Without the prefix length.
  public var host: String { address.description }
  public var isIPv6: Bool { address.isIPv6 }

  /// Without host bits.
  public var network: IPPrefix { IPPrefix(address.filled(after: prefixLength), prefixLength: prefixLength) }

  public func contains(_ other: IPAddress) -> Bool {
    other.isIPv6 == isIPv6 && other.filled(after: prefixLength) == address.filled(after: prefixLength)
  }

  public func overlaps(_ other: IPPrefix) -> Bool { contains(other.address) || other.contains(address) }

  /// False for loopback, link-local, multicast, broadcast and reserved addresses, and for a network's own.
  public var isRoutableHost: Bool {
    let first = address.bytes[0]
    guard !address.isLinkLocal, first != 0 else { return false }
    if isIPv6 { return first != 0xFF }
    let broadcast = address.filled(after: prefixLength, withOnes: true)
    return first != 127 && first < 224 && (prefixLength > 30 || (self != network && address != broadcast))
  }
}

// MARK: Allocation in an IPv4 network

extension IPPrefix {
  /// The number of addresses.
  public var count: Int { 1 << (address.bitWidth - prefixLength) }

  /// The node's own address in its subnet.
  public var gateway: IPAddress { self[1] }

  public subscript(offset: Int) -> IPAddress { IPAddress(ipv4Bits: address.ipv4Bits &+ UInt32(offset)) }
}
