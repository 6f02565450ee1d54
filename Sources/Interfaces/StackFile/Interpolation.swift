/// Replaces `$NAME`, `${NAME}`, `${NAME:-default}` and `-` (empty counts as set), `${NAME:?message}` and `?`, and `$$`.
/// `ComposeInterpolation` and `SwarmInterpolation` have the two programs' own rules.
enum Interpolation {
  struct Failure: Error {
    let message: String
    let remedy: String?
  }

  /// - Parameter onUnset: called for each variable that is not set and has no default.
  static func expand(
    _ text: String, by rules: VariableRules, variables: (String) -> String?, onUnset: (String) -> Void
  ) throws(Failure) -> String {
    guard text.utf8.contains(UInt8(ascii: "$")) else { return text }
    let bytes = Array(text.utf8)[...]
    return switch rules {
    case .compose: try ComposeInterpolation.expand(bytes, variables: variables, onUnset: onUnset)
    case .swarm: try SwarmInterpolation.expand(bytes, variables: variables, onUnset: onUnset)
    }
  }

  /// The variables that a text mentions, for messages. A word without braces counts only if it is set, because it
  /// may be a part of a password.
  static func names(in text: String, isSet: (String) -> Bool) -> [String] {
    var rest = Array(text.utf8)[...]
    var names: [String] = []
    while let byte = rest.popFirst() {
      guard byte == UInt8(ascii: "$"), !rest.take("$") else { continue }
      let isBraced = rest.take("{")
      if let name = rest.takeName(), isBraced || isSet(name) { names.append(name) }
    }
    return names
  }
}

extension Interpolation.Failure {
  static let missingName = Self(
    message: "`${` is not followed by a variable's name", remedy: "write $${ for the text ${")

  static func unclosed(_ name: String) -> Self {
    Self(message: "`${\(name)` is not closed", remedy: "add the closing brace")
  }

  static func unknownOperator(after name: String, in rules: VariableRules) -> Self {
    let alternative = "${\(name):+instead}" + (rules == .swarm ? ", which needs Compose's rules" : "")
    return Self(
      message: "`${\(name)` is followed by an unknown operator",
      remedy: "the forms are ${\(name)}, ${\(name):-default}, ${\(name):?message} and \(alternative)")
  }

  static func required(_ name: String, isEmpty: Bool, message: String) -> Self {
    let state = isEmpty ? "is empty" : "is not set"
    return Self(
      message: "the variable `\(name)` is required" + (message.isEmpty ? ", but \(state)" : ": \(message)"),
      remedy: "set it in the environment, or in a file that you name with --env-file")
  }
}

extension ArraySlice<UInt8> {
  var decoded: String { String(decoding: self, as: UTF8.self) }

  /// Removes the character if it comes first.
  mutating func take(_ character: Unicode.Scalar) -> Bool {
    guard first == UInt8(ascii: character) else { return false }
    removeFirst()
    return true
  }

  /// Removes a variable's name if one comes first.
  mutating func takeName() -> String? {
    let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
    let name = prefix { byte in
      switch byte {
      case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"): true
      default: byte == UInt8(ascii: "_") || digits.contains(byte)
      }
    }
    guard let initial = name.first, !digits.contains(initial) else { return nil }
    removeFirst(name.count)
    return name.decoded
  }
}
