import CYaml
import Quantities

/// A pass over libyaml's events before Yams builds a tree from them. Events do not follow aliases, so this takes linear
/// time whatever the aliases stand for. Yams hashes keys whole and its callers walk values whole.
struct EventScan {
  /// A value's size with its aliases followed.
  private struct Size {
    var values = 1
    var bytes = 0
    /// Levels of lists and mappings.
    var depth = 0
  }

  private struct Collection {
    let anchor: String?
    let isMapping: Bool
    let isInKey: Bool
    var children = 0
    var size = Size(depth: 1)

    var expectsKey: Bool { isInKey || (isMapping && children.isMultiple(of: 2)) }
  }

  /// The first exceeded limit. Syntax errors are left to Yams.
  private(set) var failure: YAMLFailure?
  /// The lines that continue a quoted or block scalar: their white space is content.
  private(set) var contentLines = Set<Int>()

  private var open: [Collection] = []
  private var anchors: [String: Size] = [:]
  private var aliases = 0
  private var expanded = Size()

  init(_ text: String) {
    var parser = yaml_parser_t()
    yaml_parser_initialize(&parser)
    defer { yaml_parser_delete(&parser) }
    // The terminator keeps the buffer of an empty text from being null, which libyaml asserts.
    (Array(text.utf8) + [0]).withUnsafeBufferPointer { bytes in
      yaml_parser_set_input_string(&parser, bytes.baseAddress, bytes.count - 1)
      var event = yaml_event_t()
      while failure == nil, yaml_parser_parse(&parser, &event) == 1 {
        defer { yaml_event_delete(&event) }
        if event.type == YAML_STREAM_END_EVENT { break }
        take(event)
      }
    }
  }

  private mutating func take(_ event: yaml_event_t) {
    switch event.type {
    case YAML_MAPPING_START_EVENT: begin(anchor: event.data.mapping_start.anchor, isMapping: true)
    case YAML_SEQUENCE_START_EVENT: begin(anchor: event.data.sequence_start.anchor, isMapping: false)
    case YAML_MAPPING_END_EVENT, YAML_SEQUENCE_END_EVENT:
      if let collection = open.popLast() { add(collection.size, anchor: collection.anchor) }
    case YAML_SCALAR_EVENT:
      let scalar = event.data.scalar
      add(Size(bytes: scalar.length), anchor: scalar.anchor.map { String(cString: $0) })
      guard scalar.style != YAML_PLAIN_SCALAR_STYLE else { return }
      // A block scalar ends at the start of the line after it.
      let isBlock = [YAML_LITERAL_SCALAR_STYLE, YAML_FOLDED_SCALAR_STYLE].contains(scalar.style)
      let last = event.end_mark.line + (isBlock && event.end_mark.column == 0 ? 0 : 1)
      contentLines.formUnion(stride(from: event.start_mark.line + 2, through: last, by: 1))
    case YAML_ALIAS_EVENT:
      follow(
        String(cString: event.data.alias.anchor),
        at: YAMLPosition(line: event.start_mark.line + 1, column: event.start_mark.column + 1))
    default: break
    }
    if failure == nil, let last = open.last, open.count - 1 + last.size.depth > YAML.maximumDepth {
      let problem = "values are nested more than \(YAML.maximumDepth) levels deep"
      failure = YAMLFailure(
        kind: .syntax(problem: problem, context: nil),
        position: YAMLPosition(line: event.start_mark.line + 1, column: event.start_mark.column + 1),
        description: problem)
    }
  }

  private mutating func begin(anchor: UnsafeMutablePointer<UInt8>?, isMapping: Bool) {
    open.append(
      Collection(
        anchor: anchor.map { String(cString: $0) }, isMapping: isMapping,
        isInKey: open.last?.expectsKey ?? false))
  }

  private mutating func add(_ size: Size, anchor: String?) {
    if let anchor { anchors[anchor] = size }
    guard let last = open.indices.last else { return }
    open[last].children += 1
    open[last].size.values += size.values
    open[last].size.bytes += size.bytes
    open[last].size.depth = max(open[last].size.depth, size.depth + 1)
  }

  private mutating func follow(_ alias: String, at position: YAMLPosition) {
    let size = anchors[alias] ?? Size()
    aliases += 1
    expanded.values += size.values
    expanded.bytes += size.bytes
    func fail(_ kind: YAMLFailure.Kind, _ description: String) {
      failure = YAMLFailure(kind: kind, position: position, description: description)
    }
    if open.last?.expectsKey == true, size.values > 1 {
      fail(.aliasAsKey, "an alias of a list or mapping cannot be a key")
    } else if aliases > YAML.maximumAliases {
      fail(.tooManyAliases, "the file has more than \(YAML.maximumAliases) aliases")
    } else if expanded.values > YAML.maximumAliasedValues {
      fail(.tooManyAliases, "the aliases up to here expand to more than \(YAML.maximumAliasedValues) values")
    } else if expanded.bytes > YAML.maximumAliasedBytes {
      fail(
        .tooManyAliases,
        "the aliases up to here expand to more than \(SizeText(bytes: YAML.maximumAliasedBytes))")
    }
    add(size, anchor: nil)
  }
}
