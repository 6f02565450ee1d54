extension String {
  /// With control characters written as `\n` or `\x1b`, so that text from a container or another operator can neither
  /// steer a terminal nor forge a line. That includes the characters that reorder text.
  package var escapingControls: String { escapingControls(keeping: []) }

  /// - Parameter preservingJSON: the characters that JSON leaves as they are get JSON's escapes.
  package func escapingControls(keeping kept: [Unicode.Scalar], preservingJSON: Bool = false) -> String {
    var result = ""
    for scalar in unicodeScalars {
      switch scalar.value {
      case _ where kept.contains(scalar): result.unicodeScalars.append(scalar)
      // An older manager passes them on.
      case _ where FailureText.isMark(scalar): break
      case 0x7f...0x9f where preservingJSON: result += "\\u00" + String(scalar.value, radix: 16)
      case 0x09: result += "\\t"
      case 0x0a: result += "\\n"
      case 0x0d: result += "\\r"
      case 0..<0x20, 0x7f...0x9f: result += "\\x" + String(scalar.value + 0x100, radix: 16).dropFirst()
      case 0x2028...0x202e, 0x2066...0x2069: result += "\\u" + String(scalar.value, radix: 16)
      default: result.unicodeScalars.append(scalar)
      }
    }
    return result
  }
}
