internal import Cluster
internal import Quantities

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
    let lines = (files.map(Self.files) ?? []).flatMap { read($0) }
    for line in lines { values[line.setting.name] = line.setting.value }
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
    for line in lines where values[line.setting.name] == line.setting.value {
      guard let difference = line.difference else { continue }
      line.file.warning(
        difference,
        remedy:
          "write only the value after `=`, or pass the file with --env-file and name the variable under "
          + "`environment`; `format: raw` turns this warning off")
    }
    // As in Docker, empty values are filled from the deploying shell's environment.
    for name in values.filter(\.value.isEmpty).keys.sorted() {
      guard let value = inserted(name), !value.isEmpty else { continue }
      values[name] = value
      place.warning(
        "the empty variable `\(name)` takes its value from this command's variables, as in `docker stack`",
        remedy: "under Compose it stays empty; for that, unset it before you deploy")
    }
    return values
  }

  /// Whether a bare word in an `env_file` can be a variable's name. Other words may be secrets whose name is
  /// missing.
  private static func isName(_ text: some StringProtocol) -> Bool {
    guard let first = text.first, first.isASCII, first.isLetter || first == "_" else { return false }
    return text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_.-".contains($0)) }
  }

  /// Describes the part of a value that Compose would strip or expand, but `docker stack` keeps.
  private static func literalExtra(in value: String) -> String? {
    if value.first == "\"" || value.first == "'" { return "its quotes" }
    if value.first?.isWhitespace ?? false { return "the spaces at its start" }
    if value.contains(" #") { return "text that resembles a comment" }
    if value.last?.isWhitespace ?? false { return "the spaces at its end" }
    guard value.utf8.contains(UInt8(ascii: "$")) else { return nil }
    let expands = zip(value, value.dropFirst()).contains {
      $0 == "$" && Interpolation.mayFollowDollarSign($1)
    }
    return expands ? "its `$` as text" : nil
  }

  private static let fileKeys = Keys(known: ["path", "required", "format"])

  /// An entry of `env_file`.
  private struct File {
    let path: Element
    var isRequired = true
    /// Compose too takes the values as they are.
    var isRaw = false
  }

  /// A variable in an `env_file`.
  private struct Line {
    let file: Element
    let setting: Setting
    /// The warning if Compose would give it another value.
    var difference: String?
  }

  private static func files(_ element: Element) -> [File] {
    guard element.isList else { return [File(path: element)] }
    return (element.list() ?? []).compactMap { item in
      guard item.isMapping else { return File(path: item) }
      guard let record = Record(item, fileKeys) else { return nil }
      guard let path = record["path"] else {
        item.error("the file has no `path`")
        return nil
      }
      let format = record["format"]?.quietText ?? ""
      if !["", "raw"].contains(format) {
        record["format"]?.warning(
          "the format is unknown, so the lines are read as NAME=value", remedy: "write `raw`")
      }
      return File(path: path, isRequired: record["required"]?.bool() ?? true, isRaw: format == "raw")
    }
  }

  /// Docker's format: lines of `NAME=value`, taken as they are, quotes included; `#` begins a comment line.
  /// As in Compose, a line may begin with `export`.
  private static func read(_ entry: File) -> [Line] {
    let file = entry.path
    guard let path = file.nonEmptyText() else { return [] }
    guard let bytes = file.reading.surroundings.readFile(path) else {
      guard entry.isRequired else { return [] }
      file.error(
        "the file `\(path)` cannot be read", remedy: "its path starts from the stack file's directory")
      return []
    }
    guard file.expands(by: bytes.count) else { return [] }
    guard bytes.count <= VariableFile.maximumBytes else {
      file.error("the file `\(path)` is larger than \(SizeText(bytes: VariableFile.maximumBytes))")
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
      let (name, assigned) = String(VariableFile.withoutExport(line)).assignment
      guard assigned == nil ? isName(name) : !name.isEmpty && !name.contains(where: \.isWhitespace) else {
        file.error(
          "line \(number + 1) of `\(path)` is not NAME=value",
          remedy:
            "write each variable on one line without spaces before `=`, or pass the file with --env-file "
            + "and name the variables under `environment`")
        return nil
      }
      if let assigned {
        let difference = (entry.isRaw ? nil : literalExtra(in: assigned)).map {
          "line \(number + 1) of `\(path)`: the value of `\(name)` keeps \($0), as in `docker stack`, "
            + "so it differs from Compose's value"
        }
        return Line(file: file, setting: Setting(name, assigned), difference: difference)
      }
      guard let value = variables(name) else {
        // The warning omits the word: it may be a password whose variable name is missing.
        file.warning(
          "line \(number + 1) of `\(path)` names a variable that is not set, and is left out",
          remedy: "set it, or write NAME=value there")
        return nil
      }
      return Line(file: file, setting: Setting(name, value))
    }
  }
}
