internal import Cluster
import Spelling

/// The keys that a mapping of fixed keys may have.
struct Keys {
  /// Keys with an effect.
  var known: [String]
  /// Docker keys that have no effect here, each with an explanation.
  var ignored: [String: String] = [:]
  /// Keys that Docker knows and that Tercet refuses, since a stack without them would not work as written; each
  /// with the remedy.
  var unsupported: [String: String] = [:]
  /// The values with which an unsupported key asks only for what happens anyway. Such a key may also be empty.
  var harmless: [String: [String]] = [:]

  fileprivate func isHarmless(_ field: Field) -> Bool {
    guard let values = harmless[field.key] else { return false }
    if field.value.isList { return field.value.oneOrMore.isEmpty }
    if field.value.isMapping { return field.value.fields()?.isEmpty ?? true }
    return field.value.isNull || (values + [""]).contains(field.value.quietText?.lowercased() ?? "")
  }
}

/// A mapping with fixed keys, such as a service. Extension keys (`x-…`) are allowed in all of them.
struct Record {
  private var values: [String: Field] = [:]

  /// Returns nil, after an error, if the element is not a mapping. Reports every unknown key.
  init?(_ element: Element, _ keys: Keys) {
    guard let fields = element.fields() else { return nil }
    for field in fields {
      if keys.known.contains(field.key) {
        values[field.key] = field
      } else if let reason = keys.ignored[field.key] {
        field.keyElement.warning(.withoutEffect, "the key has no effect", remedy: reason)
      } else if keys.isHarmless(field) {
        continue
      } else if let remedy = keys.unsupported[field.key] {
        field.keyElement.error("the key is not supported", remedy: remedy)
      } else if !field.key.hasPrefix("x-") {
        let near = Suggestion.nearest(to: field.key, among: keys.known)
        field.keyElement.error("unknown key", remedy: near.map { "did you mean `\($0)`?" })
      }
    }
  }

  /// The value of a key; nil when the key is absent or has no value.
  subscript(key: String) -> Element? {
    guard let value = values[key]?.value, !value.isNull else { return nil }
    return value
  }

  /// The place of a key that is there, with or without a value.
  func keyElement(_ key: String) -> Element? { values[key]?.keyElement }
}
