import Foundation

/// The names and the end of a chain's first certificate (RFC 5280, 4.1). It verifies nothing, and serves only the
/// status, which the simulator builds without a cryptographic library.
struct CertificateOutline {
  let domains: [String]
  let notAfterMilliseconds: Int64

  private typealias Element = (tag: UInt8, content: ArraySlice<UInt8>)

  init?(pem: String) {
    let parts = pem.components(separatedBy: "-----")
    guard let text = parts.drop(while: { $0 != "BEGIN CERTIFICATE" }).dropFirst().first,
      let bytes = Data(base64Encoded: text.filter { !$0.isWhitespace })
    else { return nil }
    let certificate = Self.children(of: (0, Array(bytes)[...])).first
    // Without the optional version, the fourth is the validity.
    let fields = Self.children(of: Self.children(of: certificate).first).filter { $0.tag != 0xa0 }
    guard let end = Self.children(of: fields.dropFirst(3).first).last.flatMap(Self.time) else { return nil }
    notAfterMilliseconds = Int64(end.timeIntervalSince1970) * 1_000
    let extensions = Self.children(of: Self.children(of: fields.first { $0.tag == 0xa3 }).first)
    let subjectAltName: ArraySlice<UInt8> = [0x55, 0x1d, 0x11]
    let names = extensions.map(Self.children).first { $0.first?.content == subjectAltName }?.last
    domains = Self.children(of: Self.children(of: names).first).filter { $0.tag == 0x82 }
      .map { String(decoding: $0.content, as: UTF8.self).lowercased() }
  }

  /// The DER elements in its content, up to the first malformed one.
  private static func children(of parent: Element?) -> [Element] {
    var (rest, found) = (parent?.content ?? [], [Element]())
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
