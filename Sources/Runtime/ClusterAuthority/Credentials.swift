/// The certificate and key of a node or operator, and the authority that it trusts.
public struct Credentials: Hashable, Sendable, CustomStringConvertible, CustomDebugStringConvertible {
  /// The authority's certificate.
  public let authorityPEM: String
  /// Its own certificate.
  public let certificatePEM: String
  /// Its private key in PKCS #8; write it with `SecretFile`.
  public let keyPEM: String

  public init(authorityPEM: String, certificatePEM: String, keyPEM: String) {
    self.authorityPEM = authorityPEM
    self.certificatePEM = certificatePEM
    self.keyPEM = keyPEM
  }

  /// The identity in the certificate.
  public var identity: PeerIdentity {
    get throws(AuthorityError) { try PeerIdentity(certificatePEM: certificatePEM) }
  }

  /// Never shows the key, so that no log line can.
  public var description: String {
    let owner = (try? identity)?.uri ?? PostgresIdentity(certificatePEM: certificatePEM)?.uri
    return "credentials of \(owner ?? "an unreadable certificate")"
  }

  public var debugDescription: String { description }
}
