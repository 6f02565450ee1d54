internal import Cluster

/// The value of one of a service's environment variables, with its source.
struct EnvironmentValue {
  enum Origin: Hashable {
    /// `environment` has the value. The text is the value before interpolation.
    case written(String)
    /// `environment` has only the name, and the command's variable of that name supplies the value.
    case inherited
    case file(path: String)
    /// Under Swarm's rules, the command's variable of the same name has replaced an empty value.
    case filledEmptyValue
    /// Under Swarm's rules, an earlier stack file's value has outlasted an empty or missing value.
    case outlastedOverride
  }

  var text: String
  var origin: Origin
  var place: Place
  /// False if the stack file has the whole value.
  var isInserted = true
}

/// Reads a service's `environment` and `env_file`. Diagnostics never show a value: it may be a password.
enum EnvironmentReader {
  private typealias Values = [String: EnvironmentValue]

  /// The settings, sorted by name.
  static func read(_ record: Record) -> [Setting] {
    let files = record["env_file"]?.layers ?? []
    let own = record["environment"]?.layers ?? []
    guard let element = own.first ?? files.first else { return [] }
    let use = element.reading.use
    if !files.isEmpty || own.count > 1 { use.mayDependOnRules = true }
    let values =
      switch use.rules {
      case .compose: readAsCompose(files: files, own: own)
      case .swarm: readAsSwarm(files: files, own: own)
      }
    let service = element.path.dropLast(own.isEmpty ? "env_file".count : "environment".count)
    use.note(environment: values, at: service + "environment")
    return values.map { Setting($0.key, $0.value.text) }.sorted()
  }

  /// Compose merges the stack files first. Then `environment` overrides every `env_file`.
  private static func readAsCompose(files: [Element], own: [Element]) -> Values {
    let entries = own.reduce(into: [String: Entry]()) { $0.merge(Entry.all(in: $1)) { _, later in later } }
      .filter { !$0.value.element.isReset }
    let written = entries.compactMapValues { $0.value() }
    var values: Values = [:]
    var paths: Set<String?> = []
    for file in files.flatMap(Self.files) where paths.insert(file.element.quietText).inserted {
      file.read(into: &values, written: written)
    }
    for (name, entry) in entries {
      values[name] = written[name]
      if written[name] == nil { entry.warnOfUnset() }
    }
    return values
  }

  /// Swarm resolves each stack file's `env_file` and `environment` before it merges the files.
  private static func readAsSwarm(files: [Element], own: [Element]) -> Values {
    var values: Values = [:]
    for index in Set((files + own).map(\.reading.fileIndex)).sorted() {
      var layer: Values = [:]
      let entries = own.first { $0.reading.fileIndex == index }.map(Entry.all) ?? [:]
      let ownFiles = files.first { $0.reading.fileIndex == index }
      for file in ownFiles.map(Self.files) ?? [] { file.read(into: &layer) }
      for (name, entry) in entries {
        if entry.element.isReset || entry.element.isOverride { values[name] = nil }
        guard !entry.element.isReset else { continue }
        layer[name] = entry.value()
        guard layer[name] == nil else { continue }
        if values[name] == nil { entry.warnOfUnset() }
        values[name]?.outlast(overrideAt: entry.element.place)
      }
      if let element = ownFiles ?? own.first(where: { $0.reading.fileIndex == index }) {
        fillEmptyValues(of: &layer, from: element.countedVariables())
      }
      values.merge(layer) { earlier, later in
        guard later.text.isEmpty else { return later }
        var kept = earlier
        kept.outlast(overrideAt: later.place)
        return kept
      }
    }
    return values
  }

  private static func fillEmptyValues(of values: inout Values, from variables: (String) -> String?) {
    for (name, value) in values where value.text.isEmpty {
      guard let text = variables(name), !text.isEmpty else { continue }
      values[name] = EnvironmentValue(text: text, origin: .filledEmptyValue, place: value.place)
    }
  }

  /// A variable under `environment`.
  private struct Entry {
    let name: String
    /// The entry's text, or nil for a name alone.
    let text: String?
    let element: Element

    static func all(in environment: Element) -> [String: Entry] {
      var entries: [String: Entry] = [:]
      _ = environment.settings(
        missing: { element, name in
          entries[name] = Entry(name: name, text: nil, element: element)
          return nil
        },
        check: { element, setting in
          entries[setting.name] = Entry(name: setting.name, text: setting.value, element: element)
        })
      return entries
    }

    /// The entry's value, or nil for a name alone whose variable is not set.
    func value() -> EnvironmentValue? {
      guard let text else {
        return element.countedVariables()(name).map {
          EnvironmentValue(text: $0, origin: .inherited, place: element.place)
        }
      }
      return EnvironmentValue(
        text: text, origin: .written(element.rawText ?? ""), place: element.place,
        isInserted: element.reading.use.hasInsertedValue(at: element.place))
    }

    func warnOfUnset() {
      element.warning(
        unset: name, "the variable `\(name)` is not set and is left out",
        remedy: "set it, or give it a value here")
    }
  }

  private static let fileKeys = Keys(known: ["path", "required", "format"])

  private static func files(_ element: Element) -> [EnvironmentFile] {
    guard element.isList else { return [EnvironmentFile(element: element)] }
    return (element.list() ?? []).compactMap { item in
      guard item.isMapping else { return EnvironmentFile(element: item) }
      guard let record = Record(item, fileKeys) else { return nil }
      guard let path = record["path"] else {
        item.error("the file has no `path`")
        return nil
      }
      return EnvironmentFile(
        element: path, isRequired: record["required"]?.bool() ?? true,
        isRaw: record["format"]?.choice(["raw": true]) ?? false)
    }
  }
}

extension EnvironmentValue {
  fileprivate mutating func outlast(overrideAt place: Place) {
    origin = .outlastedOverride
    self.place = place
  }
}
