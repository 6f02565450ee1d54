import Cluster
import Foundation

/// The fields of a certificate that `CertificateCheck` needs (RFC 5280, 4.1). The simulator builds the status, and has no
/// cryptographic library.
struct CertificateOutline {
  let issuer: ArraySlice<UInt8>
  let subject: ArraySlice<UInt8>
  let domains: [String]
  let notBeforeMilliseconds: Int64
  let notAfterMilliseconds: Int64
  /// Nil for another kind of key.
  let rsaBits: Int?
  let hasWeakSignature: Bool

  var isSelfSigned: Bool { issuer == subject }

  private typealias Element = (tag: UInt8, content: ArraySlice<UInt8>)

  private static let pkcs1: ArraySlice<UInt8> = [0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 1]
  private static let rsaEncryption = pkcs1 + [1]
  /// RSA with MD5 or SHA-1, and ECDSA with SHA-1 (RFC 3279, 2.2).
  private static let weakSignatures: [ArraySlice<UInt8>] = [
    pkcs1 + [4], pkcs1 + [5], [0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 1],
  ]

  init?(_ block: PEMBlock) {
    guard let bytes = Data(base64Encoded: block.lines.joined()) else { return nil }
    let certificate = Self.children(of: (0, Array(bytes)[...])).first
    // After the optional version: serial number, signature algorithm, issuer, validity, subject and key.
    let fields = Self.children(of: Self.children(of: certificate).first).filter { $0.tag != 0xa0 }
    guard fields.count >= 6 else { return nil }
    let validity = Self.children(of: fields[3]).compactMap(Self.time).map {
      Int64($0.timeIntervalSince1970) * 1_000
    }
    guard validity.count == 2 else { return nil }
    notBeforeMilliseconds = validity[0]
    notAfterMilliseconds = validity[1]
    issuer = fields[2].content
    subject = fields[4].content
    rsaBits = Self.rsaBits(of: fields[5])
    hasWeakSignature = Self.weakSignatures.contains(Self.children(of: fields[1]).first?.content ?? [])
    let extensions = Self.children(of: Self.children(of: fields.first { $0.tag == 0xa3 }).first)
    let subjectAltName: ArraySlice<UInt8> = [0x55, 0x1d, 0x11]
    let names = extensions.map(Self.children).first { $0.first?.content == subjectAltName }?.last
    domains = Self.children(of: Self.children(of: names).first).filter { $0.tag == 0x82 }
      .map { String(decoding: $0.content, as: UTF8.self).lowercased() }
  }

  private static func rsaBits(of key: Element) -> Int? {
    let parts = children(of: key)
    guard parts.count == 2, children(of: parts[0]).first?.content == rsaEncryption else { return nil }
    // A bit string begins with the number of its unused bits.
    let numbers = children(of: children(of: (0, parts[1].content.dropFirst())).first)
    return numbers.first.map { modulus in modulus.content.drop { $0 == 0 }.count * 8 }
  }

  /// The DER elements in its content, up to the first malformed one.
  private static func children(of parent: Element?) -> [Element] {
    var rest = parent?.content ?? []
    var found = [Element]()
    while let tag = rest.popFirst(), let first = rest.popFirst(), first <= 0x83 {
      let digits = rest.prefix(max(0, Int(first) - 0x80))
      let length = first < 0x80 ? Int(first) : digits.reduce(0) { $0 * 256 + Int($1) }
      rest = rest.dropFirst(digits.count)
      guard length <= rest.count else { break }
      found.append((tag, rest.prefix(length)))
      rest = rest.dropFirst(length)
    }
    return found
  }

  /// `YYMMDDHHMMSSZ` until 2049, and then with the century.
  private static func time(_ element: Element) -> Date? {
    var text = String(decoding: element.content, as: UTF8.self)
    if text.utf8.count == 13 { text = (text < "50" ? "20" : "19") + text }
    let style = Date.ISO8601FormatStyle(dateSeparator: .omitted, timeSeparator: .omitted)
    return try? style.parse("\(text.prefix(8))T\(text.dropFirst(8))")
  }
}
