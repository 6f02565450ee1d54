/// The replicated state of a certificate from `x-certificates`, or for a route.
///
/// Its chain and key are two secrets with a single version. Mounts of them name no version, so a task gets the current
/// pair whatever its revision is: neither a rollback nor a deploy can bring an earlier one back.
public struct CertificateState: Hashable, Sendable {
  public struct Order: Hashable, Sendable {
    /// The index of the entry that began it.
    public var id: UInt64
    /// The manager that runs lego.
    public var node: String
    /// Declared domains that it leaves out, because they fail validation.
    public var omittedDomains: [String] = []

    package init(id: UInt64, node: String) {
      self.id = id
      self.node = node
    }
  }

  /// Without `keys`.
  public var specification: CertificateSpecification
  public var stack: String
  /// Both are nil until the leader's daemon has made the account's key.
  public var accountKey: SecretContent?
  public var thumbprint: String?
  /// The issuer has closed the account, or it is that of another issuer or contact. It stays until it is replaced.
  public var isAccountRetired = false
  /// The certificate in the secrets. Nil while they are missing, or hold files that the stack defined before.
  /// Invariant: its serial is the current version of both `files`.
  public var leaf: LeafCertificate?
  /// The index at which the secrets were last replaced. Tasks that were placed earlier may have the old pair.
  public var replacedAt: UInt64 = 0
  /// The time at which the issuer wants `leaf` renewed, if that is early; 0 if it is overdue, as after a revocation.
  public var advisedMilliseconds: Int64?
  public var order: Order?
  /// An operator has asked for an order.
  public var isRequested = false
  /// When the last order began, by the leader's clock; 0 before the first.
  public var orderedMilliseconds: Int64 = 0
  /// The index at which an order last ended.
  public var resultIndex: UInt64 = 0
  /// Orders that failed since the last one for all domains succeeded, with the last one's node and reason.
  public var failures = 0
  public var failedNode = ""
  public var failure: FailureText = ""
  /// The domains whose last validation failed, and those among them whose last two did.
  public var failedDomains: [String] = []
  public var lapsedDomains: [String] = []
  /// The value of `failures` when the failed domains were last seen to lead to the cluster.
  public var failuresAtArrival: Int?
  /// The issuer wants no order for this long after `orderedMilliseconds`.
  public var issuerDelayMilliseconds: Int64 = 0
  /// A route's certificate has its chain and key here, where no service can mount them.
  public var pair: CertificatePair?
  /// It is not ordered, and only keeps a host's former pair: until an entry of `x-certificates` is issued for the
  /// host, or in case its route returns.
  public var isStandIn = false

  package init(_ specification: CertificateSpecification, stack: String) {
    self.specification = specification
    self.stack = stack
  }

  /// `stack/name`.
  public var name: String { "\(stack)/\(specification.name)" }
  public var files: [SecretID] { specification.files(inStack: stack) }
  public var isForRoute: Bool { specification.isForRoute == true }

  /// The leaf, unless it is self-signed.
  public var issued: LeafCertificate? { leaf?.directory == nil ? nil : leaf }

  public func isIssued(for host: String) -> Bool {
    CertificateRules.domains(issued?.domains ?? [], cover: host)
  }

  /// Nil for the DNS challenge, and before the account exists.
  public var httpChallenge: HTTPChallenge? {
    guard specification.usesHTTPChallenge, let thumbprint else { return nil }
    return HTTPChallenge(domains: specification.domains, thumbprint: thumbprint)
  }

  /// Whether the certificate in use is from the stack file's issuer, and for its domains.
  public var isAsSpecified: Bool {
    guard let issued else { return false }
    return issued.directory == specification.directory && Set(issued.domains) == Set(specification.domains)
  }
}

/// A chain and its private key, both as PEM.
public struct CertificatePair: Hashable, Sendable {
  public var chain: SecretContent
  public var key: SecretContent

  public init(chain: SecretContent, key: SecretContent) {
    self.chain = chain
    self.key = key
  }
}

/// The answer to the HTTP challenges for some domains is `TOKEN.THUMBPRINT` (RFC 8555, 8.3), so every load balancer can
/// give it without knowing of any order.
public struct HTTPChallenge: Hashable, Sendable {
  public static let port = 80

  public var domains: [String]
  public var thumbprint: String

  public init(domains: [String], thumbprint: String) {
    self.domains = domains
    self.thumbprint = thumbprint
  }

  /// Stands for it in reports.
  public var digest: UInt64 { fnv1a((domains + [thumbprint]).joined(separator: " ").utf8) }
}
