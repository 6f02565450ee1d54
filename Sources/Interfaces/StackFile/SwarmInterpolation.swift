/// Predicts how `docker stack` interpolates a text, in order to warn where it differs from `Interpolation`.
/// Docker matches one regular expression, so it reads `$A-b` as a default, and does not expand variables
/// inside defaults.
enum SwarmInterpolation {
  /// Nil if Docker would refuse the text.
  static func expand(_ text: String, variables: (String) -> String?) -> String? {
    guard text.utf8.contains(UInt8(ascii: "$")) else { return text }
    var rest = text.unicodeScalars[...]
    var result = ""
    while let scalar = rest.popFirst() {
      if scalar != "$" || rest.first == "$" {
        if scalar == "$" { rest.removeFirst() }
        result.unicodeScalars.append(scalar)
        continue
      }
      let isBraced = rest.first == "{"
      if isBraced { rest.removeFirst() }
      var expression = rest.prefix { $0.isASCII && ($0.properties.isIDContinue) }
      let after = rest[expression.endIndex...]
      if ["-", "?", ":-", ":?"].contains(where: { after.starts(with: $0.unicodeScalars) }) {
        expression = rest.prefix { $0 != "}" }
      }
      rest = rest[expression.endIndex...]
      guard !expression.isEmpty, !isBraced || rest.popFirst() == "}",
        let value = value(of: String(expression), variables)
      else { return nil }
      result += value
    }
    return result
  }

  private static func value(of expression: String, _ variables: (String) -> String?) -> String? {
    for operation in [":-", "-", ":?", "?"] {
      guard let range = expression.firstRange(of: operation) else { continue }
      let value = variables(String(expression[..<range.lowerBound]))
      if let value, !value.isEmpty || operation.first != ":" { return value }
      return operation.last == "-" ? String(expression[range.upperBound...]) : nil
    }
    return variables(expression) ?? ""
  }
}
