/// The grammar of image references: `[registry[:port]/]path[:tag][@algorithm:digest]`.
enum ImageReferenceRules {
  /// Why Docker would refuse the reference; nil if it is valid.
  static func problem(with reference: String) -> String? {
    var name = reference[...]
    if let at = name.firstIndex(of: "@") {
      guard isDigest(name[at...].dropFirst()) else {
        return "its digest is not sha256: and 64 hexadecimal digits"
      }
      name = name[..<at]
    }
    if let colon = name.lastIndex(of: ":"), !name[colon...].contains("/") {
      let tag = name[colon...].dropFirst()
      guard !tag.isEmpty else { return "its tag is empty" }
      guard tag.count <= 128, consists(tag, of: "_.-"), !".-".contains(tag.prefix(1)) else {
        return "a tag has up to 128 letters, digits, `_`, `.` and `-`, and does not start with `.` or `-`"
      }
      name = name[..<colon]
    }
    var path = name.split(separator: "/", omittingEmptySubsequences: false)
    if path.count > 1, isRegistry(path[0]) { path.removeFirst() }
    if path.contains("") { return "a part of its name is empty" }
    if path.contains(where: { $0.contains(where: \.isUppercase) }) { return "its name must be in lower case" }
    guard path.allSatisfy(isPathComponent) else {
      return "a name consists of letters and digits, separated by `/`, `.`, `_` or `-`"
    }
    return path.joined(separator: "/").count > 255 ? "its name is longer than 255 characters" : nil
  }

  private static func consists(_ text: Substring, of others: String = "") -> Bool {
    text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || others.contains($0)) }
  }

  private static func isDigest(_ text: Substring) -> Bool {
    let digits = text.drop { $0 != ":" }.dropFirst()
    return ["sha256": 64, "sha384": 96, "sha512": 128][text.prefix { $0 != ":" }] == digits.count
      && digits.allSatisfy("0123456789abcdef".contains)
  }

  private static func isRegistry(_ text: Substring) -> Bool {
    var host = text
    if let colon = text.lastIndex(of: ":"), text.last != "]" {
      guard UInt16(text[colon...].dropFirst()) != nil else { return false }
      host = text[..<colon]
    }
    if host.first == "[" { return EngineRules.isAddress(EngineRules.withoutBrackets(String(host))) }
    return host.split(separator: ".", omittingEmptySubsequences: false).allSatisfy {
      !$0.isEmpty && consists($0, of: "-") && $0.first != "-" && $0.last != "-"
    }
  }

  private static func isPathComponent(_ text: Substring) -> Bool {
    let separators = text.split { $0.isLetter || $0.isNumber }
    return consists(text, of: "_.-") && consists(text.prefix(1)) && consists(text.suffix(1))
      && separators.allSatisfy { [".", "_", "__"].contains($0) || $0.allSatisfy { $0 == "-" } }
  }
}
