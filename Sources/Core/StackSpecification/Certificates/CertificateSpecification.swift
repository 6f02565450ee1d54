/// One entry of `x-certificates`: a TLS certificate that the cluster orders from an ACME issuer and renews.
public struct CertificateSpecification: Hashable, Codable, Sendable {
  /// Without the stack's name.
  public var name: String
  /// In lower case, each once.
  public var domains: [String]
  public var email: String
  /// The issuer's directory URL. Without one, nothing is ordered.
  public var directory: String?
  /// The cluster's name of a config with the certificates that the directory's server is verified against.
  public var authority: String?
  /// Nil for the HTTP challenge.
  public var dns: DNSChallenge?
  /// Only in an export, and in the deploy that imports it.
  public var keys: CertificateKeys?
  /// True if it follows from a route, and is named after the host. Only an export lists such a one in its stack.
  public var isForRoute: Bool?
}

/// The settings of one of lego's DNS providers.
public struct DNSChallenge: Hashable, Codable, Sendable {
  public var provider: String
  /// Sorted by name.
  public var environment: [Setting] = []
  /// Further variables, each with the cluster's name of a secret. Sorted by name.
  public var secrets: [Setting] = []
  /// `HOST` or `HOST:PORT`; empty for the manager's own.
  public var resolvers: [String] = []
  /// Whether the order waits until all authoritative name servers have the record.
  public var checksPropagation = true
}

/// A certificate's ACME account, and its chain with the key.
public struct CertificateKeys: Hashable, Codable, Sendable {
  /// PEM. It never leaves the managers.
  public var accountKey: SecretContent
  /// Of the account's key (RFC 7638). It is public: the answer to each HTTP challenge ends in it.
  public var thumbprint: String
  public var bundle: CertificateBundle?

  public init(accountKey: SecretContent, thumbprint: String, bundle: CertificateBundle?) {
    self.accountKey = accountKey
    self.thumbprint = thumbprint
    self.bundle = bundle
  }
}

/// A chain and its private key, both as PEM.
public struct CertificateBundle: Hashable, Codable, Sendable {
  public var chain: SecretContent
  public var key: SecretContent
  public var leaf: LeafCertificate

  public init(chain: SecretContent, key: SecretContent, leaf: LeafCertificate) {
    self.chain = chain
    self.key = key
    self.leaf = leaf
  }
}

/// The facts about a chain's first certificate. The core does not parse X.509.
public struct LeafCertificate: Hashable, Codable, Sendable {
  public var domains: [String]
  /// Nil if it is self-signed.
  public var directory: String?
  /// Hexadecimal.
  public var serial: String
  /// When it was received, in milliseconds since 1970. Issuers backdate the start of the validity.
  public var issuedMilliseconds: Int64
  public var notAfterMilliseconds: Int64

  public init(
    domains: [String], directory: String?, serial: String, issuedMilliseconds: Int64,
    notAfterMilliseconds: Int64
  ) {
    self.domains = domains
    self.directory = directory
    self.serial = serial
    self.issuedMilliseconds = issuedMilliseconds
    self.notAfterMilliseconds = notAfterMilliseconds
  }

  public var lifetimeMilliseconds: Int64 { notAfterMilliseconds - issuedMilliseconds }
}

extension CertificateSpecification {
  public init(name: String, domains: [String], email: String, directory: String? = nil) {
    self.name = name
    self.domains = domains
    self.email = email
    self.directory = directory
  }

  /// The secrets that hold the chain and the key, in this order. A route's certificate has none.
  public func files(inStack stack: String) -> [SecretID] {
    isForRoute == true ? [] : ["crt", "key"].map { SecretID(.secret, "\(stack)_\(name).\($0)") }
  }

  /// The secrets and the config that an order needs.
  public var usedSecrets: [SecretID] {
    let credentials = (dns?.secrets ?? []).map { SecretID(.secret, $0.value) }
    return credentials + (authority.map { [SecretID(.config, $0)] } ?? [])
  }

  public func covers(_ host: String) -> Bool { CertificateRules.domains(domains, cover: host) }

  public var usesHTTPChallenge: Bool { dns == nil && directory != nil }

  public var withoutKeys: CertificateSpecification {
    var result = self
    result.keys = nil
    return result
  }
}

extension DNSChallenge {
  public init(provider: String) {
    self.provider = provider
  }
}

extension Stack {
  /// The secrets that its certificates provide.
  public var certificateFiles: [SecretID] { (certificates ?? []).flatMap { $0.files(inStack: name) } }
}
