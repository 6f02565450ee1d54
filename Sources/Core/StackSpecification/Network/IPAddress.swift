/// An IPv4 or IPv6 address. IPv4 addresses sort first.
public struct IPAddress: Hashable, Comparable, Sendable, LosslessStringConvertible {
  /// The address as a number; IPv4 uses the last 32 bits.
  private let high: UInt64
  private let low: UInt64
  public let isIPv6: Bool

  private init(bits: UInt128, isIPv6: Bool) {
    high = UInt64(bits >> 64)
    low = UInt64(truncatingIfNeeded: bits)
    self.isIPv6 = isIPv6
  }

  public init(ipv4Bits: UInt32) {
    high = 0
    low = UInt64(ipv4Bits)
    isIPv6 = false
  }

  /// - Parameter bytes: 4 or 16, in network order.
  public init(bytes: [UInt8]) {
    precondition(bytes.count == 4 || bytes.count == 16, "an IP address has 4 or 16 bytes")
    self.init(bits: bytes.reduce(0) { $0 << 8 | UInt128($1) }, isIPv6: bytes.count == 16)
  }

  /// Reads dotted decimal. Leading zeros are refused, because other programs read them as octal.
  public init?(ipv4 text: String) {
    var bits: UInt32 = 0
    var dots = 0
    var octet: UInt32?
    for byte in text.utf8 {
      if byte == UInt8(ascii: "."), let complete = octet.take() {
        bits = bits << 8 | complete
        dots = dots + 1
      } else {
        guard byte >= UInt8(ascii: "0"), byte <= UInt8(ascii: "9"), octet != 0 else { return nil }
        let value = (octet ?? 0) * 10 + UInt32(byte - UInt8(ascii: "0"))
        guard value <= 255 else { return nil }
        octet = value
      }
    }
    guard dots == 3, let octet else { return nil }
    self.init(ipv4Bits: bits << 8 | octet)
  }

  /// Reads either version as `inet_pton` does, so IPv6 may end in dotted decimal.
  public init?(_ text: String) {
    if let address = IPAddress(ipv4: text) {
      self = address
      return
    }
    guard let colon = text.lastIndex(of: ":") else { return nil }
    let end = IPAddress(ipv4: String(text[colon...].dropFirst()))
    guard let bytes = Self.ipv6(end == nil ? text[...] : text[...colon] + "0:0") else { return nil }
    self.init(bytes: end.map { Array(bytes[..<12]) + $0.bytes } ?? bytes)
  }

  public var bitWidth: Int { isIPv6 ? 128 : 32 }
  private var bits: UInt128 { UInt128(high) << 64 | UInt128(low) }

  /// In network order.
  public var bytes: [UInt8] {
    stride(from: bitWidth - 8, through: 0, by: -8).map { UInt8(truncatingIfNeeded: bits >> $0) }
  }

  /// Only for an address that is known to be IPv4, as all in the cluster network are.
  public var ipv4Bits: UInt32 {
    precondition(!isIPv6, "an IPv6 address does not fit into 32 bits")
    return UInt32(low)
  }

  public var isLinkLocal: Bool { isIPv6 ? high >> 54 == 0xFE80 >> 6 : low >> 16 == 0xA9FE }

  /// IPv6 as RFC 5952 writes it.
  public var description: String {
    guard isIPv6 else { return "\(low >> 24).\(low >> 16 & 255).\(low >> 8 & 255).\(low & 255)" }
    let bytes = bytes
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

  public static func < (left: IPAddress, right: IPAddress) -> Bool {
    left.isIPv6 == right.isIPv6 ? (left.high, left.low) < (right.high, right.low) : right.isIPv6
  }

  /// With all bits after the prefix cleared or set.
  func filled(after prefixLength: Int, withOnes: Bool = false) -> IPAddress {
    let host = UInt128.max >> (128 - bitWidth + prefixLength)
    return IPAddress(bits: withOnes ? bits | host : bits & ~host, isIPv6: isIPv6)
  }

  /// Reads IPv6 in hexadecimal groups.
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
