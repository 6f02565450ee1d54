package import Cluster
import Crypto
package import Foundation
import SwiftASN1
import X509

/// Makes the keys that a certificate starts with, and verifies what an issuer returns.
package enum SiteCertificate {
  /// An issuer's clock may be ahead by this much.
  private static let clockTolerance: TimeInterval = 300

  /// A new ACME account key, and a self-signed certificate for the domains.
  package static func initialKeys(for domains: [String], at now: Date = Date()) throws -> CertificateKeys {
    let account = P256.Signing.PrivateKey()
    let key = P256.Signing.PrivateKey()
    let subject = try DistinguishedName { CommonName("Tercet self-signed") }
    let names: [GeneralName] = domains.map { .dnsName($0) }
    let certificate = try Certificate(
      version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: Certificate.PublicKey(key.publicKey),
      notValidBefore: now.addingTimeInterval(-86_400), notValidAfter: now.addingTimeInterval(3_650 * 86_400),
      issuer: subject, subject: subject, signatureAlgorithm: .ecdsaWithSHA256,
      extensions: try Certificate.Extensions {
        Critical(BasicConstraints.notCertificateAuthority)
        try ExtendedKeyUsage([.serverAuth])
        SubjectAlternativeNames(names)
      }, issuerPrivateKey: Certificate.PrivateKey(key))
    let bundle = CertificateBundle(
      chain: file(try certificate.serializeAsPEM().pemString), key: file(key.pemRepresentation),
      leaf: leaf(certificate, domains: domains, directory: nil, at: now))
    return CertificateKeys(
      accountKey: file(try legoFormat(of: account)), thumbprint: thumbprint(of: account.publicKey),
      bundle: bundle)
  }

  /// Checks that the pair can replace the one in use.
  package static func verify(
    chain: String, key: String, for specification: CertificateSpecification, at now: Date = Date()
  ) throws(OrderFailure) -> CertificateBundle {
    func failure(_ text: String) -> OrderFailure { OrderFailure("the issued certificate \(text)") }
    guard max(chain.utf8.count, key.utf8.count) < CertificateBundle.maximumBytes else {
      throw failure("is larger than 64 KiB")
    }
    guard let documents = try? PEMDocument.parseMultiple(pemString: chain),
      let certificates = try? documents.map({ try Certificate(pemDocument: $0) }),
      let first = certificates.first,
      let privateKey = try? Certificate.PrivateKey(pemEncoded: key)
    else { throw failure("or its key cannot be read") }
    guard privateKey.publicKey == first.publicKey else { throw failure("does not match its key") }
    guard first.issuer != first.subject else { throw failure("is self-signed") }
    for (certificate, issuer) in zip(certificates, certificates.dropFirst()) {
      guard issuer.publicKey.isValidSignature(certificate.signature, for: certificate) else {
        throw failure("has a broken chain")
      }
    }
    var names: [String] = []
    if let alternatives = try? first.extensions.subjectAlternativeNames {
      for case .dnsName(let name) in alternatives { names.append(name.lowercased()) }
    }
    if let missing = specification.domains.first(where: { !names.contains($0) }) {
      throw failure("lacks the domain \(missing)")
    }
    guard first.notValidBefore <= now.addingTimeInterval(clockTolerance),
      first.notValidAfter > max(now, first.notValidBefore).addingTimeInterval(1)
    else { throw failure("is not valid now; check this manager's clock") }
    let bundle = CertificateBundle(
      chain: file(documents.map(\.pemString).joined(separator: "\n")), key: SecretContent(Array(key.utf8)),
      leaf: leaf(first, domains: specification.domains, directory: specification.directory, at: now))
    guard bundle.error == nil else { throw failure("cannot be stored") }
    return bundle
  }

  private static func leaf(_ certificate: Certificate, domains: [String], directory: String?, at now: Date)
    -> LeafCertificate
  {
    let serial = certificate.serialNumber.bytes.map { String(String(Int($0) + 256, radix: 16).dropFirst()) }
    return LeafCertificate(
      domains: domains, directory: directory, serial: serial.joined(),
      issuedMilliseconds: Int64(now.timeIntervalSince1970 * 1_000),
      notAfterMilliseconds: Int64(certificate.notValidAfter.timeIntervalSince1970 * 1_000))
  }

  private static func file(_ pem: String) -> SecretContent { SecretContent(Array((pem + "\n").utf8)) }

  /// SEC 1 with the curve's name (RFC 5915): lego 4.9 reads no account key in PKCS #8.
  private static func legoFormat(of key: P256.Signing.PrivateKey) throws -> String {
    var serializer = DER.Serializer()
    try serializer.appendConstructedNode(identifier: .sequence) { coder in
      try coder.serialize(1)
      try coder.serialize(ASN1OctetString(contentBytes: ArraySlice(key.rawRepresentation)))
      let curve: ASN1ObjectIdentifier = [1, 2, 840, 10_045, 3, 1, 7]
      try coder.serialize(curve, explicitlyTaggedWithTagNumber: 0, tagClass: .contextSpecific)
    }
    return PEMDocument(type: "EC PRIVATE KEY", derBytes: serializer.serializedBytes).pemString
  }

  /// RFC 7638.
  static func thumbprint(of key: P256.Signing.PublicKey) -> String {
    func encoded(_ bytes: [UInt8]) -> String {
      Data(bytes).base64EncodedString().replacingOccurrences(of: "+", with: "-")
        .replacingOccurrences(of: "/", with: "_").replacingOccurrences(of: "=", with: "")
    }
    let point = Array(key.rawRepresentation)
    let (x, y) = (encoded(Array(point[..<32])), encoded(Array(point[32...])))
    let json = #"{"crv":"P-256","kty":"EC","x":"\#(x)","y":"\#(y)"}"#
    return encoded(Array(SHA256.hash(data: Array(json.utf8))))
  }
}
