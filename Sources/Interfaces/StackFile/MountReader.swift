internal import Cluster

/// A service's `volumes`, in Docker's short form (`data:/var/lib/data:ro`) and long form.
struct MountReader {
  let volumes: VolumeDefinitions

  /// An item as the file has it.
  private struct Request {
    enum Kind { case bind, volume, temporary }

    var kind: Kind
    var source: String?
    var target: String
    var isReadOnly = false
    var options = MountOptions()
  }

  func read(_ element: Element) -> [Mount] {
    (element.list() ?? []).compactMap { item in
      (item.isMapping ? long(item) : short(item)).flatMap { mount($0, at: item) }
    }
  }

  /// An item's path in the container, without diagnostics.
  static func target(of item: Element) -> String? {
    let parts = item.quietText?.split(separator: ":").prefix(2)
    return (parts?.last.map(String.init) ?? item.value("target")?.quietText).map(EngineRules.cleaned)
  }

  /// `private` is taken for the default, `rprivate`.
  private static let propagations: KeyValuePairs<String, String?> = [
    "rprivate": nil, "private": nil, "shared": "shared", "rshared": "rshared", "slave": "slave",
    "rslave": "rslave",
  ]

  // MARK: Short form

  private func short(_ element: Element) -> Request? {
    guard let text = element.nonEmptyText() else { return nil }
    let parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
    guard parts.count <= 3, !parts.contains("") else {
      element.error("`\(text)` is not a valid mount", remedy: "write it as source:/path or source:/path:ro")
      return nil
    }
    guard parts.count > 1 else { return Request(kind: .volume, target: text) }
    var request = Request(
      kind: "./~".contains(parts[0].prefix(1)) ? .bind : .volume, source: parts[0], target: parts[1])
    for option in parts.dropFirst(2).flatMap({ $0.split(separator: ",") }) {
      switch option {
      case "ro", "rw": request.isReadOnly = option == "ro"
      case "cached", "delegated", "consistent": break
      case "z", "Z": element.warning(.withoutEffect, "the option `\(option)` has no effect")
      case "nocopy": request.options.skipsCopy = true
      default:
        guard let propagation = Self.propagations.first(where: { $0.key == option }) else {
          element.refuse(
            "the option `\(option)` is unknown", remedy: "write `ro` or `rw`")
          continue
        }
        request.options.propagation = propagation.value
      }
    }
    return request
  }

  // MARK: Long form

  private static let keys = Keys(
    known: ["type", "source", "target", "read_only", "bind", "volume", "tmpfs", "consistency"],
    unsupported: [
      "image": "copy the files into the service's image with `COPY --from`",
      "x-shared": "write it in the volume's definition, under the top-level `volumes`",
    ])

  private static let bindKeys = Keys(
    known: ["propagation"],
    ignored: [
      "create_host_path": "the path must exist on the node", "selinux": "the path keeps its SELinux label",
    ],
    unsupported: ["recursive": "leave it out: what is mounted below the path is in the container, too"])

  private static let volumeKeys = Keys(
    known: ["nocopy"], ignored: ["labels": "write them under the top-level `volumes`"],
    unsupported: ["subpath": "give the service its own volume: this one would be mounted whole"])

  private static let temporaryKeys = Keys(known: ["size", "mode"])

  private func long(_ element: Element) -> Request? {
    guard let record = Record(element, Self.keys) else { return nil }
    guard let type = record["type"], let targetElement = record["target"] else {
      element.error("a mount needs `type` and `target`")
      return nil
    }
    let kinds: KeyValuePairs = ["bind": Request.Kind.bind, "volume": .volume, "tmpfs": .temporary]
    guard let kind = type.choice(kinds) ?? (type.quietText == "" ? .volume : nil),
      let target = targetElement.nonEmptyText()
    else { return nil }
    var request = Request(
      kind: kind, source: record["source"]?.optionalText(), target: target,
      isReadOnly: record["read_only"]?.bool() ?? false)
    let bind = record["bind"].flatMap { Record($0, Self.bindKeys) }
    request.options.propagation = bind?["propagation"]?.choice(Self.propagations) ?? nil
    request.options.skipsCopy =
      record["volume"].flatMap { Record($0, Self.volumeKeys) }?["nocopy"]?.bool() ?? false
    let temporary = record["tmpfs"].flatMap { Record($0, Self.temporaryKeys) }
    request.options.sizeBytes = temporary?["size"]?.byteCount() ?? 0
    request.options.permissions = temporary?["mode"]?.integer(0...0o7777) ?? 0
    return request
  }

  // MARK: Both

  private func mount(_ request: Request, at element: Element) -> Mount? {
    guard EngineRules.isMountTarget(request.target, at: element) else { return nil }
    checkOptions(request, at: element)
    var mount = Mount(kind: .temporary, source: "", target: request.target, isReadOnly: request.isReadOnly)
    var options = request.options
    switch (request.kind, request.source) {
    case (.temporary, _): break
    case (.bind, nil):
      element.error("a bind mount needs a `source`: the path on the node")
      return nil
    case (.bind, let source?):
      guard let path = absolute(source, at: element) else { return nil }
      mount.kind = .bind
      mount.source = path
    case (.volume, nil):
      if request.isReadOnly {
        element.error("an anonymous volume cannot be read-only", remedy: "name a volume")
      }
      mount.kind = .volume(driverOptions: [])
    case (.volume, let name?):
      guard let volume = volume(name, at: element) else { return nil }
      mount.kind = .volume(driverOptions: volume.driverOptions)
      mount.source = volume.fullName
      options.driver = volume.options.driver
      options.labels = volume.options.labels
    }
    mount.options = options == MountOptions() ? nil : options
    return mount
  }

  private func checkOptions(_ request: Request, at element: Element) {
    let options = request.options
    if options.skipsCopy, request.kind != .volume { element.error("`nocopy` is only for volumes") }
    if options.propagation != nil, request.kind != .bind {
      element.error("a propagation is only for bind mounts")
    }
    if options.sizeBytes != 0 || options.permissions != 0, request.kind != .temporary {
      element.error("`tmpfs` options are only for mounts of the type `tmpfs`")
    }
  }

  /// A definition is checked when it is used: Docker ignores the others.
  private func volume(_ name: String, at element: Element) -> VolumeDefinitions.Volume? {
    guard let volume = volumes.volume(name) else {
      element.error(
        "the volume `\(name)` is not defined",
        remedy: "add it to the top-level `volumes`, or write an absolute path")
      return nil
    }
    guard element.expands(by: volume.bytes) else { return nil }
    guard volume.options.driver == nil else { return volume }
    if let definition = volume.definition {
      EngineRules.checkLocalVolume(volume.driverOptions, at: definition)
    }
    // An external volume may belong to a plugin with other rules, but no driver takes a path or a space.
    if TaskTemplate.withoutPlaceholders(volume.fullName).contains(where: { $0 == "/" || $0.isWhitespace }) {
      element.error(
        "`\(volume.fullName)` is not a valid volume name", remedy: "use letters, digits, `_`, `.` and `-`")
    }
    return volume
  }

  private func absolute(_ source: String, at element: Element) -> String? {
    let surroundings = element.reading.surroundings
    if source.hasPrefix("/") { return source }
    if source.hasPrefix("~") {
      if let home = surroundings.variables("HOME"), home.hasPrefix("/") {
        return element.expands(by: home.utf8.count) ? home + source.dropFirst() : nil
      }
    } else if let directory = surroundings.directory {
      return EngineRules.cleaned("\(directory)/\(source)")
    }
    element.error(
      "the path `\(source)` is not absolute", remedy: "write the path as it is on the nodes, from the root")
    return nil
  }
}
