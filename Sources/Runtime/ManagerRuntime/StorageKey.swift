public import ClusterAuthority
internal import Crypto
internal import FoundationEssentials
public import LogStore

/// The key that protects a manager's log. It is derived from the manager's private key, which is outside the
/// data directory, exists on every manager already, and is written when the node is set up.
public struct StorageKey: StoreKey {
  private let wrapping: Cipher

  public init(_ credentials: Credentials) throws(AuthorityError) {
    let key = HKDF<SHA256>.deriveKey(
      inputKeyMaterial: SymmetricKey(data: try credentials.keyMaterial),
      info: Array("tercet log key 1".utf8), outputByteCount: 32)
    wrapping = Cipher(key: key.withUnsafeBytes { Array($0) })
  }

  public func makeDataKey() -> (wrapped: [UInt8], cipher: any StoreCipher) {
    let key = SymmetricKey(size: .bits256).withUnsafeBytes { Array($0) }
    return (wrapping.encrypt(key), Cipher(key: key))
  }

  public func unwrap(_ wrapped: [UInt8]) -> (any StoreCipher)? { wrapping.decrypt(wrapped).map(Cipher.init) }
}

/// AES-256-GCM. A message is a random salt, the ciphertext and the tag. Each has its own key, the HMAC of its salt:
/// a log can outlive the 2^32 messages that one key with random nonces may protect (NIST SP 800-38D, 8.3).
private struct Cipher: StoreCipher, CustomStringConvertible {
  private static let saltBytes = 16
  private static let tagBytes = 16

  let key: [UInt8]

  var description: String { "(a key)" }

  func encrypt(_ bytes: [UInt8]) -> [UInt8] {
    let salt = SymmetricKey(size: .bits128).withUnsafeBytes { Array($0) }
    // It fails only for keys and nonces of a wrong size.
    let box = try! AES.GCM.seal(bytes, using: messageKey(salt), nonce: AES.GCM.Nonce(data: salt.prefix(12)))
    return salt + box.ciphertext + box.tag
  }

  func decrypt(_ bytes: [UInt8]) -> [UInt8]? {
    guard bytes.count >= Self.saltBytes + Self.tagBytes else { return nil }
    let salt = Array(bytes.prefix(Self.saltBytes))
    let plain = try? AES.GCM.open(
      AES.GCM.SealedBox(
        nonce: AES.GCM.Nonce(data: salt.prefix(12)),
        ciphertext: bytes.dropFirst(Self.saltBytes).dropLast(Self.tagBytes), tag: bytes.suffix(Self.tagBytes)),
      using: messageKey(salt))
    return plain.map { Array($0) }
  }

  private func messageKey(_ salt: [UInt8]) -> SymmetricKey {
    SymmetricKey(data: HMAC<SHA256>.authenticationCode(for: salt, using: SymmetricKey(data: key)))
  }
}
