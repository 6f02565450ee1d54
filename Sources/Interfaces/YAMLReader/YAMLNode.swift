import Yams

/// A place in a text; both numbers count from 1.
package struct YAMLPosition: Hashable, Sendable {
  package let line: Int
  package let column: Int

  package static let start = YAMLPosition(line: 1, column: 1)
}

/// One value of a document. Aliases are resolved; merge keys (`<<`) are left to the caller.
package struct YAMLNode {
  package enum Kind { case scalar, mapping, sequence, alias }

  private let node: Yams.Node
  /// Nodes refer to their anchors weakly, and the YAML parser owns them.
  private let parser: Yams.Parser?

  init(_ node: Yams.Node, parser: Yams.Parser?) {
    self.node = node
    self.parser = parser
  }

  /// A node that belongs to no document: a quoted scalar, or for nil an empty mapping.
  package init(literal text: String?) {
    let pairs: [(Yams.Node, Yams.Node)] = []
    node = text.map { .scalar(Node.Scalar($0, .implicit, .doubleQuoted)) } ?? .mapping(Node.Mapping(pairs))
    parser = nil
  }

  package var kind: Kind {
    switch node {
    case .scalar: .scalar
    case .mapping: .mapping
    case .sequence: .sequence
    case .alias: .alias
    }
  }

  /// A value that is reached through an alias has its anchor's position.
  package var position: YAMLPosition? { node.mark.map { YAMLPosition(line: $0.line, column: $0.column) } }

  package var hasAnchor: Bool { node.anchor != nil }

  /// The tag that is written before a value, such as `!reset`; nil if there is none. Not meaningful for keys.
  package var tag: String? {
    let name = node.scalar?.tag.rawValue ?? node.mapping?.tag.rawValue ?? node.sequence?.tag.rawValue
    return name == "" ? nil : name
  }

  /// The text of a scalar.
  package var text: String? { node.scalar?.string }

  /// Whether it is a scalar without quotes or a block indicator.
  package var isPlain: Bool { node.scalar.map { $0.style == .plain || $0.style == .any } ?? false }

  /// The elements of a sequence.
  package var items: [YAMLNode]? { node.sequence?.map { YAMLNode($0, parser: parser) } }

  /// The entries of a mapping, in the order of the file.
  package var entries: [(key: YAMLNode, value: YAMLNode)]? {
    node.mapping?.map { (key: YAMLNode($0.key, parser: parser), value: YAMLNode($0.value, parser: parser)) }
  }

  /// The value of a key in a mapping.
  package subscript(key: String) -> YAMLNode? { entries?.first { $0.key.text == key }?.value }
}
