public import Cluster
internal import Crypto
internal import YAMLReader

/// The top-level `secrets` and `configs`. No diagnostic shows any content.
struct SecretDefinitions {
  private struct Entry {
    let id: SecretID
    /// The definition, or nil for an external one, and after an error.
    let definition: SecretDefinition?
  }

  /// The entries, by kind and key in the file.
  private var entries: [SecretID: Entry] = [:]
  /// The definitions, by kind and name in the cluster.
  private var defined: [SecretID: SecretDefinition] = [:]

  private static let keys = Keys(
    known: ["name", "file", "environment", "content", "external", "template_driver"],
    ignored: ["labels": "secrets and configs have no labels"],
    unsupported: [
      "driver": "store the value with `tercet secret create`, and declare it `external`",
      "driver_opts": "store the value with `tercet secret create`, and declare it `external`",
    ])

  init(_ root: Record, stackName: String) {
    for kind in [SecretID.Kind.secret, .config] {
      for field in root[kind.rawValue + "s"]?.fields() ?? [] where !field.key.hasPrefix("x-") {
        let entry = Self.read(field, kind: kind, stackName: stackName)
        if let error = entry.id.error {
          field.keyElement.error("`\(entry.id.name)` is invalid", remedy: error)
        }
        if let own = entry.definition, let other = defined.updateValue(own, forKey: own.id), other != own {
          field.keyElement.error("\(entry.id) is defined twice, with different content")
        }
        entries[SecretID(kind, field.key)] = entry
      }
    }
  }

  /// The names in a file's `secrets`, with the content that an exported stack has for them.
  init(_ secrets: Element?, storedIn stack: Stack) {
    for secret in stack.secrets ?? [] { defined[secret.id] = secret }
    for field in secrets?.fields() ?? [] {
      let id = SecretID(.secret, field.value.value("name")?.quietText ?? "\(stack.name)_\(field.key)")
      entries[SecretID(.secret, field.key)] = Entry(id: id, definition: defined[id])
    }
  }

  /// The definitions, sorted; nil if the file defines none.
  var definitions: [SecretDefinition]? {
    let all = defined.values.sorted { $0.id < $1.id }
    return all.isEmpty ? nil : all
  }

  /// Adds a secret that the cluster makes. Returns false if the file defines its key or its name.
  mutating func provide(_ id: SecretID, as key: String) -> Bool {
    let earlier = entries.updateValue(Entry(id: id, definition: nil), forKey: SecretID(id.kind, key))
    // Docker's client needs it declared, as `external` under its full name.
    return (earlier?.id ?? id) == id && defined[id] == nil
  }

  func id(of key: String, kind: SecretID.Kind) -> SecretID? { entries[SecretID(kind, key)]?.id }

  /// The cluster's name for the key at an element.
  func resolve(_ element: Element, kind: SecretID.Kind) -> (key: String, id: SecretID)? {
    guard let key = element.nonEmptyText() else { return nil }
    guard let entry = entries[SecretID(kind, key)] else {
      element.error(
        "the \(kind.rawValue) `\(key)` is not defined", remedy: "add it to the top-level `\(kind.rawValue)s`")
      return nil
    }
    return (key, entry.id)
  }

  private static func read(_ field: Field, kind: SecretID.Kind, stackName: String) -> Entry {
    let record = field.value.isNull ? nil : Record(field.value, keys)
    let name = record?["name"]?.nonEmptyText()
    let sources = ["file", "environment", "content"].filter { record?[$0] != nil }
    if let external = External(record?["external"]), external.isExternal {
      for key in sources + ["template_driver"] {
        record?.keyElement(key)?.warning(.withoutEffect, "the key has no effect beside `external`")
      }
      return Entry(id: SecretID(kind, external.name ?? name ?? field.key), definition: nil)
    }
    let id = SecretID(kind, name ?? "\(stackName)_\(field.key)")
    guard sources.count == 1, let element = record?[sources[0]] else {
      field.keyElement.error(
        "the \(kind.rawValue) needs exactly one source",
        remedy: "write `file`, `environment`, `content` or `external: true`")
      return Entry(id: id, definition: nil)
    }
    guard let content = bytes(from: element, source: sources[0], kind: kind).map(SecretContent.init) else {
      return Entry(id: id, definition: nil)
    }
    guard element.reading.secrets.charge(content.bytes.count, at: element) else {
      return Entry(id: id, definition: nil)
    }
    if let error = content.error {
      element.error(error, remedy: content.bytes.isEmpty ? nil : "put it into the image or a volume")
      return Entry(id: id, definition: nil)
    }
    let isTemplate = record?["template_driver"]?.choice(["golang": true]) ?? false
    if isTemplate, let error = content.templateError { element.error(error) }
    return Entry(id: id, definition: SecretDefinition(id, content: content, isTemplate: isTemplate))
  }

  private static func bytes(from element: Element, source: String, kind: SecretID.Kind) -> [UInt8]? {
    var hasUnsetVariable = false
    if source == "content", kind == .secret, let raw = element.node.text {
      _ = try? Interpolation.expand(raw, by: element.reading.use.rules, variables: element.countedVariables())
      { _ in
        hasUnsetVariable = true
      }
    }
    // The usual warning names the variable, which may be a part of the secret.
    guard !hasUnsetVariable else {
      element.error("a variable in the content is not set", remedy: "set it, or write `$$` for a dollar sign")
      return nil
    }
    guard let text = element.nonEmptyText() else { return nil }
    let surroundings = element.reading.surroundings
    switch source {
    case "file":
      if let bytes = surroundings.readFile(text) { return bytes }
      element.error(
        "the file `\(text)` cannot be read", remedy: "its path starts from the stack file's directory")
    case "environment":
      if let value = element.variable(text) { return Array(value.utf8) }
      // The variable is not named: `environment: ${TOKEN}` puts the secret itself here.
      element.error("this variable is not set", remedy: "write its name without `$`, and set it")
    default:
      return Array(text.utf8)
    }
    return nil
  }
}

extension SecretDefinition {
  /// Creates a definition with the SHA-256 of name and content as its version, so that unchanged content is
  /// an unchanged stack.
  public init(_ id: SecretID, content: SecretContent, isTemplate: Bool = false) {
    let digest = SHA256.hash(data: Array("\(id)\0".utf8) + content.bytes)
    let version = digest.map { String(Int($0) + 256, radix: 16).dropFirst() }.joined()
    self.init(id, version: version + (isTemplate ? Self.templateSuffix : ""), content: content)
  }
}
