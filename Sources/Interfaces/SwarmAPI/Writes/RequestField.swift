internal import StackFile

/// A field of a request that `Schema` has read, present or not. The values that it makes for the service reader
/// carry its path, so that the reader's errors name it.
struct RequestField {
  typealias Value = StackFile.Value

  let json: JSON?
  /// Such as `TaskTemplate.Resources`; empty for the body.
  var path = ""

  subscript(key: String) -> RequestField {
    RequestField(json: json?[key], path: (path.isEmpty ? "" : path + ".") + key.prefix(100))
  }

  var items: [RequestField] {
    (json?.items ?? []).enumerated().map { RequestField(json: $1, path: "\(path)[\($0)]") }
  }

  var text: String? { json?.text }
  /// Whether it has a value that is not empty.
  var isGiven: Bool { json?.isEmpty == false }

  func error(_ message: String) -> APIError { APIError(at: path, message) }

  func removing(_ keys: [String]) -> RequestField {
    RequestField(json: json.map { .object($0.members.filter { !keys.contains($0.key) }) }, path: path)
  }

  /// Its own content; nil if it is absent.
  var value: Value? {
    guard let json else { return nil }
    return switch json {
    case .null: nil
    case .bool(let flag): scalar(String(flag))
    case .integer(let number): scalar(String(number))
    case .number(let number): scalar(String(number))
    case .string(let text): scalar(text)
    case .array: list(items.map(\.value))
    case .object(let members):
      mapping(Dictionary(uniqueKeysWithValues: members.keys.map { ($0, self[$0].value) }))
    }
  }

  /// Its number with a unit.
  func quantity(_ unit: String) -> Value? { json?.whole.map { scalar("\($0)\(unit)") } }

  func scalar(_ text: String) -> Value { Value(.text(text), at: path) }

  func list(_ items: [Value?]) -> Value { Value(.list(items.compactMap { $0 }), at: path) }

  func mapping(_ entries: [String: Value?]) -> Value {
    Value(.mapping(entries.compactMapValues { $0 }), at: path)
  }
}
