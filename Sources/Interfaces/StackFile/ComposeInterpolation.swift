/// Interpolates a text as Docker Compose does (compose-go, `template/template.go`). Compose keeps a `$` that no name
/// follows, knows `${NAME:+instead}` and `+`, and expands the text after an operator if that text is used.
enum ComposeInterpolation {
  typealias Failure = Interpolation.Failure

  private static let maximumDepth = 20

  static func expand(
    _ text: ArraySlice<UInt8>, depth: Int = 0, variables: (String) -> String?, onUnset: (String) -> Void
  ) throws(Failure) -> String {
    guard depth <= maximumDepth else {
      throw Failure(message: "variables are nested too deeply", remedy: nil)
    }
    var rest = text
    var result: [UInt8] = []
    while let byte = rest.popFirst() {
      guard byte == UInt8(ascii: "$"), !rest.take("$"), let reference = try Reference(takingFrom: &rest)
      else {
        result.append(byte)
        continue
      }
      let value = variables(reference.name)
      let isSet = value != nil && !(reference.countsEmptyAsUnset && value == "")
      switch (reference.operation, isSet) {
      case (nil, false): onUnset(reference.name)
      case (.fallback, false), (.alternative, true):
        result += try expand(reference.word, depth: depth + 1, variables: variables, onUnset: onUnset).utf8
      case (.requirement, false):
        let message = try expand(reference.word, depth: depth + 1, variables: variables, onUnset: onUnset)
        throw .required(reference.name, isEmpty: value != nil, message: message)
      default: result += (value ?? "").utf8
      }
    }
    return result[...].decoded
  }

  private enum Operation: Unicode.Scalar {
    case fallback = "-"
    case requirement = "?"
    case alternative = "+"
  }

  /// The text after a dollar sign.
  private struct Reference {
    let name: String
    var operation: Operation?
    var countsEmptyAsUnset = false
    /// The text after the operator.
    var word: ArraySlice<UInt8> = []

    /// Returns nil if the dollar sign is plain text.
    init?(takingFrom rest: inout ArraySlice<UInt8>) throws(Failure) {
      let isBraced = rest.take("{")
      guard let name = rest.takeName() else {
        if isBraced { throw .missingName }
        return nil
      }
      self.name = name
      guard isBraced, !rest.take("}") else { return }
      guard !rest.isEmpty else { throw .unclosed(name) }
      countsEmptyAsUnset = rest.take(":")
      operation = rest.popFirst().flatMap { Operation(rawValue: Unicode.Scalar($0)) }
      guard operation != nil else { throw .unknownOperator(after: name, in: .compose) }
      guard let end = Self.closingBrace(in: rest) else { throw .unclosed(name) }
      word = rest[..<end]
      rest = rest[(end + 1)...]
    }

    /// Compose counts braces, but not the character after an opening brace. If the count does not reach zero, the last
    /// brace of the line closes the reference.
    private static func closingBrace(in text: ArraySlice<UInt8>) -> Int? {
      var depth = 1
      var last: Int?
      var isSkipped = false
      for index in text.indices {
        let byte = text[index]
        if byte == UInt8(ascii: "\n") { break }
        if byte == UInt8(ascii: "}") { last = index }
        if isSkipped {
          isSkipped = false
        } else if byte == UInt8(ascii: "{") {
          depth += 1
          isSkipped = true
        } else if byte == UInt8(ascii: "}") {
          depth -= 1
          if depth == 0 { break }
        }
      }
      return last
    }
  }
}
