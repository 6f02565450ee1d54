/// Splits a command line into words as Docker does, without expanding anything. Unlike a POSIX shell, Docker removes
/// every backslash inside double quotes.
struct ShellWords {
  private(set) var words: [String] = []
  /// Whether a backslash was removed that a shell would keep.
  private(set) var dropsBackslash = false

  /// Nil when a quote is not closed or the line ends in a backslash.
  init?(_ line: String) {
    var rest = line.unicodeScalars[...]
    var word: String?
    var quote: Unicode.Scalar?
    while var scalar = rest.popFirst() {
      if scalar == quote {
        quote = nil
      } else if quote == nil, scalar == "\"" || scalar == "'" {
        quote = scalar
        word = word ?? ""
      } else if quote == nil, " \t\r\n".unicodeScalars.contains(scalar) {
        if let word { words.append(word) }
        word = nil
      } else if scalar == "#", word == nil {
        rest = rest.drop { $0 != "\n" }
      } else {
        if scalar == "\\", quote != "'" {
          guard let escaped = rest.popFirst() else { return nil }
          if quote != nil, !"\"\\$`\n".unicodeScalars.contains(escaped) { dropsBackslash = true }
          scalar = escaped
        }
        if word == nil { word = "" }
        word?.unicodeScalars.append(scalar)
      }
    }
    guard quote == nil else { return nil }
    if let word { words.append(word) }
  }
}
