internal import Cluster
import Spelling

/// The `x-shared` of the top-level volumes.
struct SharedVolumeReader {
  let definitions: VolumeDefinitions
  /// The keys under `x-databases`, also of the databases that have errors.
  let databaseNames: [String]
  let databases: [DatabaseSpecification]

  private static let keys = Keys(known: ["database"])

  /// The shared volumes, sorted by name; nil if there are none.
  func read() -> [SharedVolumeSpecification]? {
    var volumes: [SharedVolumeSpecification] = []
    for declaration in definitions.declarations {
      Self.checkSpelling(in: declaration.field.value)
      guard let key = declaration.record.keyElement("x-shared"),
        let database = database(in: declaration.record["x-shared"], under: key), declaration.field.checkName()
      else { continue }
      let volume = SharedVolumeSpecification(
        name: declaration.field.key, source: declaration.source, database: database)
      checkOtherKeys(of: volume, in: declaration.record, at: key)
      check(volume, beside: volumes, at: key)
      volumes.append(volume)
    }
    return volumes.isEmpty ? nil : volumes.sorted { $0.name < $1.name }
  }

  // MARK: The database

  private var form: String { "write `x-shared: {database: \(databaseNames.first ?? "NAME")}`" }

  /// The database's name, or nil for `x-shared: false`, and after an error.
  private func database(in value: Element?, under key: Element) -> String? {
    guard let value, !value.isList else {
      key.error("expected the database that stores the files", remedy: form)
      return nil
    }
    if value.isMapping {
      guard let element = Record(value, Self.keys)?["database"] else { return onlyDatabase(at: key) }
      return element.nonEmptyText().flatMap { database(named: $0, at: element) }
    }
    guard let text = value.nonEmptyText() else { return nil }
    guard !databaseNames.contains(text), let isShared = Element.boolean(text) else {
      return database(named: text, at: value)
    }
    return isShared ? onlyDatabase(at: key) : nil
  }

  private func onlyDatabase(at key: Element) -> String? {
    if databaseNames.count == 1 { return database(named: databaseNames[0], at: key) }
    if databaseNames.isEmpty {
      key.error("the stack has no database to store the files in", remedy: "declare one under `x-databases`")
    } else {
      key.error("the stack has several databases that could store the files", remedy: form)
    }
    return nil
  }

  private func database(named name: String, at element: Element) -> String? {
    guard databaseNames.contains(name) else {
      // Services know a database by its `service`, so that name is a likely mistake.
      let near =
        databases.first { $0.service?.name == name }?.name
        ?? Suggestion.nearest(to: name, among: databaseNames)
      let known = databaseNames.isEmpty ? "" : ", which has \(databaseNames.joined(separator: ", "))"
      element.error(
        "the stack has no database `\(name)`",
        remedy: near.map { "did you mean `\($0)`?" } ?? "declare it under `x-databases`\(known)")
      return nil
    }
    if databases.contains(where: { $0.name == name && $0.service == nil }) {
      element.error(
        "the nodes cannot reach the database `\(name)`, because it has no `service`",
        remedy: "give the database a name for services, such as `service: db`")
    }
    return name
  }

  // MARK: The volume

  private func checkOtherKeys(of volume: SharedVolumeSpecification, in record: Record, at key: Element) {
    if record.keyElement("x-backup") != nil {
      key.error(
        "a shared volume is backed up with its database",
        remedy: "remove `x-backup`, and give the database `\(volume.database)` a `backup`")
    }
    if record["x-disposable"]?.bool() ?? false {
      key.error("the volume is disposable too", remedy: "remove `x-shared` or `x-disposable`")
    }
    if External(record["external"])?.isExternal ?? false {
      key.error(
        "an external volume is not this stack's to share",
        remedy:
          "put `x-shared` in the stack that defines the volume, or replace `external` by `name: \(volume.source)`"
      )
    }
    if let definition = definitions.volume(volume.name), !definition.isPlainDirectory {
      key.error(
        "a volume with a plugin or a file system of its own cannot be shared",
        remedy: "remove `driver` and `driver_opts`, or `x-shared`")
    }
    if !volume.hasValidNames {
      (record["name"] ?? key).error(
        "a shared volume needs a fixed name, without placeholders",
        remedy: "use letters, digits, `_`, `.` and `-`")
    }
  }

  private func check(
    _ volume: SharedVolumeSpecification, beside others: [SharedVolumeSpecification], at key: Element
  ) {
    if let twin = others.first(where: { $0.source == volume.source }) {
      key.error(
        "`\(twin.name)` shares the volume `\(volume.source)` already", remedy: "give each its own `name`")
    }
    let limit = SharedVolumeSpecification.maximumPerDatabase
    if others.count(where: { $0.database == volume.database }) == limit {
      key.error(
        "the database `\(volume.database)` may hold \(limit) shared volumes",
        remedy: "join some volumes, or name another database")
    }
  }

  // MARK: Keys that would be ignored

  // Unknown extension keys are allowed everywhere, so each of these mistakes would silently leave a volume on one node.

  private static func checkSpelling(in definition: Element) {
    for field in definition.fields() ?? [] where field.key.hasPrefix("x-") && field.key != "x-shared" {
      let isNear = Suggestion.nearest(to: field.key, among: ["x-shared"]) != nil
      guard isNear || ["x-sharing", "x-shared-volume"].contains(field.key) else { continue }
      field.keyElement.error("unknown key", remedy: "did you mean `x-shared`?")
    }
  }

  /// - Parameter field: a key directly under the top-level `volumes`.
  static func checkIndentation(of field: Field) {
    guard field.key == "x-shared", !field.value.isNull, !field.value.definesAnchor(under: field.keyElement)
    else { return }
    field.keyElement.error("the key belongs to no volume", remedy: "indent it under the volume's name")
  }

  /// A later file replaces a volume's whole definition.
  static func checkOverride(_ override: Element, of base: Element) {
    guard let shared = base.value("x-shared"), shared.quietText.flatMap(Element.boolean) ?? true,
      override.value("x-shared") == nil
    else { return }
    override.error(
      "this replaces the whole definition of an earlier file, which has `x-shared`",
      remedy: "repeat `x-shared` here, or write `x-shared: false`")
  }
}

extension VolumeDefinitions.Volume {
  fileprivate var isPlainDirectory: Bool {
    var mount = Mount(kind: .volume(driverOptions: driverOptions), source: fullName, target: "")
    mount.options = options
    return mount.isPlainDirectory
  }
}
