extension String {
  /// The text with control characters written as `\n` or `\x1b`, so that text from a container or another
  /// operator can neither steer a terminal nor forge a line. That includes the characters that reorder text.
  package var escapingControls: String { escapingControls(keeping: []) }

  /// - Parameter preservingJSON: the characters that JSON leaves as they are get JSON's escapes.
  package func escapingControls(keeping kept: [Unicode.Scalar], preservingJSON: Bool = false) -> String {
    let scalars = unicodeScalars
    var result = ""
    var copied = scalars.startIndex
    for index in scalars.indices {
      let scalar = scalars[index]
      guard let escape = Self.escape(of: scalar, preservingJSON: preservingJSON), !kept.contains(scalar)
      else { continue }
      result += String(scalars[copied..<index])
      result += escape
      copied = scalars.index(after: index)
    }
    return copied == scalars.startIndex ? self : result + String(scalars[copied...])
  }

  /// The escape sequence, or nil for a character that needs none.
  private static func escape(of scalar: Unicode.Scalar, preservingJSON: Bool) -> String? {
    switch scalar.value {
    case 0x20..<0x7f: nil
    // An older manager passes them on.
    case _ where FailureText.isMark(scalar): ""
    case 0x7f...0x9f where preservingJSON: "\\u00" + String(scalar.value, radix: 16)
    case 0x09: "\\t"
    case 0x0a: "\\n"
    case 0x0d: "\\r"
    case 0..<0x20, 0x7f...0x9f: "\\x" + String(scalar.value + 0x100, radix: 16).dropFirst()
    case 0x2028...0x202e, 0x2066...0x2069: "\\u" + String(scalar.value, radix: 16)
    default: nil
    }
  }
}
