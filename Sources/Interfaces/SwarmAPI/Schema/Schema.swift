internal import Cluster

/// The type of a value in a request. Reading a request by it gives the value as Swarm would return it: with Docker's
/// spelling of the keys, without empty values, and with the defaults that Swarm always shows.
///
/// A field is honoured, has no effect, or is refused by name. One that the schema lacks is refused too.
indirect enum Schema: Sendable {
  case text, flag, integer, ratio
  /// An object with any keys, whose values are texts.
  case map
  case list(Schema)
  case object([Member])

  struct Member: Sendable {
    enum Use: Equatable {
      case honoured
      /// The field is stored and read back. Without a warning if clients send it by themselves.
      case withoutEffect(warning: String?)
      case refused(remedy: String)
    }

    let name: String
    let schema: Schema
    private(set) var use = Use.honoured
    /// Whether an empty value differs from none, as for a pointer in Go.
    private(set) var keepsEmpty: Bool
    /// The value if the field has none.
    private(set) var standard: JSON?

    init(_ name: String, _ schema: Schema) {
      self.name = name
      self.schema = schema
      keepsEmpty = if case .object = schema { true } else { false }
    }

    var pointer: Member { changed { $0.keepsEmpty = true } }

    func or(_ value: some JSONConvertible) -> Member { changed { $0.standard = value.json } }

    func withoutEffect(_ warning: String? = nil) -> Member {
      changed { $0.use = .withoutEffect(warning: warning) }
    }

    /// An empty value passes, unless it is a `pointer`.
    static func refused(_ name: String, _ remedy: String = "leave it out") -> Member {
      Member(name, .text).changed { $0.use = .refused(remedy: remedy) }
    }

    private func changed(_ change: (inout Member) -> Void) -> Member {
      var member = self
      change(&member)
      return member
    }
  }

  /// - Parameter path: such as `TaskTemplate.Resources`; empty for the body.
  func read(_ value: JSON, at path: String = "", warnings: inout [DeployWarning]) throws(APIError) -> JSON {
    switch (self, value) {
    case (.text, .string), (.flag, .bool), (.integer, .integer), (.ratio, .integer): return value
    case (.ratio, .number(let number)): return Int64(exactly: number).map { .integer($0) } ?? value
    case (.map, .object(let entries)) where entries.values.allSatisfy({ $0.text != nil || $0 == .null }):
      return .object(entries.mapValues { .string($0.text ?? "") })
    case (.list(let element), .array(let items)):
      var result: [JSON] = []
      for item in items {
        result.append(try element.read(item, at: "\(path)[\(result.count)]", warnings: &warnings))
      }
      return .array(result)
    case (.object(let members), .object(let given)):
      return try Self.read(given, as: members, at: path, warnings: &warnings)
    default: throw APIError(at: path.isEmpty ? "the body" : path, "expected \(expectation)")
    }
  }

  func read(_ value: JSON, at path: String = "") throws(APIError) -> JSON {
    var warnings: [DeployWarning] = []
    return try read(value, at: path, warnings: &warnings)
  }

  /// Reads an object as Go does: keys match in any case, and null is absent.
  private static func read(
    _ given: [String: JSON], as members: [Member], at path: String, warnings: inout [DeployWarning]
  )
    throws(APIError) -> JSON
  {
    var result: [String: JSON] = [:]
    for member in members { result[member.name] = member.standard }
    for (key, item) in given.sorted(by: { $0.key < $1.key }) where item != .null {
      let member =
        members.first { $0.name == key } ?? members.first { $0.name.lowercased() == key.lowercased() }
        ?? .refused(String(key.prefix(100)))
      let place = path.isEmpty ? member.name : "\(path).\(member.name)"
      if case .refused(let remedy) = member.use {
        guard member.keepsEmpty || !item.isEmpty else { continue }
        throw APIError(at: place, "Tercet does not support this field; \(remedy)")
      }
      let value = try member.schema.read(item, at: place, warnings: &warnings)
      // A label with an empty value is not an empty map.
      guard member.keepsEmpty || !value.isEmpty || !value.members.isEmpty else { continue }
      if case .withoutEffect(let warning?) = member.use, value != member.standard {
        warnings.append(DeployWarning(.withoutEffect, "\(place) has no effect: \(warning)"))
      }
      result[member.name] = value
    }
    return .object(result)
  }

  private var expectation: String {
    switch self {
    case .text: "a string"
    case .flag: "true or false"
    case .integer: "a whole number"
    case .ratio: "a number"
    case .map: "an object of strings"
    case .list: "a list"
    case .object: "a JSON object"
    }
  }
}
