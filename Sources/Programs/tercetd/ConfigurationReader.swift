import NIOCore
import Spelling
import YAMLReader

/// All errors of a configuration file, each with its line.
struct ConfigurationError: Error, CustomStringConvertible {
  var diagnostics: [String]
  var description: String { diagnostics.joined(separator: "\n") }
}

/// Collects errors, so that all of a file's are reported at once.
final class Diagnostics {
  let file: String
  private(set) var lines: [(line: Int, text: String)] = []

  init(file: String) { self.file = file }

  func add(_ mark: YAMLPosition?, _ message: String) {
    let line = mark?.line ?? 1
    lines.append((line, "\(file):\(line):\(mark?.column ?? 1): error: \(message)"))
  }

  /// Adds a parser error as one line, with its position.
  func add(invalid failure: YAMLFailure) {
    switch failure.kind {
    case .syntax(let problem, _), .badCharacter(let problem):
      add(failure.position, "invalid YAML: \(problem)")
    case .duplicateKeys(let keys):
      for key in keys { add(failure.position, "the key \(key) is given twice") }
    case .tooLarge, .aliasAsKey, .tooManyAliases: add(failure.position, failure.description)
    case .other: add(nil, "invalid YAML: \(failure)")
    }
  }

  func throwIfAny() throws(ConfigurationError) {
    guard lines.isEmpty else {
      throw ConfigurationError(diagnostics: lines.sorted { $0.line < $1.line }.map(\.text))
    }
  }
}

/// A mapping of the configuration, read key by key; an unknown key is an error. Scalars are read as text, and
/// converted to numbers or booleans only on request.
struct Section {
  let path: String
  let diagnostics: Diagnostics
  private let mark: YAMLPosition?
  private var fields: [Field] = []

  private typealias Field = (key: String, mark: YAMLPosition?, value: YAMLNode)

  /// The names that keys had before 0.2.0. They stay valid wherever the current name is.
  private static let releasedNames = ["zoneEndpoint": "door", "dataDirectory": "dataFolder"]

  init(_ node: YAMLNode, path: String, diagnostics: Diagnostics) {
    self.path = path
    self.diagnostics = diagnostics
    mark = node.position
    guard let mapping = node.entries else {
      diagnostics.add(
        node.position, "\(path.isEmpty ? "the file" : path) must be a mapping of keys to values")
      return
    }
    for (key, value) in mapping { fields.append((key.text ?? "", key.position, value)) }
  }

  /// Reads a whole file.
  static func root(of text: String, file: String) throws(ConfigurationError) -> (Section, Diagnostics) {
    let diagnostics = Diagnostics(file: file)
    let node: YAMLNode?
    do throws(YAMLFailure) {
      node = try YAML.parse(text)
    } catch {
      diagnostics.add(invalid: error)
      try diagnostics.throwIfAny()
      throw ConfigurationError(diagnostics: [])
    }
    guard let node else { throw ConfigurationError(diagnostics: ["\(file):1:1: error: the file is empty"]) }
    return (Section(node, path: "", diagnostics: diagnostics), diagnostics)
  }

  /// Reports every key that is not one of these, and every key that is given under both of its names.
  func expect(_ keys: [String]) {
    for key in keys { checkSynonyms(key) }
    let accepted = keys + keys.compactMap { Self.releasedNames[$0] }
    for field in fields where !accepted.contains(field.key) {
      guard !field.key.isEmpty else {
        diagnostics.add(field.mark, "a key must be one word; known here: \(keys.joined(separator: ", "))")
        continue
      }
      let near = Suggestion.nearest(to: field.key, among: accepted)
      let hint = near.map { "; did you mean \($0)?" } ?? "; known here: \(keys.joined(separator: ", "))"
      diagnostics.add(field.mark, "unknown key \(qualified(field.key))\(hint)")
    }
  }

  private func checkSynonyms(_ key: String) {
    let given = matchingFields(key)
    guard given.count > 1 else { return }
    diagnostics.add(
      given[1].mark,
      "\(qualified(given[0].key)) and \(qualified(given[1].key)) are two names of one key; remove one of them"
    )
  }

  private func matchingFields(_ key: String) -> [Field] {
    fields.filter { $0.key == key || $0.key == Self.releasedNames[key] }
  }

  private func field(_ key: String) -> Field? { matchingFields(key).first }

  func has(_ key: String) -> Bool { field(key) != nil }

  func text(_ key: String, default fallback: String? = nil) -> String {
    guard let field = self.field(key) else {
      if fallback == nil { diagnostics.add(mark, "the key \(name(key)) is missing") }
      return fallback ?? ""
    }
    guard let text = field.value.text, !text.isEmpty else {
      diagnostics.add(field.mark, "\(name(key)) needs a value")
      return fallback ?? ""
    }
    return text
  }

  func integer(_ key: String, in range: ClosedRange<Int>, default fallback: Int? = nil) -> Int {
    guard let field = self.field(key) else {
      if fallback == nil { diagnostics.add(mark, "the key \(name(key)) is missing") }
      return fallback ?? range.lowerBound
    }
    guard let value = field.value.text.flatMap({ Int($0) }), range.contains(value) else {
      diagnostics.add(
        field.mark, "\(name(key)) must be a whole number from \(range.lowerBound) to \(range.upperBound)")
      return range.lowerBound
    }
    return value
  }

  func choice<Value>(_ key: String, _ choices: [(String, Value)], default fallback: Value) -> Value {
    guard has(key) else { return fallback }
    let text = text(key)
    if let choice = choices.first(where: { $0.0 == text }) { return choice.1 }
    report(key, "\(name(key)) is one of \(choices.map(\.0).joined(separator: ", ")), not \(text)")
    return fallback
  }

  func texts(_ key: String) -> [String] {
    guard let field = self.field(key) else { return [] }
    guard let sequence = field.value.items else {
      diagnostics.add(field.mark, "\(name(key)) must be a list")
      return []
    }
    return sequence.enumerated().compactMap { place, node in
      if let text = node.text { return text }
      diagnostics.add(
        node.position, "\(name(key))[\(place)] must be a string, not a list or mapping")
      return nil
    }
  }

  func section(_ key: String) -> Section? {
    field(key).map { Section($0.value, path: name(key), diagnostics: diagnostics) }
  }

  func sections(_ key: String) -> [Section] {
    guard let field = self.field(key) else {
      diagnostics.add(mark, "the key \(name(key)) is missing")
      return []
    }
    guard let sequence = field.value.items else {
      diagnostics.add(field.mark, "\(name(key)) must be a list")
      return []
    }
    return sequence.enumerated().map {
      Section($0.element, path: "\(name(key))[\($0.offset)]", diagnostics: diagnostics)
    }
  }

  /// Reads an IP address. Host names are rejected: if DNS failed together with a zone, the remaining managers
  /// could not reach each other.
  func address(_ key: String) -> String {
    let text = text(key)
    guard !text.isEmpty else { return text }
    if !text.isAddress {
      report(key, "\(name(key)) must be an IP address such as 10.0.0.1, not \(text)")
    } else if text.isEveryAddress {
      report(
        key,
        "\(name(key)) must be the address at which others reach the machine, such as 10.0.0.1: \(text) stands for "
          + "all of its addresses")
    }
    return text
  }

  /// Reads an IP address to listen on, which may be the wildcard address.
  func bindAddress(_ key: String) -> String {
    let text = text(key)
    if !text.isAddress {
      report(key, "\(name(key)) must be an IP address of this machine, or 0.0.0.0 for all, not \(text)")
    }
    return text
  }

  /// Reads `address:port`.
  func endpoint(_ key: String, default fallback: String? = nil) -> (host: String, port: Int) {
    let text = text(key, default: fallback)
    guard !text.isEmpty else { return ("", 0) }
    let parts = text.split(separator: ":", omittingEmptySubsequences: false)
    let host = parts.dropLast().joined(separator: ":").trimmingBrackets
    guard parts.count >= 2, host.isAddress, let port = Int(parts.last ?? ""), (1...65_535).contains(port)
    else {
      report(key, "\(name(key)) must be an IP address and a port such as 10.0.0.1:7443, not \(text)")
      return ("", 0)
    }
    return (host, port)
  }

  func report(_ key: String, _ message: String) {
    diagnostics.add(field(key)?.mark ?? mark, message)
  }

  /// The key's full name for messages, spelled as in the file.
  func name(_ key: String) -> String { qualified(field(key)?.key ?? key) }

  private func qualified(_ key: String) -> String { path.isEmpty ? key : "\(path).\(key)" }
}

extension String {
  fileprivate var isAddress: Bool { (try? SocketAddress(ipAddress: self, port: 0)) != nil }

  /// Whether it is the wildcard address, in any spelling such as `0:0:0:0:0:0:0:0`.
  fileprivate var isEveryAddress: Bool {
    ["0.0.0.0", "::"].contains((try? SocketAddress(ipAddress: self, port: 0))?.ipAddress)
  }

  fileprivate var trimmingBrackets: String {
    hasPrefix("[") && hasSuffix("]") ? String(dropFirst().dropLast()) : self
  }
}
