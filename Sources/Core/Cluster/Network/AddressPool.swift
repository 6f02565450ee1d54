/// Hands out the addresses of a subnet in rotation, so that a released address is reused as late as possible:
/// clients may have cached it.
public struct AddressPool: Hashable, Sendable {
  public let subnet: IPPrefix
  /// Where the next search begins, from 0 to below `capacity`.
  var cursor = 0

  /// Without the network, gateway and broadcast addresses.
  public var capacity: Int { subnet.count - 3 }

  /// Nil when all addresses are in use.
  mutating func next(besides used: some Sequence<IPAddress>) -> IPAddress? {
    // Looked up only, never iterated.
    let taken = Set(used)
    for _ in 0..<capacity {
      let address = subnet[2 + cursor]
      cursor = (cursor + 1) % capacity
      if !taken.contains(address) { return address }
    }
    return nil
  }
}
