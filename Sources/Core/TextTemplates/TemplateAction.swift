enum TemplateToken: Equatable {
  /// A field, function, keyword or number.
  case word(String)
  case string(String)
  case open, close, pipe
}

/// One `{{ … }}` of a template, split into tokens.
struct TemplateAction {
  /// Longer ones are malformed. This bounds the work for a text that opens many actions and closes none.
  private static let maximumBytes = 512

  /// Empty for a comment; nil if the action is malformed.
  private(set) var tokens: [TemplateToken]?
  /// The index after the closing braces.
  private(set) var end = 0
  private(set) var trimsBefore = false
  private(set) var trimsAfter = false

  static func isSpace(_ byte: UInt8) -> Bool { " \t\r\n".utf8.contains(byte) }

  private static func isInWord(_ byte: UInt8) -> Bool {
    let character = Character(Unicode.Scalar(byte))
    return character.isASCII && (character.isLetter || character.isNumber || "_.".contains(character))
  }

  /// Nil if no action starts at the index.
  init?(_ bytes: [UInt8], at start: Int) {
    guard bytes[start...].starts(with: "{{".utf8) else { return nil }
    if scan(bytes[(start + 2)...].prefix(Self.maximumBytes)) { return }
    tokens = nil
    trimsBefore = false
    trimsAfter = false
    for index in (start + 1)..<bytes.count {
      if bytes[index...].starts(with: "{{".utf8) { return nil }
      if bytes[index...].starts(with: "}}".utf8) {
        end = index + 2
        return
      }
    }
    return nil
  }

  /// - Returns: whether the action is well-formed.
  private mutating func scan(_ bytes: ArraySlice<UInt8>) -> Bool {
    var rest = bytes
    var found: [TemplateToken] = []
    var hasComment = false
    if rest.starts(with: "- ".utf8) {
      trimsBefore = true
      rest = rest.dropFirst(2)
    }
    while let byte = rest.first {
      trimsAfter = rest.starts(with: " -}}".utf8)
      if trimsAfter || rest.starts(with: "}}".utf8) {
        tokens = found
        end = rest.startIndex + (trimsAfter ? 4 : 2)
        return found.isEmpty == hasComment
      } else if rest.starts(with: "/*".utf8) {
        guard let close = rest.dropFirst(2).firstRange(of: "*/".utf8) else { return false }
        hasComment = true
        rest = rest[close.upperBound...]
      } else if Self.isSpace(byte) {
        rest.removeFirst()
      } else {
        guard let token = Self.token(from: &rest) else { return false }
        found.append(token)
      }
    }
    return false
  }

  private static func token(from rest: inout ArraySlice<UInt8>) -> TemplateToken? {
    let word = rest.prefix(while: Self.isInWord)
    if !word.isEmpty {
      rest = rest.dropFirst(word.count)
      return .word(String(decoding: word, as: UTF8.self))
    }
    switch rest.popFirst() {
    case UInt8(ascii: "("): return .open
    case UInt8(ascii: ")"): return .close
    case UInt8(ascii: "|"): return .pipe
    case let quote? where "\"`".utf8.contains(quote): return string(from: &rest, until: quote)
    default: return nil
    }
  }

  private static func string(from rest: inout ArraySlice<UInt8>, until quote: UInt8) -> TemplateToken? {
    var value: [UInt8] = []
    while let byte = rest.popFirst() {
      if byte == quote { return .string(String(decoding: value, as: UTF8.self)) }
      guard byte == UInt8(ascii: "\\"), quote == UInt8(ascii: "\"") else {
        value.append(byte)
        continue
      }
      let escaped = rest.popFirst()
      guard let pair = zip("ntr\\\"".utf8, "\n\t\r\\\"".utf8).first(where: { $0.0 == escaped }) else {
        return nil
      }
      value.append(pair.1)
    }
    return nil
  }
}
