import Crypto
import FoundationEssentials
import SwiftASN1
import X509

/// A new private key. It stays on its machine; only `publicKeyPEM` is sent to be certified.
public struct KeyPair: Sendable, CustomStringConvertible {
  private let key = P256.Signing.PrivateKey()

  public init() {}

  public var keyPEM: String { key.pemRepresentation + "\n" }
  public var publicKeyPEM: String { key.publicKey.pemRepresentation + "\n" }
  public var description: String { "(a key pair)" }
}

/// The SHA-256 of a text, in hexadecimal.
public func fingerprint(of text: String) -> String { hexadecimal(SHA256.hash(data: Array(text.utf8))) }

/// 128 random bits, in hexadecimal.
public func randomSecret() -> String { SymmetricKey(size: .bits128).withUnsafeBytes { hexadecimal($0) } }

/// - Throws: `AuthorityError.unreadable` unless it is a P-256 key.
public func fingerprint(ofPublicKey pem: String) throws(AuthorityError) -> String {
  try Certificate.PublicKey(reading: pem).fingerprint
}

func hexadecimal(_ bytes: some Sequence<UInt8>) -> String {
  bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
}

extension Certificate.PublicKey {
  init(reading pem: String) throws(AuthorityError) {
    guard let key = try? P256.Signing.PublicKey(pemRepresentation: pem) else {
      throw .unreadable(what: "public key", reason: "it is not a P-256 key in PEM")
    }
    self.init(key)
  }

  var fingerprint: String { hexadecimal(SHA256.hash(data: subjectPublicKeyInfoBytes)) }
}

// Certificates for keys that were made elsewhere. All return PEM.

extension Authority {
  /// - Parameter bundle: the certificates that a node trusts; the one that belongs to the key is used.
  public init(bundle: String, keyPEM: String) throws(AuthorityError) {
    for document in (try? PEMDocument.parseMultiple(pemString: bundle)) ?? [] {
      if let authority = try? Authority(certificatePEM: document.pemString, keyPEM: keyPEM) {
        self = authority
        return
      }
    }
    throw .keyDoesNotMatch
  }

  /// An operator's certificate is valid only while the cluster lists its key.
  ///
  /// - Parameter address: a node's.
  public func certify(_ identity: PeerIdentity, publicKeyPEM: String, address: String?, validity: Validity)
    throws(AuthorityError) -> String
  {
    var profile = try profile(of: identity, addresses: address.map { [$0] } ?? [])
    if case .operator = identity { profile.needsRecord = true }
    return try sign(profile, for: try Certificate.PublicKey(reading: publicKeyPEM), validity: validity)
  }

  public func certifyPostgres(node: String, publicKeyPEM: String, address: String) throws(AuthorityError)
    -> String
  {
    try sign(
      try postgresProfile(node: node, addresses: [address]),
      for: try Certificate.PublicKey(reading: publicKeyPEM),
      validity: .postgres)
  }

  /// The same key and names with a new end. The old certificate may have expired. Its start is kept, so that a renewal
  /// by a clock that is ahead is valid for the other nodes too.
  ///
  /// - Parameter address: a node's new one. A worker's certificate loses its former address. The others keep their
  ///   names, which an operator may have chosen.
  /// - Throws: `AuthorityError.foreignAuthority` unless this authority issued it.
  public func renew(_ certificatePEM: String, validity: Validity, address: String? = nil)
    throws(AuthorityError)
    -> String
  {
    let old = try Self.reading("certificate") { try Certificate(pemEncoded: certificatePEM) }
    guard old != certificate, certificate.publicKey.isValidSignature(old.signature, for: old) else {
      throw .foreignAuthority
    }
    var extensions = old.extensions
    if let address {
      var names = Array((try? extensions.subjectAlternativeNames) ?? SubjectAlternativeNames())
      var added = [try GeneralName(address: address)]
      if PostgresIdentity(certificatePEM: certificatePEM) != nil {
        guard case .ipAddress = added[0] else { throw .badAddress(address) }
        added = try GeneralName.spellings(of: address).map { .dnsName($0) }
      } else if case .worker = try PeerIdentity(certificatePEM: certificatePEM) {
        names.removeAll { if case .ipAddress = $0 { true } else { false } }
      }
      for name in added where !names.contains(name) { names.insert(name, at: max(names.count - 1, 0)) }
      extensions[oid: .X509ExtensionID.subjectAlternativeName] = try Self.reading("certificate") {
        try Certificate.Extension(SubjectAlternativeNames(names), critical: false)
      }
    }
    return try sign(
      subject: old.subject, extensions: extensions, for: old.publicKey, validity: validity,
      from: min(old.notValidBefore, Validity.start))
  }
}
