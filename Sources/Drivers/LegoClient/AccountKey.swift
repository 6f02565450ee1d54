import Cluster
import Crypto
import Foundation
import SwiftASN1

/// The key of an ACME account.
struct AccountKey: Sendable {
  private let key: P256.Signing.PrivateKey

  init() { key = P256.Signing.PrivateKey() }

  init(of certificate: CertificateState) throws(OrderFailure) {
    guard let pem = certificate.accountKey?.text,
      let key = try? P256.Signing.PrivateKey(pemRepresentation: pem)
    else { throw OrderFailure("its account's key is not a P-256 key in PEM") }
    self.key = key
  }

  var thumbprint: String { Self.thumbprint(of: key.publicKey) }

  /// RFC 7638.
  static func thumbprint(of key: P256.Signing.PublicKey) -> String {
    base64URL(SHA256.hash(data: Array(webKey(key).utf8)))
  }

  /// SEC 1 with the curve's name (RFC 5915): lego 4.9 reads no account key in PKCS #8.
  func pem() throws -> String {
    var serializer = DER.Serializer()
    try serializer.appendConstructedNode(identifier: .sequence) { coder in
      try coder.serialize(1)
      try coder.serialize(ASN1OctetString(contentBytes: ArraySlice(key.rawRepresentation)))
      let curve: ASN1ObjectIdentifier = [1, 2, 840, 10_045, 3, 1, 7]
      try coder.serialize(curve, explicitlyTaggedWithTagNumber: 0, tagClass: .contextSpecific)
    }
    return PEMDocument(type: "EC PRIVATE KEY", derBytes: serializer.serializedBytes).pemString
  }

  /// The body of a request (RFC 8555, 6.2).
  ///
  /// - Parameter account: its URL; nil in the request that asks for that.
  func sign(_ payload: [String: Any], for url: String, nonce: String, account: String?) throws -> Data {
    var header: [String: Any] = ["alg": "ES256", "nonce": nonce, "url": url]
    if let account {
      header["kid"] = account
    } else {
      header["jwk"] = try JSONSerialization.jsonObject(with: Data(Self.webKey(key.publicKey).utf8))
    }
    let parts = try [header, payload].map { base64URL(try JSONSerialization.data(withJSONObject: $0)) }
    let signature = try key.signature(for: Data(parts.joined(separator: ".").utf8))
    return try JSONSerialization.data(withJSONObject: [
      "protected": parts[0], "payload": parts[1], "signature": base64URL(signature.rawRepresentation),
    ])
  }

  private static func webKey(_ key: P256.Signing.PublicKey) -> String {
    let point = Array(key.rawRepresentation)
    return #"{"crv":"P-256","kty":"EC","x":"\#(base64URL(point[..<32]))","y":"\#(base64URL(point[32...]))"}"#
  }
}

func base64URL(_ bytes: some Sequence<UInt8>) -> String {
  Data(bytes).base64EncodedString().replacingOccurrences(of: "+", with: "-")
    .replacingOccurrences(of: "/", with: "_").replacingOccurrences(of: "=", with: "")
}
