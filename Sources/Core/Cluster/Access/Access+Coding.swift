import Raft
public import WireFormat

extension Grant: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, role.rawValue)
    writer.repeated(2, stacks)
    writer.field(3, isPrivileged)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    guard try reader.next() == 1, let role = Role(rawValue: try reader.string()) else {
      throw .malformed("a grant without a known role")
    }
    self.init(role)
    while let field = try reader.next() {
      switch field {
      case 2: stacks.append(try reader.string())
      case 3: isPrivileged = try reader.bool()
      default: throw reader.unknown(field)
      }
    }
  }
}

extension OperatorRecord: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, grant)
    writer.repeated(2, keys)
    writer.field(3, wasRevoked)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    guard try reader.next() == 1 else { throw .malformed("an operator without a grant") }
    self.init(grant: try reader.record())
    while let field = try reader.next() {
      switch field {
      case 2: keys.append(try reader.string())
      case 3: wasRevoked = try reader.bool()
      default: throw reader.unknown(field)
      }
    }
  }
}

extension JoinToken: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, hash)
    writer.field(2, expiresMilliseconds)
    writer.field(3, creator)
    writer.optional(4, usedBy)
    switch purpose {
    case .worker: break
    case .manager(nil): writer.bare(5)
    case .manager(let old?): writer.present(6, old.rawValue)
    case .operator(let name, let grant):
      writer.field(7, name)
      writer.field(8, grant)
    }
    if let admitted { writer.present(9, admitted.rawValue) }
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(hash: "", purpose: .worker, expiresMilliseconds: 0, creator: "")
    var name = ""
    while let field = try reader.next() {
      switch field {
      case 1: hash = try reader.string()
      case 2: expiresMilliseconds = try reader.int64()
      case 3: creator = try reader.string()
      case 4: usedBy = try reader.string()
      case 5: purpose = try reader.bare(.manager(replacing: nil))
      case 6: purpose = .manager(replacing: NodeID(try reader.uint()))
      case 7: name = try reader.string()
      case 8: purpose = .operator(name: name, try reader.record())
      case 9: admitted = NodeID(try reader.uint())
      default: throw reader.unknown(field)
      }
    }
  }
}

extension Redemption: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, tokenHash)
    writer.field(2, request)
    writer.field(3, key)
    writer.field(4, node)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(tokenHash: "", request: "", key: "", node: nil)
    while let field = try reader.next() {
      switch field {
      case 1: tokenHash = try reader.string()
      case 2: request = try reader.string()
      case 3: key = try reader.string()
      case 4: node = try reader.record()
      default: throw reader.unknown(field)
      }
    }
  }
}

extension Access: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.entries(1, operators) { $0.present(1, $1) }
    writer.repeated(2, tokens.values)
    writer.repeated(3, workers.values)
    writer.packed(4, removedWorkers.map(\.rawValue))
    if let authorityKey { writer.field(5, authorityKey.bytes) }
    writer.field(6, certificateSeconds)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init()
    while let field = try reader.next() {
      switch field {
      case 1: try reader.entry(into: &operators) { key throws(WireError) in try key.string() }
      case 2:
        let token = try reader.record(JoinToken.self)
        tokens[token.hash] = token
      case 3:
        let worker = try reader.record(ManagerMember.self)
        workers[worker.node] = worker
      case 4: removedWorkers = try reader.packed().map(NodeID.init)
      case 5: authorityKey = SecretContent(try reader.data())
      case 6: certificateSeconds = try reader.int()
      default: throw reader.unknown(field)
      }
    }
  }
}

extension AccessChange: WireCodable {
  public func encode(into writer: inout WireWriter) {
    switch self {
    case .grant(let name, let grant, let key):
      writer.record(1) {
        $0.field(1, name)
        $0.field(2, grant)
        $0.optional(3, key)
      }
    case .revoke(let name): writer.present(2, name)
    case .addToken(let token): writer.field(3, token)
    case .removeToken(let id): writer.present(4, id)
    case .redeem(let redemption): writer.field(5, redemption)
    case .removeWorker(let name): writer.present(6, name)
    case .storeAuthority(let key): writer.record(7) { $0.field(1, key.bytes) }
    case .certificateLifetime(let seconds): writer.present(8, seconds)
    }
  }

  public init(from reader: inout WireReader) throws(WireError) {
    switch try reader.kind(of: "a change of access") {
    case 1: self = try Self.grant(reader.nested())
    case 2: self = .revoke(operator: try reader.string())
    case 3: self = .addToken(try reader.record())
    case 4: self = .removeToken(id: try reader.string())
    case 5: self = .redeem(try reader.record())
    case 6: self = .removeWorker(try reader.string())
    case 7:
      var key = try reader.nested()
      guard try key.next() == 1 else { throw .malformed("the authority's key is missing") }
      self = .storeAuthority(key: SecretContent(try key.data()))
      try key.end()
    case 8: self = .certificateLifetime(seconds: try reader.int())
    case let other: throw reader.unknownKind(other)
    }
    try reader.end()
  }

  private static func grant(_ reader: consuming WireReader) throws(WireError) -> AccessChange {
    var name = ""
    var grant: Grant?
    var key: String?
    while let field = try reader.next() {
      switch field {
      case 1: name = try reader.string()
      case 2: grant = try reader.record()
      case 3: key = try reader.string()
      default: throw reader.unknown(field)
      }
    }
    return .grant(operator: name, try grant.required("an operator's grant"), key: key)
  }
}
