internal import YAMLReader

/// Parses a file's text into its root node, or reports the line where it is not valid YAML.
enum YAMLDocument {
  static func root(of text: String, reading: Reading) -> Element? {
    func refuse(_ place: YAMLPosition, _ message: String, remedy: String?) {
      reading.report(.error, line: place.line, column: place.column, path: "", message, remedy: remedy)
    }
    do throws(YAMLFailure) {
      guard let node = try YAML.parse(text) else {
        refuse(.start, "the file is empty", remedy: "a stack file needs at least `services:`")
        return nil
      }
      return Element(node: node, path: "", reading: reading)
    } catch {
      let (message, remedy) = explain(error, text: text)
      refuse(error.position, message, remedy: remedy)
      return nil
    }
  }

  private static func explain(_ failure: YAMLFailure, text: String) -> (String, remedy: String?) {
    let message: String
    switch failure.kind {
    case .tooLarge:
      return (
        "the file has \(text.utf8.count) bytes; a stack file has at most \(YAML.maximumBytes)",
        "check that this is the file you mean"
      )
    case .aliasAsKey: return (failure.description, "write the key out, or merge with `<<: *name`")
    case .tooManyAliases: return (failure.description, "write the values out, or split the stack")
    case .syntax(let problem, let context):
      message = "invalid YAML: \(problem)" + (context.map { " \($0)" } ?? "")
    case .badCharacter(let problem): message = "invalid YAML: \(problem)"
    case .duplicateKeys(let keys):
      let names = keys.map { "`\($0)`" }.joined(separator: ", ")
      message = "the key \(names) appears more than once in one mapping; this is the first"
    case .other: message = "invalid YAML: \(failure)"
    }
    return (message, nil)
  }

  /// An error at the first line that is not UTF-8.
  static func encodingDiagnostic(_ bytes: [UInt8], fileName: String) -> Diagnostic {
    let isUTF16 =
      bytes.starts(with: [0xff, 0xfe]) || bytes.starts(with: [0xfe, 0xff])
      || bytes.prefix(2).contains(0)
    let lines = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    let line = lines.firstIndex { TextFile.text(of: Array($0)) == nil } ?? 0
    return Diagnostic(
      severity: .error, fileName: fileName, line: line + 1, column: 1, path: "",
      message: isUTF16 ? "the file is UTF-16" : "this line is not UTF-8 text",
      remedy: "save the file as UTF-8")
  }
}
