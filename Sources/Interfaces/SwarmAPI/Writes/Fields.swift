internal import NIOHTTP1

/// An object in a request's body, read as Go reads it: keys match in any case, and null is absent.
struct Fields {
  private static let remedies = [
    "genericresources": "place the service with a label of the node and a constraint",
    "subpath": "give the service its own volume",
    "templating": "render the file before deploying, or in the container's entry point",
    "driver": "send the content itself",
    "seccomp": "write `security_opt` in a stack file and use `tercet deploy`",
    "apparmor": "write `security_opt` in a stack file and use `tercet deploy`",
  ]

  /// Such as `TaskTemplate.Resources`; empty for the body.
  let path: String
  private var members: [String: JSON] = [:]

  /// - Parameter known: the keys that the caller reads, separated by white space; nil allows all.
  /// - Throws: an error that names any other key, unless its value is empty.
  init(_ json: JSON?, at path: String = "", known: String?) throws(APIError) {
    self.path = path
    guard let json, json != .null else { return }
    guard case .object(let given) = json else {
      throw APIError(.badRequest, "\(path.isEmpty ? "the body" : path): expected a JSON object")
    }
    let keys = known?.lowercased().split(whereSeparator: \.isWhitespace).map { String($0) }
    for (key, value) in given.sorted(by: { $0.key < $1.key }) where value != .null {
      let name = key.lowercased()
      if let keys, !keys.contains(name), !value.isEmpty {
        throw error(key, "Tercet does not support this field; " + (Self.remedies[name] ?? "leave it out"))
      }
      members[name] = value
    }
  }

  func error(_ key: String, _ message: String) -> APIError {
    APIError(.badRequest, "\(place(key)): \(message)")
  }

  private func place(_ key: String) -> String { (path.isEmpty ? "" : path + ".") + key.prefix(100) }

  subscript(key: String) -> JSON? { members[key.lowercased()] }

  /// Nil for an empty value too, which Go does not tell from an absent one.
  func given(_ key: String) -> JSON? { self[key].flatMap { $0.isEmpty ? nil : $0 } }

  /// Nil for an empty text too.
  func text(_ key: String) throws(APIError) -> String? {
    guard let value = self[key] else { return nil }
    guard case .string(let text) = value else { throw error(key, "expected a string") }
    return text.isEmpty ? nil : text
  }

  func integer(_ key: String) throws(APIError) -> Int64? {
    guard let value = self[key] else { return nil }
    guard case .integer(let number) = value else { throw error(key, "expected a whole number") }
    return number
  }

  /// An integer with the unit that a stack file needs. Zero counts as absent unless `keepsZero`.
  func quantity(_ key: String, unit: String, keepsZero: Bool = false) throws(APIError) -> String? {
    guard let number = try integer(key), number != 0 || keepsZero else { return nil }
    return "\(number)\(unit)"
  }

  func texts(_ key: String) throws(APIError) -> [String] {
    var texts: [String] = []
    for item in try list(key) {
      guard case .string(let text) = item else { throw error(key, "expected a list of strings") }
      texts.append(text)
    }
    return texts
  }

  func dictionary(_ key: String) throws(APIError) -> [String: String] {
    guard let value = self[key] else { return [:] }
    guard case .object(let entries) = value else { throw error(key, "expected an object of strings") }
    var result: [String: String] = [:]
    for (name, entry) in entries {
      guard case .string(let text) = entry else { throw error(key, "expected an object of strings") }
      result[name] = text
    }
    return result
  }

  func object(_ key: String, known: String) throws(APIError) -> Fields {
    try Fields(self[key], at: place(key), known: known)
  }

  func objects(_ key: String, known: String) throws(APIError) -> [Fields] {
    var objects: [Fields] = []
    for item in try list(key) {
      objects.append(try Fields(item, at: "\(place(key))[\(objects.count)]", known: known))
    }
    return objects
  }

  private func list(_ key: String) throws(APIError) -> [JSON] {
    guard let value = self[key] else { return [] }
    guard case .array(let items) = value else { throw error(key, "expected a list") }
    return items
  }
}

extension JSON {
  /// Whether it is the zero value of its type in Go.
  fileprivate var isEmpty: Bool {
    switch self {
    case .null, .bool(false), .integer(0), .string(""): true
    case .bool, .integer, .number, .string: false
    case .array(let items): items.isEmpty
    case .object(let members): members.values.allSatisfy { $0.isEmpty }
    }
  }
}
