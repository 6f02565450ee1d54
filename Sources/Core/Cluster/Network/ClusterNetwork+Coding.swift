public import WireFormat

extension NetworkSettings: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, range)
    writer.field(2, port)
    writer.field(3, mtu)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(range: "", port: 0, mtu: 0)
    while let field = try reader.next() {
      switch field {
      case 1: range = try reader.string()
      case 2: port = try reader.int()
      case 3: mtu = try reader.int()
      default: throw reader.unknown(field)
      }
    }
  }
}

extension NetworkAttachment: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, address)
    writer.field(2, node)
    writer.field(3, service)
    writer.repeated(4, networks)
    writer.field(5, isTransitional)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(
      address: IPAddress(ipv4Bits: 0), node: "", service: ServiceName(stack: "", service: ""), networks: [],
      isTransitional: false)
    while let field = try reader.next() {
      switch field {
      case 1: address = try reader.record()
      case 2: node = try reader.string()
      case 3: service = try reader.record()
      case 4: networks.append(try reader.string())
      case 5: isTransitional = try reader.bool()
      default: throw reader.unknown(field)
      }
    }
  }
}

extension NetworkReport: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, settings)
    writer.repeated(2, reached)
    writer.packed(3, unused.map(\.rawValue))
    writer.optional(4, error)
    writer.field(5, publicKey)
    writer.field(6, isEncrypted)
    writer.field(7, dataPath)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init()
    while let field = try reader.next() {
      switch field {
      case 1: settings = try reader.record()
      case 2: reached.append(try reader.string())
      case 3: unused = try reader.packed().map { TaskID($0) }
      case 4: error = try reader.string()
      case 5: publicKey = try reader.record()
      case 6: isEncrypted = try reader.bool()
      case 7: dataPath = try reader.record()
      default: try reader.skip()
      }
    }
  }
}

extension WireGuardKey: WireCodable {
  public func encode(into writer: inout WireWriter) { writer.field(1, text) }

  public init(from reader: inout WireReader) throws(WireError) {
    guard try reader.next() == 1, let key = WireGuardKey(try reader.string()) else {
      throw .malformed("a WireGuard key is missing or invalid")
    }
    self = key
    try reader.end()
  }
}

extension IPAddress: WireCodable {
  public func encode(into writer: inout WireWriter) { writer.present(1, UInt64(ipv4Bits)) }

  public init(from reader: inout WireReader) throws(WireError) {
    guard try reader.next() == 1, let value = UInt32(exactly: try reader.uint()) else {
      throw .malformed("an IPv4 address is missing or too large")
    }
    self.init(ipv4Bits: value)
    try reader.end()
  }
}

extension AddressPool: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.present(1, subnet.description)
    writer.present(2, cursor)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    guard try reader.next() == 1, let subnet = IPPrefix(ipv4Network: try reader.string()),
      try reader.next() == 2
    else {
      throw .malformed("an address pool without its subnet")
    }
    self.init(subnet: subnet, cursor: try reader.int())
    guard cursor >= 0, cursor < capacity else { throw .malformed("an address pool's cursor is out of range") }
    try reader.end()
  }
}

extension NetworkChange: WireCodable {
  public func encode(into writer: inout WireWriter) {
    switch self {
    case .enable(let settings): writer.field(1, settings)
    case .disable: writer.bare(2)
    case .join: writer.bare(3)
    case .activate(let settings): writer.field(4, settings)
    case .encrypt(let isOn): writer.bare(isOn ? 6 : 7)
    case .startEncryption: writer.bare(8)
    case .publicKey(let node, let key):
      writer.record(9) {
        $0.present(1, node)
        $0.field(2, key)
      }
    case .release(let tasks): writer.record(5) { $0.packed(1, tasks.map(\.rawValue)) }
    }
  }

  public init(from reader: inout WireReader) throws(WireError) {
    switch try reader.kind(of: "a network change") {
    case 1: self = .enable(try reader.record())
    case 2: self = try reader.bare(.disable)
    case 3: self = try reader.bare(.join)
    case 4: self = .activate(try reader.record())
    case 5: self = .release(try Intent.tasks(reader.nested()))
    case 6: self = try reader.bare(.encrypt(true))
    case 7: self = try reader.bare(.encrypt(false))
    case 8: self = try reader.bare(.startEncryption)
    case 9:
      var keys = SortedMap<String, WireGuardKey>()
      try reader.entry(into: &keys) { key throws(WireError) in try key.string() }
      self = .publicKey(node: keys.keys[0], keys.values[0])
    case let other: throw reader.unknownKind(other)
    }
    try reader.end()
  }
}

extension ClusterNetwork: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, settings)
    writer.field(2, isActive)
    writer.field(3, servicePool)
    writer.entries(4, nodes) { $0.present(1, $1) }
    writer.entries(5, serviceAddresses) { $0.field(1, $1) }
    writer.entries(6, attachments) { $0.present(1, $1.rawValue) }
    writer.field(7, encryption)
    writer.entries(8, publicKeys) { $0.present(1, $1) }
  }

  public init(from reader: inout WireReader) throws(WireError) {
    guard try reader.next() == 1, let network = ClusterNetwork(try reader.record()) else {
      throw .malformed("a cluster network without valid settings")
    }
    self = network
    while let field = try reader.next() {
      switch field {
      case 2: isActive = try reader.bool()
      case 7: encryption = try reader.enumeration()
      case 8: try reader.entry(into: &publicKeys) { key throws(WireError) in try key.string() }
      case 3: servicePool = try reader.record()
      case 4: try reader.entry(into: &nodes) { key throws(WireError) in try key.string() }
      case 5: try reader.entry(into: &serviceAddresses) { key throws(WireError) in try key.record() }
      case 6:
        try reader.entry(into: &attachments) { key throws(WireError) in try TaskID(reading: key.uint()) }
      default: throw reader.unknown(field)
      }
    }
  }
}
