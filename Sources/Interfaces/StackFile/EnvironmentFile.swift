internal import Cluster
internal import Quantities

/// An entry of a service's `env_file`. Diagnostics never show a value, or a word that may be a part of one.
struct EnvironmentFile {
  let element: Element
  var isRequired = true
  /// Compose too reads the file in Docker's format.
  var isRaw = false

  /// Adds the file's variables to those of earlier files.
  ///
  /// - Parameter written: the service's `environment`, to which Compose's format may refer.
  func read(into values: inout [String: EnvironmentValue], written: [String: EnvironmentValue] = [:]) {
    guard let path = element.nonEmptyText(), let text = text(at: path) else { return }
    var reader = Lines(
      element: element, path: path, variables: element.countedVariables(after: text.utf8.count),
      values: values)
    if element.reading.use.rules == .swarm || isRaw {
      reader.readDockerFormat(text)
    } else {
      reader.readComposeFormat(text, written: written)
    }
    values = reader.values
    guard !reader.linesWithUnset.isEmpty else { return }
    // The warning omits the names: each may be a password, or a part of one.
    let lines = reader.linesWithUnset.sorted().map(String.init).joined(separator: ", ")
    element.warning(
      .unsetVariable,
      "`\(path)` names variables that are not set, on line \(lines)",
      remedy: "set them, write NAME=value, or put a value in single quotes if `$` is meant as text")
  }

  private func text(at path: String) -> String? {
    guard let bytes = element.reading.surroundings.readFile(path) else {
      guard isRequired else { return nil }
      element.error(
        "the file `\(path)` cannot be read", remedy: "its path starts from the stack file's directory")
      return nil
    }
    guard element.expands(by: bytes.count) else { return nil }
    guard bytes.count <= VariableFile.maximumBytes else {
      element.error("the file `\(path)` is larger than \(SizeText(bytes: VariableFile.maximumBytes))")
      return nil
    }
    guard let text = TextFile.text(of: bytes) else {
      element.error("the file `\(path)` is not UTF-8 text", remedy: "save it as UTF-8")
      return nil
    }
    return text
  }
}

/// The two formats of an `env_file`.
private struct Lines {
  let element: Element
  let path: String
  let variables: (String) -> String?
  var values: [String: EnvironmentValue]
  var linesWithUnset: Set<Int> = []

  /// Lines of `NAME=value`, taken as they are, quotes included (docker/cli, `pkg/kvfile`).
  mutating func readDockerFormat(_ text: String) {
    let lines = TextFile.withLineFeeds(text).unicodeScalars.split(
      separator: "\n", omittingEmptySubsequences: false)
    for (index, scalars) in lines.enumerated() {
      let line = scalars.dropLast(scalars.last == "\r" ? 1 : 0).drop(while: \.properties.isWhitespace)
      guard !line.isEmpty, line.first != "#" else { continue }
      let (name, value) = String(line).assignment
      guard value == nil ? Self.isName(name) : !name.isEmpty && !name.contains(where: \.isWhitespace) else {
        element.error(
          "line \(index + 1) of `\(path)` is not NAME=value",
          remedy: "write each variable on one line, without `export` and without spaces before `=`")
        continue
      }
      set(name, to: value ?? variables(name), line: index + 1)
    }
  }

  mutating func readComposeFormat(_ text: String, written: [String: EnvironmentValue]) {
    var parser = DotenvParser(text, isExact: true)
    var copiedBytes = 0
    func lookUp(_ name: String) -> String? {
      if let value = variables(name) { return value }
      guard let value = (written[name] ?? values[name])?.text else { return nil }
      copiedBytes += value.utf8.count
      return element.expands(by: text.utf8.count + copiedBytes) ? value : ""
    }
    while !element.reading.isAbandoned {
      do throws(Interpolation.Failure) {
        guard let statement = try parser.next() else { return }
        var hasUnset = false
        let value = try statement.value(variables: lookUp) { hasUnset = true }
        if hasUnset { linesWithUnset.insert(parser.line) }
        set(statement.name, to: value ?? variables(statement.name), line: parser.line)
      } catch {
        element.error("line \(parser.line) of `\(path)`: \(error.message)", remedy: error.remedy)
      }
    }
  }

  /// - Parameter text: nil for a name alone whose variable is not set.
  private mutating func set(_ name: String, to text: String?, line: Int) {
    guard let text else {
      linesWithUnset.insert(line)
      return
    }
    values[name] = EnvironmentValue(text: text, origin: .file(path: path), place: element.place)
  }

  /// Whether a bare word can be a variable's name. Docker skips other words too, but they are the rest of a value that
  /// it has cut at a line break, or a secret whose name is missing.
  private static func isName(_ text: String) -> Bool {
    guard let first = text.first, first.isASCII, first.isLetter || first == "_" else { return false }
    return text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_.-".contains($0)) }
  }
}
