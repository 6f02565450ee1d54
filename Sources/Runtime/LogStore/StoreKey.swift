/// A key that is kept outside the data directory. It protects the log's own data key, which is stored in the log in
/// wrapped form.
public protocol StoreKey: Sendable {
  /// Draws a new data key.
  func makeDataKey() -> (wrapped: [UInt8], cipher: any StoreCipher)
  /// Nil if the data key was wrapped by another key.
  func unwrap(_ wrapped: [UInt8]) -> (any StoreCipher)?
}

/// Authenticated encryption with a log's data key.
public protocol StoreCipher: Sendable {
  func encrypt(_ bytes: [UInt8]) -> [UInt8]
  /// Nil if the bytes are not the result of `encrypt` with this key.
  func decrypt(_ bytes: [UInt8]) -> [UInt8]?
}
