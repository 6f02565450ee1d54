extension Constraint {
  /// Whether a node's attribute equals the value. As in Swarm, case does not matter, and `node.ip` may name a subnet.
  func matches(_ actual: String) -> Bool {
    if attribute == .address, let subnet = IPPrefix(ipv4Network: value) {
      return IPAddress(ipv4: actual).map(subnet.contains) ?? false
    }
    return actual.utf8.elementsEqual(value.utf8) { Self.lowercased($0) == Self.lowercased($1) }
  }

  private static func lowercased(_ byte: UInt8) -> UInt8 {
    (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte) ? byte | 0x20 : byte
  }
}
