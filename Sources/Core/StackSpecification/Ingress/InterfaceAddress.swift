/// An IPv4 or IPv6 address with the length of its network's prefix, as in `203.0.113.10/24`.
public struct InterfaceAddress: Hashable, Sendable, LosslessStringConvertible {
  /// 4 or 16, in network order.
  public let bytes: [UInt8]
  public let prefixLength: Int

  /// - Parameter prefixLength: nil for the address alone.
  public init(bytes: [UInt8], prefixLength: Int? = nil) {
    precondition(bytes.count == 4 || bytes.count == 16, "an IP address has 4 or 16 bytes")
    self.bytes = bytes
    self.prefixLength = prefixLength ?? bytes.count * 8
  }

  /// The prefix length may be left out.
  public init?(_ text: String) {
    let parts = text.split(separator: "/", omittingEmptySubsequences: false)
    guard parts.count <= 2, let bytes = Self.ipv4(parts[0]) ?? Self.ipv6(parts[0]),
      let length = parts.count == 2 ? Self.decimal(parts[1]).map({ Int($0) }) : bytes.count * 8,
      length <= bytes.count * 8
    else { return nil }
    self.init(bytes: bytes, prefixLength: length)
  }

  public var isIPv6: Bool { bytes.count == 16 }
  public var description: String { "\(host)/\(prefixLength)" }

  /// Without the prefix length; IPv6 as RFC 5952 writes it.
  public var host: String {
    guard isIPv6 else { return bytes.map { String($0) }.joined(separator: ".") }
    let groups = (0..<8).map { Int(bytes[$0 * 2]) << 8 | Int(bytes[$0 * 2 + 1]) }
    func text(_ part: ArraySlice<Int>) -> String { part.map { String($0, radix: 16) }.joined(separator: ":") }
    var zeros = 0..<0
    for start in 0..<8 {
      let length = groups[start...].prefix(while: { $0 == 0 }).count
      if length > zeros.count { zeros = start..<start + length }
    }
    guard zeros.count > 1 else { return text(groups[...]) }
    return text(groups[..<zeros.lowerBound]) + "::" + text(groups[zeros.upperBound...])
  }

  public var network: InterfaceAddress { filled(with: 0) }

  public func isInNetwork(of other: InterfaceAddress) -> Bool {
    isIPv6 == other.isIPv6
      && InterfaceAddress(bytes: bytes, prefixLength: other.prefixLength).network == other.network
  }

  public var isLinkLocal: Bool {
    isIPv6 ? bytes[0] == 0xFE && bytes[1] & 0xC0 == 0x80 : bytes[0] == 169 && bytes[1] == 254
  }

  /// False for loopback, link-local, multicast, broadcast and reserved addresses, and for a network's own.
  public var isRoutableHost: Bool {
    guard !isLinkLocal, bytes[0] != 0 else { return false }
    if isIPv6 { return bytes[0] != 0xFF }
    return bytes[0] != 127 && bytes[0] < 224
      && (prefixLength > 30 || (self != network && self != filled(with: 0xFF)))
  }

  /// With the bits after the prefix taken from `filler`.
  private func filled(with filler: UInt8) -> InterfaceAddress {
    let filled = bytes.enumerated().map { (place: Int, byte: UInt8) -> UInt8 in
      let host = UInt8.max >> min(max(prefixLength - place * 8, 0), 8)
      return (byte & ~host) | (filler & host)
    }
    return InterfaceAddress(bytes: filled, prefixLength: prefixLength)
  }

  /// Leading zeros are refused, because other programs read them as octal.
  private static func decimal(_ text: Substring) -> UInt8? {
    UInt8(text).flatMap { String($0) == text ? $0 : nil }
  }

  private static func ipv4(_ text: Substring) -> [UInt8]? {
    let parts = text.split(separator: ".", omittingEmptySubsequences: false)
    let bytes = parts.compactMap { decimal($0) }
    return parts.count == 4 && bytes.count == 4 ? bytes : nil
  }

  private static func ipv6(_ text: Substring) -> [UInt8]? {
    var groups = text.split(separator: ":", omittingEmptySubsequences: false)
    guard groups.count > 2 else { return nil }
    // At either end, `::` leaves two empty groups.
    if groups[0].isEmpty {
      guard groups[1].isEmpty else { return nil }
      groups.removeFirst()
    }
    if groups[groups.count - 1].isEmpty {
      guard groups[groups.count - 2].isEmpty else { return nil }
      groups.removeLast()
    }
    let gaps = groups.count(where: \.isEmpty)
    guard gaps == 0 ? groups.count == 8 : gaps == 1 && groups.count <= 8 else { return nil }
    var bytes: [UInt8] = []
    for group in groups {
      if group.isEmpty {
        bytes += [UInt8](repeating: 0, count: (9 - groups.count) * 2)
        continue
      }
      guard group.count <= 4, group.allSatisfy(\.isHexDigit), let value = UInt16(group, radix: 16) else {
        return nil
      }
      bytes += [UInt8(value >> 8), UInt8(value & 0xFF)]
    }
    return bytes
  }
}
