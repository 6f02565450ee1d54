import Crypto
import FoundationEssentials
import SwiftASN1

extension Credentials {
  /// The private key's bytes, to derive other keys from. Line endings, comments and, for Tercet's own P-256 keys, the
  /// choice between PKCS #8 and SEC 1 make no difference.
  public var keyMaterial: [UInt8] {
    get throws(AuthorityError) {
      if let key = try? P256.Signing.PrivateKey(pemRepresentation: keyPEM) {
        return Array(key.rawRepresentation)
      }
      do {
        return try PEMDocument(pemString: keyPEM).derBytes
      } catch {
        throw .unreadable(what: "key", reason: "it is not in PEM format")
      }
    }
  }
}
