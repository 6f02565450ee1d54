import Yams

/// Parses stack files and configuration files, with positions and within limits. Only this module imports Yams.
package enum YAML {
  package static let maximumBytes = 1 << 20
  /// A short alias can expand to a large value. Its nodes share memory, but freeing a chain of tens of
  /// thousands would overflow the stack.
  static let maximumAliases = 1000
  /// Limits on the total expansion of a text's aliases.
  static let maximumAliasedValues = 100_000
  static let maximumAliasedBytes = 16 << 20
  /// Levels of lists and mappings, with aliases followed. Values are walked and freed recursively.
  static let maximumDepth = 200

  /// The root of the text's only document; nil if the text is empty. Empty documents after it are ignored.
  package static func parse(_ text: String) throws(YAMLFailure) -> YAMLNode? {
    let whiteSpace = try check(text)
    let root: YAMLNode?
    do { root = try onlyRoot(of: text) } catch { throw failure(error, in: text, whiteSpace) }
    if let failure = whiteSpace.falseSpace() { throw failure }
    return root
  }

  /// - Throws: `YAMLFailure`, or `DecodingError` if the document does not fit the type.
  package static func decode<Value: Decodable>(_ type: Value.Type, from text: String) throws -> Value {
    _ = try parse(text)
    do {
      return try YAMLDecoder().decode(type, from: text)
    } catch DecodingError.dataCorrupted(let context) {
      guard let cause = context.underlyingError as? YamlError else {
        throw DecodingError.dataCorrupted(context)
      }
      throw YAMLFailure(cause, in: text)
    }
  }

  private static func onlyRoot(of text: String) throws -> YAMLNode? {
    // Without resolver rules every scalar keeps its text: no number, date or boolean is guessed.
    let parser = try Yams.Parser(yaml: text, resolver: .basic)
    let root = try parser.nextRoot()
    while let next = try parser.nextRoot() {
      guard next.scalar?.string != "" else { continue }
      let problem = "another document starts here, and only one is allowed"
      throw YAMLFailure(
        kind: .syntax(problem: problem, context: nil),
        position: YAMLNode(next, parser: parser).position ?? .start, description: problem)
    }
    return root.map { YAMLNode($0, parser: parser) }
  }

  private static func failure(_ error: any Error, in text: String, _ whiteSpace: WhiteSpaceCheck)
    -> YAMLFailure
  {
    if let failure = error as? YAMLFailure { return failure }
    let failure = YAMLFailure(error, in: text)
    guard case .syntax = failure.kind else { return whiteSpace.falseSpace() ?? failure }
    return whiteSpace.falseSpace(upToLine: failure.position.line) ?? whiteSpace.tab(causing: failure.position)
      ?? whiteSpace.fence(at: failure.position) ?? failure
  }

  private static func check(_ text: String) throws(YAMLFailure) -> WhiteSpaceCheck {
    guard text.utf8.count <= maximumBytes else {
      throw YAMLFailure(
        kind: .tooLarge, position: .start,
        description: "the file has \(text.utf8.count) bytes; at most \(maximumBytes) are allowed")
    }
    let scan = EventScan(text)
    if let failure = scan.failure { throw failure }
    return WhiteSpaceCheck(text, skipping: scan.contentLines)
  }
}
