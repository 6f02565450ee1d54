extension JSON {
  var text: String? { if case .string(let text) = self { text } else { nil } }
  var whole: Int64? { if case .integer(let number) = self { number } else { nil } }
  /// Empty unless it is an array.
  var items: [JSON] { if case .array(let items) = self { items } else { [] } }
  /// Empty unless it is an object.
  var members: [String: JSON] { if case .object(let members) = self { members } else { [:] } }
  var texts: [String] { items.compactMap(\.text) }
  var dictionary: [String: String] { members.compactMapValues(\.text) }

  /// Whether it is the zero value of its type in Go.
  var isEmpty: Bool {
    switch self {
    case .null, .bool(false), .integer(0), .string(""): true
    case .bool, .integer, .number, .string: false
    case .array(let items): items.isEmpty
    case .object(let members): members.values.allSatisfy { $0.isEmpty }
    }
  }

  /// The `ContainerSpec` of a `ServiceSpec`.
  var container: JSON? {
    get { self["TaskTemplate"]?["ContainerSpec"] }
    set { self["TaskTemplate"]?["ContainerSpec"] = newValue }
  }

  /// Changes each element of an array.
  mutating func updateItems<Failure: Error>(_ change: (inout JSON) throws(Failure) -> Void) throws(Failure) {
    guard case .array(var items) = self else { return }
    for place in items.indices { try change(&items[place]) }
    self = .array(items)
  }

  /// A three-way merge: the value with the changes that lead from `old` to `new`.
  ///
  /// - Parameter depth: the levels of objects that are merged by their members. Anything else is replaced whole.
  static func merge(_ own: JSON?, from old: JSON?, to new: JSON?, depth: Int = .max) -> JSON? {
    guard old != new else { return own }
    guard depth > 0, case .object(var result)? = own, case .object(let before)? = old,
      case .object(let after)? = new
    else { return new }
    for key in Set(before.keys).union(after.keys) {
      result[key] = merge(result[key], from: before[key], to: after[key], depth: depth - 1)
    }
    return .object(result)
  }
}
