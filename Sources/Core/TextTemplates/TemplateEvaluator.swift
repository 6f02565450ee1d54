/// The value of a field or of an expression.
public enum TemplateValue: Equatable {
  public struct Map: Equatable {
    fileprivate let entries: [(name: String, value: String)]
    private let values: [String: String]
    fileprivate let byteCount: Int

    public init(_ entries: [(name: String, value: String)]) {
      self.entries = entries
      values = Dictionary(entries.lazy.map { ($0.name, $0.value) }) { first, _ in first }
      byteCount = entries.reduce(entries.isEmpty ? 5 : 4) {
        $0 + $1.name.utf8.count + $1.value.utf8.count + 2
      }
    }

    public subscript(name: String) -> String? { values[name] }

    public static func == (left: Map, right: Map) -> Bool { left.values == right.values }
  }

  case string(String)
  case number(Int)
  case bool(Bool)
  case map(Map)

  /// As Go prints it.
  var text: String {
    switch self {
    case .string(let text): text
    case .number(let number): String(number)
    case .bool(let value): String(value)
    case .map(let map):
      "map["
        + map.entries.sorted { $0.name < $1.name }.map { "\($0.name):\($0.value)" }.joined(separator: " ")
        + "]"
    }
  }

  /// The length of `text`, without building it.
  var byteCount: Int { if case .map(let map) = self { map.byteCount } else { text.utf8.count } }

  var isTrue: Bool {
    if case .map(let map) = self { return !map.entries.isEmpty }
    return ![.string(""), .number(0), .bool(false)].contains(self)
  }

  fileprivate var string: String? { if case .string(let text) = self { text } else { nil } }
  fileprivate var number: Int? { if case .number(let number) = self { number } else { nil } }
}

/// The data that a template refers to.
public protocol TemplateFields {
  /// The value of a path such as `.Node.Hostname`; nil if there is no such field.
  func value(at path: String) -> TemplateValue?

  /// The result of a function that looks a name up, as in `env "HOME"`; nil if there is none.
  func value(of function: String, for name: String) -> TemplateValue?
}

extension TemplateFields {
  public func value(of function: String, for name: String) -> TemplateValue? { nil }
}

/// Evaluates the pipeline of one action. Every method returns nil where Go would report an error.
struct TemplateEvaluator {
  /// Nested calls could otherwise multiply a text's length without bound.
  private static let maximumBytes = 4_096
  private static let maximumDepth = 16

  private var tokens: ArraySlice<TemplateToken>
  private let fields: any TemplateFields
  private var budget: Int

  /// - Parameter budget: the bytes that functions may still be given. Once it is negative, nothing is evaluated.
  static func value(of tokens: ArraySlice<TemplateToken>, in fields: any TemplateFields, budget: inout Int)
    -> TemplateValue?
  {
    guard budget >= 0 else { return nil }
    var evaluator = TemplateEvaluator(tokens: tokens, fields: fields, budget: budget)
    let value = evaluator.pipeline(depth: 0)
    budget = evaluator.budget
    return evaluator.tokens.isEmpty ? value : nil
  }

  private mutating func pipeline(depth: Int) -> TemplateValue? {
    guard depth < Self.maximumDepth else { return nil }
    var value = command(piped: nil, depth: depth)
    while let piped = value, tokens.first == .pipe {
      tokens.removeFirst()
      value = command(piped: piped, depth: depth)
    }
    return value
  }

  private mutating func command(piped: TemplateValue?, depth: Int) -> TemplateValue? {
    guard case .word(let name)? = tokens.first, name.first?.isLetter == true, Bool(name) == nil else {
      return piped == nil ? operand(depth: depth) : nil
    }
    tokens.removeFirst()
    var arguments: [TemplateValue] = []
    while let next = tokens.first, next != .pipe, next != .close {
      guard let argument = operand(depth: depth) else { return nil }
      arguments.append(argument)
    }
    if let piped { arguments.append(piped) }
    // `index` reads one entry, however large the map is.
    if name != "index" { budget -= arguments.reduce(0) { $0 + $1.byteCount } }
    guard budget >= 0 else { return nil }
    if arguments.count == 1, let key = arguments[0].string, let found = fields.value(of: name, for: key) {
      return found
    }
    let result = Self.call(name, arguments)
    return result?.string?.utf8.count ?? 0 > Self.maximumBytes ? nil : result
  }

  private mutating func operand(depth: Int) -> TemplateValue? {
    switch tokens.popFirst() {
    case .string(let text)?: return .string(text)
    case .word(let word)?:
      return Int(word).map { .number($0) } ?? Bool(word).map { .bool($0) } ?? fields.value(at: word)
    case .open?:
      let value = pipeline(depth: depth + 1)
      return tokens.popFirst() == .close ? value : nil
    case .close?, .pipe?, nil: return nil
    }
  }

  /// Go's built-in functions that make sense for these values, and Docker's `join`.
  private static func call(_ name: String, _ arguments: [TemplateValue]) -> TemplateValue? {
    guard let first = arguments.first else { return nil }
    let rest = Array(arguments.dropFirst())
    switch (name, first, rest.count) {
    case ("index", .map(let map), 1): return rest[0].string.map { .string(map[$0] ?? "") }
    case ("join", .string(let separator), _):
      guard separator.utf8.count * (rest.count - 1) <= maximumBytes else { return nil }
      let texts = rest.compactMap(\.string)
      return texts.count == rest.count ? .string(texts.joined(separator: separator)) : nil
    case ("print", _, _):
      guard arguments.allSatisfy({ $0.byteCount <= maximumBytes }) else { return nil }
      let more = zip(arguments, rest).map { ($0.string == nil && $1.string == nil ? " " : "") + $1.text }
      return .string(first.text + more.joined())
    case ("printf", .string(let format), _): return formatted(format, rest).map { .string($0) }
    case ("len", .string(let text), 0): return .number(text.utf8.count)
    case ("slice", .string(let text), 1...2):
      // Go fails beyond the end. Names differ in length from node to node, so that could not be checked in advance.
      guard let start = rest[0].number, let end = rest.count == 2 ? rest[1].number : .max, start <= end else {
        return nil
      }
      return .string(String(decoding: text.utf8.prefix(end).dropFirst(start), as: UTF8.self))
    case ("eq", _, 1...), ("ne", _, 1):
      guard rest.allSatisfy({ ($0.string == nil) == (first.string == nil) }) else { return nil }
      return .bool(rest.contains(first) == (name == "eq"))
    case ("not", _, 0): return .bool(!first.isTrue)
    case ("and", _, _): return arguments.first { !$0.isTrue } ?? arguments.last
    case ("or", _, _): return arguments.first(where: \.isTrue) ?? arguments.last
    default: return nil
    }
  }

  /// `%s`, `%v`, `%d` and `%%`, with a width (`%02s`) or a precision (`%.8s`).
  private static func formatted(_ format: String, _ arguments: [TemplateValue]) -> String? {
    var rest = Substring(format)
    var arguments = arguments[...]
    var result = ""
    while let character = rest.popFirst() {
      guard character == "%" else {
        result.append(character)
        continue
      }
      let flags = rest.prefix { "0123456789.".contains($0) }
      rest = rest.dropFirst(flags.count)
      let verb = rest.popFirst()
      if verb == "%" {
        result.append("%")
        continue
      }
      let sizes = flags.split(separator: ".", omittingEmptySubsequences: false).map { UInt8("0" + $0) }
      guard let value = arguments.popFirst(), sizes.count <= 2, !sizes.contains(nil),
        verb == "v" || verb == (value.number == nil ? "s" : "d")
      else { return nil }
      let text = value.text.prefix(sizes.count == 2 && value.string != nil ? Int(sizes[1] ?? 0) : .max)
      let padding = max(0, Int(sizes[0] ?? 0) - text.count)
      result += String(repeating: flags.first == "0" ? "0" : " ", count: padding) + text
    }
    return arguments.isEmpty ? result : nil
  }
}
