import Cluster
import Quantities
import Timing
import YAMLReader

/// The keys of a mapping in a stack file, in the order in which they are set. Setting nil adds nothing.
struct Fields {
  private var entries: [(key: String, value: YAMLValue)] = []

  subscript(key: String) -> YAMLValue? {
    get { entries.first { $0.key == key }?.value }
    set { if let newValue { entries.append((key, newValue)) } }
  }

  var mapping: YAMLValue { .mapping(entries) }
  /// The mapping, or nil without keys.
  var optionalMapping: YAMLValue? { entries.isEmpty ? nil : mapping }
}

/// The values of a stack file. Each is nil if the key can be left out.
extension YAMLValue {
  /// A text in which `$` starts no variable.
  static func text(_ text: String?) -> YAMLValue? {
    // The text is mapped by bytes, because a combining mark would hide the sign in a `Character`.
    text.map {
      .string(String(decoding: $0.utf8.flatMap { $0 == UInt8(ascii: "$") ? [$0, $0] : [$0] }, as: UTF8.self))
    }
  }

  static func nonEmpty(_ value: String) -> YAMLValue? { value.isEmpty ? nil : text(value) }

  static func list(_ items: [YAMLValue]) -> YAMLValue? { items.isEmpty ? nil : .sequence(items) }

  static func texts(_ values: [String]?) -> YAMLValue? { list((values ?? []).compactMap(text)) }

  static func flag(_ isSet: Bool) -> YAMLValue? { isSet ? .literal("true") : nil }

  static func number<Number: BinaryInteger>(_ value: Number, unless standard: Number? = nil) -> YAMLValue? {
    value == standard ? nil : .literal("\(value)")
  }

  static func mode(_ bits: Int, unless standard: Int) -> YAMLValue? {
    bits == standard ? nil : .literal("0" + String(bits, radix: 8))
  }

  static func duration(_ value: Timing.Duration?, unless standard: Timing.Duration? = nil) -> YAMLValue? {
    value == standard ? nil : value.map { .literal($0.text) }
  }

  static func size(_ bytes: Int64?, unless standard: Int64? = nil) -> YAMLValue? {
    bytes == standard ? nil : bytes.map { .literal(DockerSize.text($0)) }
  }

  /// The exact decimal of `parts` divided by 10 to the power of `digits`; nil for 0.
  static func fraction(_ parts: Int64, digits: Int) -> YAMLValue? {
    guard parts != 0 else { return nil }
    let padded = String(repeating: "0", count: max(0, digits + 1 - "\(parts)".count)) + "\(parts)"
    let decimals = String(padded.suffix(digits).reversed().drop { $0 == "0" }.reversed())
    return .string(String(padded.dropLast(digits)) + (decimals.isEmpty ? "" : "." + decimals))
  }
}
