public import Raft

/// An operator's role and rights.
public struct Grant: Hashable, Codable, Sendable {
  public enum Role: String, Hashable, Codable, CaseIterable, Sendable {
    case viewer, deployer, admin
  }

  public var role: Role
  /// A deployer's stacks.
  public var stacks: [String]
  /// Whether a deployer may use host mounts, added capabilities and the like.
  public var isPrivileged: Bool

  public static let admin = Grant(.admin)
  public static let maximumStacks = 100

  public init(_ role: Role, stacks: [String] = [], isPrivileged: Bool = false) {
    self.role = role
    self.stacks = stacks
    self.isPrivileged = isPrivileged
  }

  /// Why the grant is invalid; nil if it is valid.
  public var error: String? {
    guard role == .deployer else {
      return stacks.isEmpty && !isPrivileged ? nil : "only a deployer has stacks and privileges"
    }
    guard (1...Self.maximumStacks).contains(stacks.count) else {
      return "a deployer needs 1 to \(Self.maximumStacks) stacks"
    }
    return stacks.allSatisfy(isValidName) ? nil : "a stack's name has 1 to 63 letters, digits, -, _ or ."
  }

  /// Whether the operator may change a stack, and read its file and its logs.
  public func covers(stack: String) -> Bool { role == .admin || stacks.contains(stack) }

  /// Whether the operator may become root on the nodes.
  public var mayUseHostPrivileges: Bool { role == .admin || isPrivileged }

  /// A summary, such as `deployer of shop, blog`.
  public var summary: String {
    guard role == .deployer else { return role.rawValue }
    return "\(isPrivileged ? "privileged " : "")deployer of \(stacks.joined(separator: ", "))"
  }
}

/// An operator who is recorded in the replicated state.
public struct OperatorRecord: Hashable, Sendable {
  public var grant: Grant
  /// The fingerprints of the public keys that were registered since the last revocation.
  public var keys: [String] = []
  /// From the first revocation on, only registered keys are accepted under this name.
  /// Invariant: it stays set.
  public var wasRevoked = false

  public var isRevoked: Bool { wasRevoked && keys.isEmpty }
}

/// The right to one certificate.
public struct JoinToken: Hashable, Sendable {
  public enum Purpose: Hashable, Sendable {
    case manager(replacing: NodeID?)
    case worker
    case `operator`(name: String, Grant)
  }

  /// The SHA-256 of the token's secret, in hexadecimal. The secret itself is never stored.
  public var hash: String
  public var purpose: Purpose
  /// The time of expiry, in milliseconds since 1970.
  public var expiresMilliseconds: Int64
  /// The name of the operator who created it.
  public var creator: String
  /// The fingerprint of the request that used it, which may be repeated if its answer was lost.
  /// Invariant: once set, it never changes.
  public var usedBy: String?
  /// The node that joined with it. A repeated request gets this identity, not that of a later node of the same name.
  public var admitted: NodeID?
  /// The end of an operator's key, in milliseconds since 1970; nil if it lasts until it is revoked.
  public var keyExpiresMilliseconds: Int64?

  public init(hash: String, purpose: Purpose, expiresMilliseconds: Int64, creator: String) {
    self.hash = hash
    self.purpose = purpose
    self.expiresMilliseconds = expiresMilliseconds
    self.creator = creator
  }

  /// The name under which operators see it.
  public var id: String { String(hash.prefix(8)) }
}

/// The use of a join token.
public struct Redemption: Hashable, Sendable {
  public var tokenHash: String
  /// The fingerprint of the whole request.
  public var request: String
  /// The fingerprint of the public key.
  public var key: String
  /// The node that joins, or nil for an operator.
  public var node: ManagerMember?

  public init(tokenHash: String, request: String, key: String, node: ManagerMember?) {
    self.tokenHash = tokenHash
    self.request = request
    self.key = key
    self.node = node
  }
}

/// The cluster's operators, workers and join tokens, and their rights.
public struct Access: Hashable, Sendable {
  /// The operators, by name.
  public internal(set) var operators = SortedMap<String, OperatorRecord>()
  /// The keys, in the order in which they were first seen.
  public internal(set) var keys: [OperatorKey] = []
  /// The join tokens, by hash.
  public internal(set) var tokens = SortedMap<String, JoinToken>()
  /// Invariant: each worker has a name and an address of its own, and is not in `removedWorkers`.
  public internal(set) var workers = SortedMap<NodeID, ManagerMember>()
  /// The removed workers, sorted.
  /// Invariant: the list only grows.
  public internal(set) var removedWorkers: [NodeID] = []
  /// The authority's private key in PEM; nil if the managers cannot issue certificates.
  public internal(set) var authorityKey: SecretContent?
  /// The lifetime of the certificates that managers issue to nodes.
  public internal(set) var certificateSeconds = Self.defaultCertificateSeconds

  public static let defaultCertificateSeconds = 365 * 86_400
  public static let possibleCertificateSeconds = 60...3_650 * 86_400
  public static let maximumTokens = 200
  public static let maximumOperators = 1_000

  public init() {}

  /// An operator's rights; nil if the certificate is revoked or unknown.
  ///
  /// - Parameter needsRecord: the certificate is valid only with a registered key. Other certificates have
  ///   admin rights until a record restricts them.
  public func grant(of name: String, key: String, needsRecord: Bool) -> Grant? {
    guard let record = operators[name] else { return needsRecord ? nil : .admin }
    return record.keys.contains(key) || !(needsRecord || record.wasRevoked) ? record.grant : nil
  }

  public func worker(named name: String) -> ManagerMember? { workers.values.first { $0.name == name } }

  /// The part that is needed to check certificates. It holds no secret.
  public var withoutSecrets: Access {
    var result = self
    result.tokens = SortedMap()
    result.authorityKey = nil
    result.keys = []
    return result
  }
}

extension NodeID {
  /// Workers' numbers are above those of all managers, and exact in JSON.
  public static let firstWorker: UInt64 = 1 << 48

  public var isWorker: Bool { rawValue >= Self.firstWorker }
}

public enum AccessChange: Hashable, Sendable {
  /// Sets an operator's rights, and registers a key if one is given.
  case grant(operator: String, Grant, key: String?)
  case revoke(operator: String)
  case listKey(OperatorKey)
  case revokeKey(operator: String, fingerprint: String)
  case addToken(JoinToken)
  case removeToken(id: String)
  case redeem(Redemption)
  case removeWorker(String)
  /// A worker's reports cannot change its address, because certificates and routes follow it.
  case moveWorker(NodeID, address: String)
  case storeAuthority(key: SecretContent)
  case certificateLifetime(seconds: Int)

  var summary: String {
    switch self {
    case .grant(let name, let grant, _): "operator \(name) is \(grant.summary)"
    case .revoke(let name): "revoke the certificates of operator \(name)"
    case .listKey(let key):
      "operator \(key.name) has key \(key.id)\(key.needsRecord ? "" : ", made with the authority's directory")"
    case .revokeKey(let name, let fingerprint):
      "revoke key \(OperatorKey.id(of: fingerprint)) of operator \(name)"
    case .addToken(let token): "create token \(token.id) for \(token.purpose.summary)"
    case .removeToken(let id): "remove token \(id)"
    case .redeem(let redemption):
      "\(redemption.node.map { "node \($0.name) in zone \($0.zone)" } ?? "an operator") joins with token "
        + redemption.tokenHash.prefix(8)
    case .removeWorker(let name): "remove worker \(name)"
    case .moveWorker(let id, let address): "worker \(id.rawValue) moves to \(address)"
    case .storeAuthority: "store the authority's key"
    case .certificateLifetime(let seconds): "node certificates last \(seconds) s"
    }
  }
}

extension JoinToken.Purpose {
  public var summary: String {
    switch self {
    case .manager(nil): "a manager"
    case .manager(let old?): "a manager that replaces manager \(old.rawValue)"
    case .worker: "a worker"
    case .operator(let name, let grant): "operator \(name), \(grant.summary)"
    }
  }
}
