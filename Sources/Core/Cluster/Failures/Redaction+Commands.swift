extension Redaction {
  /// Masks the environment's secrets in a command, and likely secrets of the forms `--password=VALUE`,
  /// `--password VALUE`, `PGPASSWORD=VALUE` and `scheme://user:VALUE@host`. An argument may be a whole shell
  /// line.
  package func apply(toCommand arguments: [String]) -> [String] {
    var followsSecretOption = false
    return arguments.map { argument in
      var scanner = CommandScanner(rest: Array(apply(to: argument).utf8)[...])
      let isValue = followsSecretOption && !argument.hasPrefix("-")
      let masked = scanner.masked()
      followsSecretOption = scanner.endsWithSecretOption && !isValue
      return isValue ? "***" : masked
    }
  }
}

/// Copies one argument name by name, and masks the values that follow secret names.
private struct CommandScanner {
  var rest: ArraySlice<UInt8>
  private(set) var endsWithSecretOption = false
  private var result: [UInt8] = []

  init(rest: ArraySlice<UInt8>) { self.rest = rest }

  mutating func masked() -> String {
    while let first = rest.first {
      let isFirst = result.isEmpty
      let name = rest.prefix(while: Self.isNameByte)
      copy(max(1, name.count))
      guard !name.isEmpty else { continue }
      let isOption = first == UInt8(ascii: "-")
      if rest.starts(with: "://".utf8) {
        maskLogin()
      } else if Setting.soundsSecret(String(decoding: name, as: UTF8.self)) {
        maskValue(isOption: isOption, isWholeArgument: isOption && isFirst)
      }
    }
    return String(decoding: result, as: UTF8.self)
  }

  private mutating func maskValue(isOption: Bool, isWholeArgument: Bool) {
    endsWithSecretOption = isOption && rest.isEmpty
    let spaces = rest.prefix { $0 == UInt8(ascii: " ") }.count
    if rest.first == UInt8(ascii: "=") {
      copy(1)
    } else if isOption, spaces > 0, rest.dropFirst(spaces).first != UInt8(ascii: "-") {
      copy(spaces)
    } else {
      return
    }
    if isWholeArgument { return mask(rest.count) }
    if let quote = rest.first, "'\"".utf8.contains(quote) {
      copy(1)
      mask(rest.prefix { $0 != quote }.count)
    } else {
      mask(rest.prefix { !Self.endsWord($0) }.count)
    }
  }

  private mutating func maskLogin() {
    copy(3)
    // A bound keeps a long text with many `://` from taking quadratic time.
    let url = rest.prefix(2_048).prefix { !Self.endsWord($0) }
    guard let at = url.lastIndex(of: UInt8(ascii: "@")),
      let colon = url[..<at].firstIndex(of: UInt8(ascii: ":"))
    else { return }
    copy(colon + 1 - rest.startIndex)
    mask(at - colon - 1)
  }

  private mutating func copy(_ count: Int) {
    result += rest.prefix(count)
    rest.removeFirst(count)
  }

  private mutating func mask(_ count: Int) {
    if count > 0 { result += "***".utf8 }
    rest.removeFirst(count)
  }

  private static func endsWord(_ byte: UInt8) -> Bool {
    byte <= UInt8(ascii: " ") || "'\"".utf8.contains(byte)
  }

  private static func isNameByte(_ byte: UInt8) -> Bool {
    let character = Character(Unicode.Scalar(byte))
    return byte < 0x80 && (character.isLetter || character.isNumber || "-_.".contains(character))
  }
}
