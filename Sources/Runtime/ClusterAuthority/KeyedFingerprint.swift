import Crypto

/// HMAC-SHA256, in hexadecimal digits. Without the key, it confirms no guess of the text.
public func fingerprint(of text: String, key: String) -> String {
  hexadecimal(
    HMAC<SHA256>.authenticationCode(for: Array(text.utf8), using: SymmetricKey(data: Array(key.utf8))))
}

/// 256 random bits, in hexadecimal digits.
public func newFingerprintKey() -> String { SymmetricKey(size: .bits256).withUnsafeBytes { hexadecimal($0) } }
