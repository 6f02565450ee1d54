internal import Cluster

/// Reads a service's `environment`, which overrides its `env_file`s. Diagnostics never show a value: it may
/// be a password.
enum EnvironmentReader {
  /// Sorted by name. As in Docker, each stack file's `env_file` and `environment` are resolved before the files are
  /// merged.
  static func read(_ record: Record) -> [Setting] {
    let files = record["env_file"]?.layers ?? []
    let own = record["environment"]?.layers ?? []
    var values: [String: String] = [:]
    for index in Set((files + own).map(\.reading.fileIndex)).sorted() {
      let environment = own.first { $0.reading.fileIndex == index }
      let layer = read(files: files.first { $0.reading.fileIndex == index }, environment, inherited: values)
      values.merge(layer) { earlier, later in later.isEmpty ? earlier : later }
    }
    return values.map { Setting($0.key, $0.value) }.sorted()
  }

  private static func read(files: Element?, _ environment: Element?, inherited: [String: String])
    -> [String: String]
  {
    guard let place = environment ?? files else { return [:] }
    let variables = place.reading.surroundings.variables
    let inserted = place.countedVariables()
    var values: [String: String] = [:]
    for file in files.map(Self.files) ?? [] {
      for setting in read(file.path, isRequired: file.isRequired) { values[setting.name] = setting.value }
    }
    // A name without a value takes it from the deploying shell's environment, and also overrides `env_file`.
    let own = environment?.settings(
      missing: { element, name in
        values[name] = nil
        if variables(name) == nil, inherited[name] == nil {
          element.warning(
            "the variable `\(name)` is not set and is left out", remedy: "set it, or give it a value here")
        }
        return inserted(name)
      },
      check: { element, setting in
        guard setting.value.isEmpty, variables(setting.name) == nil, inherited[setting.name]?.isEmpty == false
        else { return }
        element.warning(
          "an empty value does not override that of an earlier file, as in Docker",
          remedy: "write `environment: !override` and list all variables")
      })
    for setting in own ?? [] { values[setting.name] = setting.value }
    // As in Docker, empty values are filled from the deploying shell's environment.
    for (name, value) in values where value.isEmpty { values[name] = inserted(name) ?? "" }
    return values
  }

  /// Whether a bare word in an `env_file` can be a variable's name. Other words may be secrets whose name is
  /// missing.
  private static func isName(_ text: some StringProtocol) -> Bool {
    guard let first = text.first, first.isASCII, first.isLetter || first == "_" else { return false }
    return text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_.-".contains($0)) }
  }

  /// Describes the part of a value that Compose and shells would strip, but `docker stack` keeps.
  private static func literalExtra(in value: String) -> String? {
    if value.count > 1, value.first == value.last, value.first == "\"" || value.first == "'" {
      return "its quotes"
    }
    if value.contains(" #") { return "text that resembles a comment" }
    return value.last?.isWhitespace == true ? "the spaces at its end" : nil
  }

  private static let fileKeys = Keys(
    known: ["path", "required"], ignored: ["format": "lines are read as NAME=value"])

  private static func files(_ element: Element) -> [(path: Element, isRequired: Bool)] {
    guard element.isList else { return [(element, true)] }
    return (element.list() ?? []).compactMap { item in
      guard item.isMapping else { return (item, true) }
      guard let record = Record(item, fileKeys) else { return nil }
      guard let path = record["path"] else {
        item.error("the file has no `path`")
        return nil
      }
      return (path, record["required"]?.bool() ?? true)
    }
  }

  /// Docker's format: lines of `NAME=value`, taken as they are, quotes included; `#` begins a comment line.
  private static func read(_ file: Element, isRequired: Bool) -> [Setting] {
    guard let path = file.nonEmptyText() else { return [] }
    guard let bytes = file.reading.surroundings.readFile(path) else {
      guard isRequired else { return [] }
      file.error(
        "the file `\(path)` cannot be read", remedy: "its path starts from the stack file's directory")
      return []
    }
    guard file.expands(by: bytes.count) else { return [] }
    guard bytes.count <= VariableFile.maximumBytes else {
      file.error("the file `\(path)` is larger than \(VariableFile.maximumBytes >> 20) MiB")
      return []
    }
    guard let text = TextFile.text(of: bytes) else {
      file.error("the file `\(path)` is not UTF-8 text", remedy: "save it as UTF-8")
      return []
    }
    let lines = TextFile.lines(of: text)
    let variables = file.countedVariables(after: bytes.count)
    return lines.enumerated().compactMap { number, line in
      let line = line.drop(while: \.isWhitespace)
      guard !line.isEmpty, !line.hasPrefix("#") else { return nil }
      let (name, assigned) = String(line).assignment
      guard assigned == nil ? isName(name) : !name.isEmpty && !name.contains(where: \.isWhitespace) else {
        file.error("line \(number + 1) of `\(path)` is not NAME=value")
        return nil
      }
      if let assigned {
        if let extra = literalExtra(in: assigned) {
          file.warning(
            "line \(number + 1) of `\(path)`: the value includes \(extra), as in Docker",
            remedy: "everything after `=` is the value")
        }
        return Setting(name, assigned)
      }
      guard let value = variables(name) else {
        // The warning omits the word: it may be a password whose variable name is missing.
        file.warning(
          "line \(number + 1) of `\(path)` names a variable that is not set, and is left out",
          remedy: "set it, or write NAME=value there")
        return nil
      }
      return Setting(name, value)
    }
  }
}
