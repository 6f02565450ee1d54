public import WireFormat

extension NetworkSettings: WireRecord {
  public static let blank = Self(range: "", port: 0, mtu: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &range)
    coder.field(2, &port)
    coder.field(3, &mtu)
  }
}

extension NetworkAttachment: WireRecord {
  public static let blank = Self(
    address: IPAddress(ipv4Bits: 0), node: "", service: ServiceName(stack: "", service: ""), networks: [],
    isTransitional: false)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &address)
    coder.field(2, &node)
    coder.field(3, &service)
    coder.field(4, &networks)
    coder.field(5, &isTransitional)
  }
}

extension NetworkReport: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &settings)
    coder.field(2, &reached)
    unused = coder.value(3, unused.map(\.rawValue)).map { TaskID($0) }
    coder.field(4, &error)
    coder.field(5, &publicKey)
    coder.field(6, &isEncrypted)
    coder.field(7, &dataPath)
    coder.skipUnknownFields()
  }
}

extension WireGuardKey: WireRepresentable {
  public var stored: WireBox<String> { WireBox(text) }

  public static func restoring(_ stored: WireBox<String>) throws(WireError) -> Self {
    try Self(stored.content).required("a valid WireGuard key")
  }
}

extension IPAddress: WireRepresentable {
  public var stored: WireBox<UInt64?> { WireBox(UInt64(ipv4Bits)) }

  public static func restoring(_ stored: WireBox<UInt64?>) throws(WireError) -> Self {
    Self(ipv4Bits: try stored.content.flatMap(UInt32.init(exactly:)).required("a valid IPv4 address"))
  }
}

extension AddressPool: WireRepresentable {
  public var stored: WirePair<String, Int?> { WirePair(subnet.description, cursor) }

  public static func restoring(_ stored: WirePair<String, Int?>) throws(WireError) -> Self {
    let pool = Self(
      subnet: try IPPrefix(ipv4Network: stored.first).required("an address pool's subnet"),
      cursor: try stored.second.required("an address pool's cursor"))
    guard pool.cursor >= 0, pool.cursor < pool.capacity else {
      throw .malformed("an address pool's cursor is out of range")
    }
    return pool
  }
}

extension NetworkChange: WireRecord {
  public static let blank = disable

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a network change") {
      $0.add(1, Self.enable) { if case .enable(let settings) = $0 { settings } else { nil } }
      $0.add(2, .disable)
      $0.add(3, .join)
      $0.add(4, Self.activate) { if case .activate(let settings) = $0 { settings } else { nil } }
      $0.add(5, at: 1, Self.release) { if case .release(let tasks) = $0 { tasks } else { nil } }
      $0.add(6, .encrypt(true))
      $0.add(7, .encrypt(false))
      $0.add(8, .startEncryption)
      $0.add(9, at: 1, 2, { node, key in node.map { .publicKey(node: $0, key) } }) {
        if case .publicKey(let node, let key) = $0 { (Optional(node), key) } else { nil }
      }
    }
  }
}

extension ClusterNetwork: WireRecord {
  public static let blank = Self(NetworkSettings())!

  public mutating func describe(to coder: inout WireCoder) {
    if case let settings = coder.value(1, Optional(settings)), coder.isReading {
      guard let network = settings.flatMap(Self.init) else {
        return coder.fail(.malformed("a cluster network without valid settings"))
      }
      self = network
    }
    coder.field(2, &isActive)
    coder.field(3, &servicePool)
    coder.field(4, entries: &nodes)
    coder.field(5, entries: &serviceAddresses)
    coder.field(6, entries: &attachments)
    coder.field(7, &encryption)
    coder.field(8, entries: &publicKeys)
    coder.field(9, &internalNetworks)
  }
}

extension ClusterNetwork.Encryption: WireRepresentable {}
