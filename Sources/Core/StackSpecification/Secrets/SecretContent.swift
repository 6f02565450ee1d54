/// The bytes of a secret or config. Descriptions and mirrors show only the size. In JSON it is a Base64 string.
public struct SecretContent: Hashable, Sendable, CustomStringConvertible, CustomReflectable {
  public static let maximumBytes = 1 << 20

  public let bytes: [UInt8]

  public init(_ bytes: [UInt8]) { self.bytes = bytes }

  public var description: String { "(\(bytes.count) bytes)" }
  public var customMirror: Mirror { Mirror(self, children: []) }

  /// Why it cannot be stored; nil if it can. Docker refuses empty content too.
  public var error: String? {
    if bytes.isEmpty { return "the content is empty" }
    return bytes.count > Self.maximumBytes ? "the content is larger than the limit of 1 MiB" : nil
  }

  /// As a password: without trailing line breaks, like a shell's `$(cat FILE)`. Nil unless it is UTF-8 without NUL.
  public var text: String? {
    var rest = bytes[...]
    while rest.last == 0x0a || rest.last == 0x0d { rest.removeLast() }
    return rest.contains(0) ? nil : String(validating: rest, as: UTF8.self)
  }
}

/// Base64 (RFC 4648) is written out here because the core has no Foundation.
extension SecretContent: Codable {
  private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
  private static let values = (0...UInt8.max).map { alphabet.firstIndex(of: $0) }
  private static let padding = UInt8(ascii: "=")

  public func encode(to encoder: any Encoder) throws {
    var text: [UInt8] = []
    text.reserveCapacity(bytes.count / 3 * 4 + 4)
    var buffer = 0
    var bits = 0
    for byte in bytes {
      buffer = (buffer << 8 | Int(byte)) & 0xffff
      bits = bits + 8
      while bits >= 6 {
        bits -= 6
        text.append(Self.alphabet[buffer >> bits & 63])
      }
    }
    if bits > 0 { text.append(Self.alphabet[buffer << (6 - bits) & 63]) }
    while text.count % 4 != 0 { text.append(Self.padding) }
    var container = encoder.singleValueContainer()
    try container.encode(String(decoding: text, as: UTF8.self))
  }

  public init(from decoder: any Decoder) throws {
    let container = try decoder.singleValueContainer()
    var text = Array(try container.decode(String.self).utf8)
    let invalid = DecodingError.dataCorruptedError(in: container, debugDescription: "it must be Base64")
    guard text.count % 4 == 0 else { throw invalid }
    for _ in 0..<2 where text.last == Self.padding { text.removeLast() }
    var bytes: [UInt8] = []
    bytes.reserveCapacity(text.count / 4 * 3 + 2)
    var buffer = 0
    var bits = 0
    for letter in text {
      guard let value = Self.values[Int(letter)] else { throw invalid }
      buffer = (buffer << 6 | value) & 0xffff
      bits = bits + 6
      if bits >= 8 {
        bits -= 8
        bytes.append(UInt8(buffer >> bits & 0xff))
      }
    }
    self.bytes = bytes
  }
}
