/// Splits a file in Docker Compose's `.env` format into statements (compose-go, `dotenv/parser.go`).
///
///     NAME=value           # a comment needs a space before it
///     export NAME="a ${OTHER}\n"
///     NAME='taken as it is'
struct DotenvParser {
  typealias Failure = Interpolation.Failure

  struct Statement {
    let name: String
    /// The value before interpolation, in which a literal dollar sign is doubled. Nil for a name alone.
    let template: String?

    /// The statement's value, or nil for a name alone.
    ///
    /// - Parameter onUnset: gets no name, because that name may be a part of a password.
    func value(variables: (String) -> String?, onUnset: () -> Void) throws(Failure) -> String? {
      guard let template else { return nil }
      return try Interpolation.expand(template, by: .compose, variables: variables) { _ in onUnset() }
    }
  }

  /// The line on which the last statement or failure begins.
  private(set) var line = 1

  private let isExact: Bool
  private var rest: ArraySlice<Unicode.Scalar>
  private var currentLine = 1

  /// - Parameter isExact: false departs from Compose where its result surprises: a comment may follow a tab or stand for
  ///   an empty value, CRLF in quotes is LF, `\b` and the like are text, and text after a closing quote is an error.
  init(_ text: String, isExact: Bool) {
    self.isExact = isExact
    let text = isExact ? TextFile.withLineFeeds(text) : TextFile.lines(of: text).joined(separator: "\n")
    rest = Array(text.unicodeScalars)[...]
  }

  /// The next statement, or nil at the end of the file. After a failure, the parser continues on the next
  /// line.
  mutating func next() throws(Failure) -> Statement? {
    repeat {
      if rest.first == "#" { take { $0 != "\n" } }
      take(while: \.properties.isWhitespace)
    } while rest.first == "#"
    guard !rest.isEmpty else { return nil }
    line = currentLine
    do {
      let name = try name()
      guard rest.first == "=" || rest.first == ":" else { return Statement(name: name, template: nil) }
      rest.removeFirst()
      return Statement(name: name, template: try template())
    } catch {
      take { $0 != "\n" }
      throw error
    }
  }

  private mutating func name() throws(Failure) -> String {
    if rest.starts(with: "export".unicodeScalars), let next = rest.dropFirst(6).first, Self.isSpace(next) {
      rest.removeFirst(6)
      take(while: Self.isSpace)
    }
    let name = take {
      Character($0).isLetter || Character($0).isNumber || "_.-[]".unicodeScalars.contains($0)
    }
    take(while: Self.isSpace)
    guard !name.isEmpty, "=:\n".unicodeScalars.contains(rest.first ?? "\n") else {
      throw Failure(message: "the line is not NAME=value", remedy: "start a comment with `#`")
    }
    return Self.text(name)
  }

  private mutating func template() throws(Failure) -> String {
    let gap = take(while: Self.isSpace)
    if let quote = rest.first, quote == "\"" || quote == "'" { return try quoted(by: quote) }
    var value = take { $0 != "\n" }
    let comment = value.indices.first { index in
      guard value[index] == "#" else { return false }
      guard index > value.startIndex else { return !isExact && !gap.isEmpty }
      return isExact ? value[index - 1] == " " : Self.isSpace(value[index - 1])
    }
    value = value[..<(comment ?? value.endIndex)]
    while let last = value.last, last.properties.isWhitespace { value.removeLast() }
    return Self.text(value)
  }

  private mutating func quoted(by quote: Unicode.Scalar) throws(Failure) -> String {
    rest.removeFirst()
    var value = String.UnicodeScalarView()
    while !rest.isEmpty, rest.first != quote {
      let scalar = rest.removeFirst()
      if scalar == "\n" { currentLine += 1 }
      if scalar == "\\" {
        value += try escape(in: quote).unicodeScalars
      } else {
        value += scalar == "$" && quote == "'" ? [scalar, scalar] : [scalar]
      }
    }
    guard rest.popFirst() != nil else {
      throw Failure(message: "a quote is not closed", remedy: "add the closing quote")
    }
    take(while: Self.isSpace)
    guard isExact || "#\n".unicodeScalars.contains(rest.first ?? "\n") else {
      throw Failure(message: "text follows the closing quote", remedy: "quote the whole value")
    }
    return String(value)
  }

  private static let escapes: [Unicode.Scalar: String] = ["$": "$$", "n": "\n", "r": "\r", "t": "\t"]
  private static let rareEscapes: [Unicode.Scalar: String] = [
    "a": "\u{7}", "b": "\u{8}", "f": "\u{c}", "v": "\u{b}",
  ]

  /// Takes the text after a backslash, and returns its meaning.
  private mutating func escape(in quote: Unicode.Scalar) throws(Failure) -> String {
    guard let next = rest.first else { return "\\" }
    let meaning: String?
    switch (next, quote) {
    case (quote, _): meaning = String(quote)
    case ("\\", _): meaning = quote == "'" ? #"\\"# : "\\"
    case (_, "'"): meaning = nil
    case ("0", _) where isExact: return try octalEscape()
    default: meaning = Self.escapes[next] ?? (isExact ? Self.rareEscapes[next] : nil)
    }
    guard let meaning else { return "\\" }
    rest.removeFirst()
    return meaning
  }

  /// `\0101` is `A`. Without three octal digits, Compose only drops the zero.
  private mutating func octalEscape() throws(Failure) -> String {
    rest.removeFirst()
    let digits = Self.text(rest.prefix(3).prefix { ("0"..."7").contains($0) })
    guard digits.count == 3, let code = UInt8(digits, radix: 8) else { return "\\" }
    guard code != 0 else { throw Failure(message: "the value contains a null character", remedy: nil) }
    rest.removeFirst(3)
    return String(Unicode.Scalar(code))
  }

  @discardableResult
  private mutating func take(while matches: (Unicode.Scalar) -> Bool) -> ArraySlice<Unicode.Scalar> {
    let taken = rest.prefix(while: matches)
    rest.removeFirst(taken.count)
    currentLine += taken.count { $0 == "\n" }
    return taken
  }

  private static func isSpace(_ scalar: Unicode.Scalar) -> Bool {
    "\t\u{b}\u{c}\r \u{85}\u{a0}".unicodeScalars.contains(scalar)
  }

  private static func text(_ scalars: ArraySlice<Unicode.Scalar>) -> String {
    String(String.UnicodeScalarView(scalars))
  }
}
