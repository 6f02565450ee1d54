extension JSON {
  /// As a stack file whose values are all literal. Plain JSON would not do: the reader fills in `$NAME`, and
  /// YAML folds or refuses some characters that JSON leaves unescaped.
  var stackFileText: String {
    switch self {
    case .null: return "null"
    case .bool(let value): return String(value)
    case .integer(let value): return String(value)
    case .number(let value): return String(value)
    case .string(let text): return Self.quoted(text, isValue: true)
    case .array(let items): return "[" + items.map(\.stackFileText).joined(separator: ", ") + "]"
    case .object(let members):
      let entries = members.sorted { $0.key < $1.key }.map { entry -> String in
        "\(Self.quoted(entry.key, isValue: false)): \(entry.value.stackFileText)"
      }
      return "{" + entries.joined(separator: ", ") + "}"
    }
  }

  private static func quoted(_ text: String, isValue: Bool) -> String {
    var result = "\""
    for scalar in text.unicodeScalars {
      if scalar == "$", isValue {
        result += "$$"
      } else if (0x20...0x7E).contains(scalar.value), scalar != "\"", scalar != "\\" {
        result.unicodeScalars.append(scalar)
      } else {
        let digits = String(scalar.value, radix: 16)
        let width = digits.count <= 4 ? 4 : 8
        result += width == 4 ? "\\u" : "\\U"
        result += String(repeating: "0", count: width - digits.count) + digits
      }
    }
    return result + "\""
  }
}
