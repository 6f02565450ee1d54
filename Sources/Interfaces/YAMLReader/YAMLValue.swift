import Yams

/// A document to be written as YAML.
package enum YAMLValue: Sendable {
  /// Every YAML reader gets this text back, also if it looks like a number or has control characters.
  case string(String)
  /// A number or a Boolean, which is written without quotes.
  case literal(String)
  case sequence([YAMLValue])
  case mapping([(key: String, value: YAMLValue)])

  /// A list of scalars stays on one line up to this length.
  private static let inlineBytes = 60

  /// - Throws: the emitter's error.
  package func serialized() throws -> String {
    var text = ""
    for scalar in try Yams.serialize(node: node, width: -1, allowUnicode: true).unicodeScalars {
      // The emitter leaves invisible format characters as they are. Any text with one is in double quotes.
      if !scalar.isASCII, scalar.properties.generalCategory == .format {
        text += "\\U" + String(UInt64(scalar.value) + (1 << 32), radix: 16, uppercase: true).dropFirst()
      } else {
        text.unicodeScalars.append(scalar)
      }
    }
    return text
  }

  private var node: Node {
    switch self {
    case .string(let text): return Self.node(for: text)
    case .literal(let text): return Node(text, Tag(.str), .plain)
    case .mapping(let entries): return Node(entries.map { (Self.node(for: $0.key), $0.value.node) })
    case .sequence(let items):
      let nodes = items.map(\.node)
      let bytes = nodes.reduce(0) { $0 + ($1.scalar?.string.utf8.count ?? Self.inlineBytes) + 2 }
      return Node(nodes, Tag(.seq), bytes <= Self.inlineBytes ? .flow : .block)
    }
  }

  /// The emitter adds the quotes that the syntax needs, but not those that keep a text from being read as another type.
  private static func node(for text: String) -> Node {
    let isWord = text.first.map { $0.isLetter || "/$_".contains($0) } ?? false
    let isReserved = ["null", "true", "false", "yes", "no", "on", "off", "y", "n"].contains(text.lowercased())
    let isPrintable = text.utf8.allSatisfy { (0x20..<0x7f).contains($0) }
    return Node(text, Tag(.str), isWord && !isReserved && isPrintable ? .any : .doubleQuoted)
  }
}
