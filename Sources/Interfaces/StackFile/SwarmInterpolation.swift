/// Interpolates a text as `docker stack` does (docker/cli, `cli/compose/template/template.go`). Docker matches one
/// regular expression, so it reads `$A-b` as a default, ends a default at the first `}`, and expands nothing inside it.
///
/// Docker forgets an error if a valid reference follows in the same text, and drops the faulty part. This type throws.
enum SwarmInterpolation {
  typealias Failure = Interpolation.Failure

  /// The operators, in the order in which Docker searches a whole reference for them.
  private static let operators = [":-", "-", ":?", "?"].map { Array($0.utf8) }

  static func expand(_ text: ArraySlice<UInt8>, variables: (String) -> String?, onUnset: (String) -> Void)
    throws(Failure) -> String
  {
    var rest = text
    var result: [UInt8] = []
    while let byte = rest.popFirst() {
      if byte == UInt8(ascii: "$"), !rest.take("$") {
        result += try value(of: takeReference(from: &rest), variables: variables, onUnset: onUnset).utf8
      } else {
        result.append(byte)
      }
    }
    return result[...].decoded
  }

  /// Takes the text after a dollar sign, and returns it without its braces.
  private static func takeReference(from rest: inout ArraySlice<UInt8>) throws(Failure) -> ArraySlice<UInt8> {
    let isBraced = rest.take("{")
    let start = rest
    guard let name = rest.takeName() else {
      if isBraced { throw .missingName }
      throw Failure(
        message: "a dollar sign is not followed by a variable's name", remedy: "write $$ for a dollar sign")
    }
    if operators.contains(where: { rest.starts(with: $0) }) { rest = rest.drop { $0 != UInt8(ascii: "}") } }
    let reference = start.dropLast(rest.count)
    guard isBraced, !rest.take("}") else { return reference }
    throw rest.isEmpty ? .unclosed(name) : .unknownOperator(after: name, in: .swarm)
  }

  private static func value(
    of reference: ArraySlice<UInt8>, variables: (String) -> String?, onUnset: (String) -> Void
  ) throws(Failure) -> String {
    for operation in operators {
      guard let range = reference.firstRange(of: operation) else { continue }
      let name = reference[..<range.lowerBound].decoded
      let word = reference[range.upperBound...].decoded
      let value = variables(name)
      if let value, !value.isEmpty || operation.first != UInt8(ascii: ":") { return value }
      if operation.last == UInt8(ascii: "-") { return word }
      throw .required(name, isEmpty: value != nil, message: word)
    }
    if let value = variables(reference.decoded) { return value }
    onUnset(reference.decoded)
    return ""
  }
}
