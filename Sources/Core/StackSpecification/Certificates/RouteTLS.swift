public import WireFormat

/// The labels below `tercet.route`, which say where the certificates of a service's hosts come from.
public struct RouteTLS: Hashable, Codable, Sendable {
  /// The cluster's names of the secrets with the user's own chain and key; empty if there are none.
  public var pair: [String] = []
  /// Empty for an account without a contact.
  public var email = ""
  /// Nil for the default issuer, and empty for none.
  public var directory: String?
  /// As in `CertificateSpecification`.
  public var authority: String?

  public init() {}

  public var pairSecrets: [SecretID] { pair.map { SecretID(.secret, $0) } }
  public var usedSecrets: [SecretID] { pairSecrets + (authority.map { [SecretID(.config, $0)] } ?? []) }

  /// The certificate to order for a host that has no other. Each host has its own, so one that fails validation does not
  /// hold up the others.
  public func certificate(for host: String) -> CertificateSpecification {
    var result = CertificateSpecification(name: host, domains: [host], email: email)
    result.isForRoute = true
    result.authority = authority
    if let directory {
      result.directory = directory.isEmpty ? nil : directory
    } else if authority == nil, !CertificateRules.isReserved(host) {
      result.directory = CertificateRules.letsEncrypt
    }
    return result
  }
}

extension RouteTLS: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &pair)
    coder.field(2, &email)
    coder.field(3, &directory)
    coder.field(4, &authority)
  }
}
