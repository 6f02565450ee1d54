internal import Cluster
internal import YAMLReader

/// A YAML value with its position and key path. All readers of keys work on elements.
struct Element {
  let node: YAMLNode
  /// The element's path, such as `services.web.ports[0]`.
  let path: String
  let reading: Reading
  /// Replaces the node's own content where files are merged.
  var content: Content?
  /// The values of earlier files that this one was merged over.
  var earlier: [Element] = []

  enum Content {
    case fields([Field])
    case items([Element])
    /// The part of a scalar after its first `=`.
    case assignedValue
    case null
  }

  /// The value as each file has it, first to last, for keys that are resolved within their own file.
  var layers: [Element] {
    earlier.isEmpty ? [self] : earlier + [Element(node: node, path: path, reading: reading)]
  }

  func error(_ message: String, remedy: String? = nil) { report(.error, message, remedy: remedy) }

  /// An error for a value that can be read, but would give a wrong result, lose data or expose something.
  func refuse(_ message: String, remedy: String) { report(.refusal, message, remedy: remedy) }

  func warning(_ kind: DeployWarning.Kind, _ message: String, remedy: String? = nil) {
    report(.warning(kind), message, remedy: remedy)
  }

  /// The warnings about all unset variables are printed as one line.
  func warning(unset variable: String, _ message: String, remedy: String) {
    report(.warning(.unsetVariable, variable: variable), message, remedy: remedy)
  }

  private func report(_ verdict: Reading.Verdict, _ message: String, remedy: String?) {
    reading.report(
      verdict, line: node.position?.line ?? 1, column: node.position?.column ?? 1, path: path, message,
      remedy: remedy)
  }

  /// An absent value: nothing after the colon, `~` or `null`.
  var isNull: Bool {
    if case .null? = content { return true }
    guard let text = node.text, isUntypedScalar else { return false }
    return ["", "~", "null", "Null", "NULL"].contains(text)
  }

  /// Whether YAML derives the scalar's type from its text: it has neither quotes nor a tag.
  var isUntypedScalar: Bool { content == nil && node.isPlain && node.tag != "tag:yaml.org,2002:str" }

  /// Whether the element has Compose's tag that removes the value of an earlier file.
  var isReset: Bool { node.tag == "!reset" }

  /// Whether the element has Compose's tag that replaces the value of an earlier file.
  var isOverride: Bool { node.tag == "!override" }

  var isMapping: Bool {
    guard let content else { return node.kind == .mapping }
    return if case .fields = content { true } else { false }
  }

  var isList: Bool {
    guard let content else { return node.kind == .sequence }
    return if case .items = content { true } else { false }
  }

  /// Whether the value of `key` is written as `&name …`. An alias has the anchor too, but the place of an earlier line.
  func definesAnchor(under key: Element) -> Bool {
    node.hasAnchor && node.position?.line ?? 0 >= key.node.position?.line ?? 0
  }

  /// The scalar's text as written, without interpolation.
  var rawText: String? { node.text.map(part) }

  /// The scalar's interpolated text, without diagnostics. Used to decide how to read or merge the value.
  var quietText: String? {
    guard reading.surroundings.fillsVariables else { return rawText }
    return node.text.map { raw in
      let text = try? Interpolation.expand(raw, by: reading.use.rules, variables: countedVariables()) { _ in }
      return part(text ?? raw)
    }
  }

  private func part(_ text: String) -> String {
    guard case .assignedValue? = content else { return text }
    return text.assignment.value ?? ""
  }

  /// The scalar's interpolated text. Reports an error for a list or a mapping.
  func text() -> String? {
    guard let raw = node.text else {
      error("expected a single value, found \(kind)")
      return nil
    }
    if isNull { return "" }
    guard !raw.utf8.contains(0) else {
      error("the value contains a null character")
      return nil
    }
    do {
      let text = try interpolate(raw)
      return reading.isAbandoned ? nil : part(text)
    } catch {
      self.error(error.message, remedy: error.remedy)
      return nil
    }
  }

  /// The elements of a list.
  func list() -> [Element]? {
    if case .items(let items)? = content { return items }
    guard let sequence = node.items else {
      error("expected a list, found \(kind)")
      return nil
    }
    return sequence.enumerated().map { index, node in
      Element(node: node, path: "\(path)[\(index)]", reading: reading)
    }
  }

  /// A mapping's fields in file order; merged keys (`<<`) come last.
  func fields() -> [Field]? {
    if case .fields(let fields)? = content { return fields }
    guard let mapping = node.entries else {
      error("expected a mapping of keys to values, found \(kind)")
      return nil
    }
    return fields(of: mapping, depth: 0)
  }

  private var kind: String {
    switch node.kind {
    case .scalar: isNull ? "nothing" : "a single value"
    case .mapping: "a mapping"
    case .sequence: "a list"
    case .alias: "an alias"
    }
  }
}

extension String {
  /// The text, with an ellipsis in place of its middle, if it is longer.
  func abbreviated(toBytes limit: Int) -> String {
    guard utf8.count > limit else { return self }
    return String(decoding: utf8.prefix(limit / 2), as: UTF8.self) + "…"
      + String(decoding: utf8.suffix(limit / 2), as: UTF8.self)
  }

  /// `NAME=value` cut at its first `=`; no value if it has none.
  var assignment: (name: String, value: String?) {
    guard let sign = unicodeScalars.firstIndex(of: "=") else { return (self, nil) }
    return (String(unicodeScalars[..<sign]), String(unicodeScalars[sign...].dropFirst()))
  }
}

/// A key of a mapping with its value.
struct Field {
  let key: String
  /// The place of the key; its path is that of the value.
  let keyElement: Element
  let value: Element

  /// Reports a key that is not a valid name.
  func checkName() -> Bool {
    if isValidName(key) { return true }
    keyElement.error(
      "`\(key)` is not a valid name",
      remedy: "use 1 to 63 letters, digits, `-`, `_` or `.`, the first a letter or digit")
    return false
  }
}

extension Element {
  private typealias Mapping = [(key: YAMLNode, value: YAMLNode)]

  static let maximumPathBytes = 500
  private static let maximumMergeDepth = 100

  /// YAML's merge keys: a key that a mapping has itself wins over a merged one; of several merged mappings, the
  /// first that has the key wins (https://yaml.org/type/merge.html).
  private func fields(of mapping: Mapping, depth: Int) -> [Field] {
    guard depth < Self.maximumMergeDepth else {
      error("mappings are merged through more than \(Self.maximumMergeDepth) others")
      return []
    }
    var fields: [Field] = []
    var merges: [YAMLNode] = []
    for (key, value) in mapping {
      guard let name = key.text else {
        Element(node: key, path: path, reading: reading).error("a key must be a single word")
        continue
      }
      if name == "<<", key.isPlain {
        merges.append(value)
      } else {
        fields.append(field(key, named: name, value))
      }
    }
    var names = Set(fields.map(\.key))
    for source in merges.flatMap({ mergeSources($0) }) {
      for field in self.fields(of: source, depth: depth + 1) where names.insert(field.key).inserted {
        fields.append(field)
      }
    }
    return fields
  }

  private func field(_ key: YAMLNode, named name: String, _ value: YAMLNode) -> Field {
    // Every value below a key has a copy of its path.
    let path = (path.isEmpty ? name : "\(path).\(name)").abbreviated(toBytes: Self.maximumPathBytes)
    return Field(
      key: name, keyElement: Element(node: key, path: path, reading: reading),
      value: Element(node: value, path: path, reading: reading))
  }

  private func mergeSources(_ node: YAMLNode) -> [Mapping] {
    let nodes = node.items ?? [node]
    return nodes.compactMap { source in
      if source.kind != .mapping {
        Element(node: source, path: "\(path).<<", reading: reading)
          .error("only a mapping, or a list of mappings, can be merged")
      }
      return source.entries
    }
  }
}
