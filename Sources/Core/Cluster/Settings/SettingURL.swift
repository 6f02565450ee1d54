/// A URL in a setting: a subset of RFC 3986, without a fragment. Foundation's parser is not used, because every
/// release must come to the same verdict on a log entry.
package struct SettingURL: Hashable, Sendable {
  package let scheme: String
  package let login: String?
  /// An IPv6 address keeps its brackets.
  package let host: String
  package let port: UInt16?
  /// The path and the query.
  package let rest: String

  package init?(_ text: String) {
    guard let separator = text.firstRange(of: "://") else { return nil }
    var authority = text[separator.upperBound...].prefix { $0 != "/" && $0 != "?" }
    scheme = String(text[..<separator.lowerBound])
    rest = String(text[authority.endIndex...])
    login = authority.firstIndex(of: "@").map { String(authority[..<$0]) }
    if let login { authority = authority.dropFirst(login.count + 1) }
    if authority.last != "]", let colon = authority.lastIndex(of: ":") {
      let digits = authority[colon...].dropFirst()
      guard let number = UInt16(digits), number > 0, String(number) == digits else { return nil }
      host = String(authority[..<colon])
      port = number
    } else {
      host = String(authority)
      port = nil
    }
    guard hasAddress || !host.isEmpty && host.isAlphanumeric(or: "._-"), Self.isEncoded(login ?? ""),
      Self.isEncoded(rest)
    else { return nil }
  }

  var isHTTP: Bool { scheme == "http" || scheme == "https" }
  var isServerOnly: Bool { login == nil && rest.isEmpty }
  var origin: String { "\(scheme)://\(host)" + (port.map { ":\($0)" } ?? "") }

  /// Whether the host is an IP address.
  var hasAddress: Bool {
    guard host.first == "[", host.last == "]" else { return IPAddress(ipv4: host) != nil }
    return IPAddress(String(host.dropFirst().dropLast()))?.isIPv6 == true
  }

  /// The parts that may be a token by themselves. Short parts and words such as `services` would match ordinary text.
  package var tokens: [String] {
    let parts: [Substring] = rest.split { "/?&=".contains($0) }.filter { part in
      part.count >= (part.allSatisfy(\.isLowercase) ? 16 : 8)
    }
    let keys: [Substring] = login?.split(separator: ":") ?? []
    return (parts + keys).map { String($0) }
  }

  private static func isEncoded(_ text: String) -> Bool {
    text.isAlphanumeric(or: "-._~!$&'()*+,;=:@/?%")
      && text.split(separator: "%", omittingEmptySubsequences: false).dropFirst().allSatisfy {
        $0.prefix(2).count(where: \.isHexDigit) == 2
      }
  }
}

extension StringProtocol {
  /// Whether it has only ASCII letters, digits and these characters.
  func isAlphanumeric(or others: String) -> Bool {
    allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || others.contains($0)) }
  }
}
