public import Cluster

// Property names are the JSON keys.

/// `GET /v1/access`.
public struct AccessList: Hashable, Codable, Sendable {
  /// The operator who asked.
  public var caller: String
  /// Whether the managers hold the authority's key, which tokens and renewals need.
  public var issuesCertificates: Bool
  public var certificateSeconds: Int
  /// Those who have a role or a listed key. Any other certificate from `bootstrap` or `--authority` is an admin's.
  public var operators: [Operator]
  public var tokens: [Token]

  public struct Operator: Hashable, Codable, Sendable {
    public var name: String
    public var grant: Grant
    public var revoked: Bool
    /// The fingerprints of the public keys that were registered since the last revocation. Nil from an older manager.
    public var keys: [String]?
    /// From the first revocation on, only `keys` are accepted under this name. Nil from an older manager.
    public var wasRevoked: Bool?
    /// One for each key that is registered or has acted. Nil from an older manager.
    public var certificates: [Certificate]?
  }

  /// A registered key has only the first three properties until a manager sees its certificate.
  public struct Certificate: Hashable, Codable, Sendable {
    public var id: String
    public var fingerprint: String
    public var revoked = false
    public var expiresMilliseconds: Int64?
    /// It ends only with the authority.
    public var untilRevoked: Bool?
    public var listedMilliseconds: Int64?
  }

  public struct Token: Hashable, Codable, Sendable {
    public var id: String
    /// In words.
    public var purpose: String
    public var creator: String
    public var expiresMilliseconds: Int64
    public var used: Bool
  }

  package init(_ access: Access, caller: String) {
    self.caller = caller
    issuesCertificates = access.authorityKey != nil
    certificateSeconds = access.certificateSeconds
    let listed = Dictionary(grouping: access.keys, by: \.name)
    operators = Set(access.operators.keys).union(listed.keys).sorted().map {
      Operator($0, listed: listed[$0] ?? [], in: access)
    }
    tokens = access.tokens.values.sorted { $0.expiresMilliseconds < $1.expiresMilliseconds }.map {
      Token(
        id: $0.id, purpose: $0.purpose.summary, creator: $0.creator,
        expiresMilliseconds: $0.expiresMilliseconds,
        used: $0.usedBy != nil)
    }
  }
}

extension AccessList.Operator {
  fileprivate init(_ name: String, listed: [OperatorKey], in access: Access) {
    let record = access.operators[name]
    let unseen = (record?.keys ?? []).filter { key in !listed.contains { $0.fingerprint == key } }
      .map { AccessList.Certificate(id: OperatorKey.id(of: $0), fingerprint: $0) }
    let seen = listed.map {
      AccessList.Certificate(
        id: $0.id, fingerprint: $0.fingerprint, revoked: access.isRevoked($0),
        expiresMilliseconds: $0.expiresMilliseconds,
        untilRevoked: $0.lastsUntilRevoked, listedMilliseconds: $0.listedMilliseconds)
    }
    self.init(
      name: name, grant: record?.grant ?? .admin, revoked: record?.isRevoked ?? false,
      keys: record?.keys ?? [],
      wasRevoked: record?.wasRevoked ?? false, certificates: unseen + seen)
  }
}

/// `POST /v1/tokens`.
public struct TokenRequest: Hashable, Codable, Sendable {
  public var kind: TokenText.Kind
  public var seconds: Int
  /// The operator, or the manager that is replaced.
  public var name: String?
  /// An operator's.
  public var grant: Grant?
  /// The time from now until the end of an operator's key; nil if it lasts until it is revoked.
  public var keySeconds: Int?

  public static let possibleSeconds = 1...30 * 86_400
  public static let possibleKeySeconds = 1...3_650 * 86_400

  public init(_ kind: TokenText.Kind, seconds: Int, name: String? = nil, grant: Grant? = nil) {
    self.kind = kind
    self.seconds = seconds
    self.name = name
    self.grant = grant
  }
}

public struct TokenReply: Hashable, Codable, Sendable {
  public var token: String
  public var id: String
  public var expiresMilliseconds: Int64
  /// The end of the operator's key, if one was asked for.
  public var keyExpiresMilliseconds: Int64?

  package init(token: String, id: String, expiresMilliseconds: Int64) {
    self.token = token
    self.id = id
    self.expiresMilliseconds = expiresMilliseconds
  }
}

/// A join token as people copy it: `tercet1_KIND_ADDRESS@PORT,…_PIN_SECRET`.
public struct TokenText: Hashable, Sendable, CustomStringConvertible {
  public enum Kind: String, Hashable, Codable, CaseIterable, Sendable {
    case manager, worker, `operator`
  }

  public var kind: Kind
  /// Their names are their addresses.
  public var managers: [NodeEndpoint]
  /// The SHA-256 of the authority's certificate in PEM.
  public var pin: String
  public var secret: String

  package init(kind: Kind, managers: [NodeEndpoint], pin: String, secret: String) {
    self.kind = kind
    self.managers = managers
    self.pin = pin
    self.secret = secret
  }

  public init?(_ text: String) {
    let parts = text.split(separator: "_", omittingEmptySubsequences: false).map(String.init)
    guard parts.count == 5, parts[0] == "tercet1", let kind = Kind(rawValue: parts[1]),
      parts[3].utf8.count == 64,
      parts[4].utf8.count == 32, (parts[3] + parts[4]).allSatisfy(\.isHexDigit)
    else { return nil }
    var managers: [NodeEndpoint] = []
    for word in parts[2].split(separator: ",", omittingEmptySubsequences: false) {
      let halves = word.split(separator: "@")
      guard halves.count == 2, let endpoint = NodeEndpoint(line: "\(halves[0]) - \(halves[0]) \(halves[1])")
      else {
        return nil
      }
      managers.append(endpoint)
    }
    self.init(kind: kind, managers: managers, pin: parts[3], secret: parts[4])
  }

  public var text: String {
    let addresses = managers.map { "\($0.address)@\($0.port)" }.joined(separator: ",")
    return ["tercet1", kind.rawValue, addresses, pin, secret].joined(separator: "_")
  }

  /// Without the secret.
  public var description: String { "a token for a \(kind.rawValue)" }
}

/// `GET /v1/authority`, which needs no certificate.
public struct AuthorityDocument: Hashable, Codable, Sendable {
  public var certificate: String

  package init(certificate: String) { self.certificate = certificate }
}

/// `POST /v1/join`, which needs no certificate. Keys are public keys in PEM.
public struct JoinRequest: Hashable, Codable, Sendable {
  public struct Node: Hashable, Codable, Sendable {
    public var name: String
    public var zone: String
    public var address: String
    /// A manager's key for its Postgres servers.
    public var postgresKey: String?

    public init(name: String, zone: String, address: String, postgresKey: String?) {
      self.name = name
      self.zone = zone
      self.address = address
      self.postgresKey = postgresKey
    }
  }

  public var secret: String
  public var key: String
  /// Nil for an operator.
  public var node: Node?
  /// The operator whose key the client is about to replace. A token for anyone else is refused, and stays valid.
  public var renews: String?

  public init(secret: String, key: String, node: Node?, renews: String? = nil) {
    self.secret = secret
    self.key = key
    self.node = node
    self.renews = renews
  }
}

public struct JoinReply: Hashable, Codable, Sendable {
  public var cluster: String
  public var name: String
  /// A node's.
  public var id: UInt64?
  public var certificate: String
  public var postgresCertificate: String?
  /// Those that the cluster has or will have, without one that is replaced.
  public var managers: [ManagerMember]

  package init(cluster: String, name: String, id: UInt64?, certificate: String, managers: [ManagerMember]) {
    self.cluster = cluster
    self.name = name
    self.id = id
    self.certificate = certificate
    self.managers = managers
  }
}

/// `GET /v1/membership`, for the node that asks.
public struct NodeMembership: Hashable, Codable, Sendable {
  /// It reports, and votes if it is a manager.
  public var isMember: Bool
  /// Its address in the cluster's state.
  public var address: String?
  /// How far the answering manager has applied the log, and how far the node has by its last report.
  public var appliedIndex: UInt64?
  public var reportedIndex: UInt64?
  /// The reporting nodes that it does not reach through the tunnel, or that do not reach it.
  public var brokenTunnels: [String]?

  package init(isMember: Bool) { self.isMember = isMember }
}

/// The body of `POST /v1/certificate` and `POST /v1/authority/renew`.
public struct RenewalRequest: Hashable, Codable, Sendable {
  /// From an admin: a node's certificate in PEM.
  public var certificate: String?
  /// The node's address. A worker moves to it.
  public var address: String?

  package init(certificate: String? = nil, address: String?) {
    self.certificate = certificate
    self.address = address
  }
}

/// The answer to `POST /v1/certificate`, which renews the certificate that the worker connects with.
public struct RenewedCertificate: Hashable, Codable, Sendable {
  public var certificate: String

  package init(certificate: String) { self.certificate = certificate }
}
