internal import Cluster
internal import YAMLReader

/// Reads a service's `build`, by the Compose Build Specification.
struct BuildReader {
  private static let keys = Keys(
    known: [
      "context", "dockerfile", "dockerfile_inline", "args", "target", "secrets", "ssh", "labels", "tags",
      "network",
      "extra_hosts", "shm_size", "pull", "no_cache", "cache_from", "cache_to", "additional_contexts",
    ],
    ignored: [
      "platforms": "the image is built for the nodes' architectures",
      "no_cache_filter": "every stage uses the cache, unless you set `no_cache`",
      "isolation": "it is for Windows, and nodes run Linux",
      "provenance": "the nodes get no attestations", "sbom": "the nodes get no attestations",
    ],
    unsupported: ["privileged": ownBuild, "entitlements": ownBuild, "ulimits": ownBuild])

  private static let ownBuild = "build the image yourself, and send it with `tercet image push`"

  private static let secretKeys = Keys(
    known: ["source", "target"],
    ignored: [
      "uid": "set it in `RUN --mount`", "gid": "set it in `RUN --mount`", "mode": "set it in `RUN --mount`",
    ])

  /// Linux starts no program with an argument or a variable of 128 KiB. The rest is for the option's name.
  private static let maximumSettingBytes = 131_000

  /// - Parameter root: the merged files.
  static func read(
    _ services: [Field], in root: Element, of stack: Stack, secrets: SecretDefinitions,
    dependencies: DependencyReader
  )
    -> StackFile.Contents
  {
    var contents = StackFile.Contents(stack: stack, builds: builds(of: services, in: stack, secrets: secrets))
    let directory = root.reading.surroundings.directoryName.filter {
      $0.isLetter || $0.isNumber || "-_".contains($0)
    }
    let variable = root.reading.surroundings.variables("COMPOSE_PROJECT_NAME")
    contents.projectNames = [variable, root.value("name")?.quietText, directory].compactMap(\.self)
    contents.dependencies = dependencies.names
    for field in services {
      for context in contents.builds[field.key]?.serviceContexts ?? []
      where contents.builds[context.value] == nil {
        field.value.value("build")?.error(
          "the context `\(context.name)` names `\(context.value)`, which is not a deployed service with `build`",
          remedy: "name such a service, activate its profile, or write `docker-image://NAME` for an image")
      }
    }
    return contents
  }

  private static func builds(of services: [Field], in stack: Stack, secrets: SecretDefinitions) -> [String:
    ImageBuild]
  {
    var builds: [String: ImageBuild] = [:]
    for field in services {
      guard let element = field.value.value("build"),
        let image = stack.services.first(where: { $0.name == field.key })?.template.image
      else { continue }
      if ImageName(image).isImmutable {
        field.value.value("image")?.error("a build cannot be named by a digest", remedy: "give it a tag")
      }
      let build = BuildReader(element).read(image: ImageName(image).canonical, secrets)
      if let other = builds.filter({ $0.value.image == build.image && $0.value != build }).keys.min() {
        element.error(
          "`\(other)` builds the image `\(image)` differently",
          remedy: "give each service its own `image`, or none")
      }
      builds[field.key] = build
    }
    return builds
  }

  /// Leaves `build` unread, so that a deployment from a registry needs none of its variables.
  static func skip(_ services: [Field], of stack: Stack) -> StackFile.Contents {
    var contents = StackFile.Contents(stack: stack)
    for field in services where field.value.value("build") != nil {
      guard field.value.value("image") != nil else {
        contents.unbuiltServices.append(field.key)
        continue
      }
      contents.buildableServices.append(field.key)
      field.value.fields()?.first { $0.key == "build" }?.keyElement.warning(
        .imageChoice,
        "the key has no effect",
        remedy: "pass --build to build the image; otherwise the last pushed one is deployed")
    }
    return contents
  }

  private let surroundings: StackFile.Surroundings
  /// Each key's values, in the order of the files. The last scalar counts; lists and mappings are joined.
  private var values: [String: [Element]] = [:]

  private init(_ element: Element) {
    surroundings = element.reading.surroundings
    for layer in element.layers {
      guard layer.isMapping else {
        values["context"] = [layer]
        continue
      }
      let record = Record(layer, Self.keys)
      for field in layer.fields() ?? [] {
        let tag = field.value.node.tag
        if tag == "!reset" || tag == "!override" { values[field.key] = nil }
        if tag != "!reset", let value = record?[field.key] { values[field.key, default: []].append(value) }
      }
    }
  }

  private subscript(key: String) -> Element? { values[key]?.last }

  private func read(image: String, _ definitions: SecretDefinitions) -> ImageBuild {
    var build = ImageBuild(image: image, directory: surroundings.directory)
    build.context = self["context"]?.nonEmptyText().map(surroundings.expandingHome) ?? "."
    build.dockerfile = self["dockerfile"]?.optionalText().map { .path(surroundings.expandingHome($0)) }
    if let inline = self["dockerfile_inline"] {
      if build.dockerfile != nil {
        inline.error("the build has a `dockerfile` too", remedy: "remove one of them")
      }
      build.dockerfile = inline.nonEmptyText().map { .inline($0) }
    }
    // An argument without a value or a variable keeps the Dockerfile's default.
    build.arguments = settings("args") { element, name in
      element.variable(name).flatMap { element.expands(by: $0.utf8.count) ? $0 : nil }
    }
    build.target = self["target"]?.optionalText()
    build.secrets = secrets(definitions)
    build.tags = items("tags").compactMap { $0.optionalText() }
    for context in settings("additional_contexts") {
      if context.value.hasPrefix("service:") {
        build.serviceContexts.append(Setting(context.name, String(context.value.trimmingPrefix("service:"))))
      } else {
        build.contexts.append(Setting(context.name, surroundings.expandingHome(context.value)))
      }
    }
    build.pulls = self["pull"]?.bool() ?? false
    build.options = options()
    return build
  }

  private func options() -> [String] {
    var options: [String] = []
    func add(_ option: String, _ values: [String?]) {
      options += values.compactMap { value in value.map { "--\(option)=\($0)" } }
    }
    add("network", [self["network"]?.optionalText()])
    add("shm-size", [self["shm_size"]?.byteCount().map { "\($0)" }])
    add("cache-from", items("cache_from").map { $0.optionalText() })
    add("cache-to", items("cache_to").map { $0.optionalText() })
    add("label", settings("labels").map { "\($0.name)=\($0.value)" })
    add("add-host", (values["extra_hosts"] ?? []).flatMap(ServiceReader.readExtraHosts))
    add(
      "ssh",
      settings("ssh").map {
        $0.value.isEmpty ? $0.name : "\($0.name)=\(surroundings.expandingHome($0.value))"
      })
    if self["no_cache"]?.bool() == true { options.append("--no-cache") }
    return options
  }

  private func secrets(_ definitions: SecretDefinitions) -> [String: SecretContent] {
    var secrets: [String: SecretContent] = [:]
    for item in items("secrets") {
      let record = item.isMapping ? Record(item, Self.secretKeys) : nil
      guard let source = item.isMapping ? record?["source"] : item else {
        item.error("the secret has no `source`")
        continue
      }
      guard let (key, id) = definitions.resolve(source, kind: .secret) else { continue }
      guard let content = definitions.definitions?.first(where: { $0.id == id })?.content else {
        source.error(
          "the build cannot read the secret `\(key)`",
          remedy: "define it with `file`, `environment` or `content`")
        continue
      }
      secrets[record?["target"]?.optionalText() ?? key] = content
    }
    return secrets
  }

  private func items(_ key: String) -> [Element] { (values[key] ?? []).flatMap(\.oneOrMore) }

  private func settings(_ key: String, missing: (Element, String) -> String? = { _, _ in "" }) -> [Setting] {
    let all = (values[key] ?? []).flatMap { $0.settings(missing: missing, check: Self.checkSize) }
    return Dictionary(all.map { ($0.name, $0) }) { $1 }.values.sorted()
  }

  private static func checkSize(_ element: Element, _ setting: Setting) {
    let bytes = setting.name.utf8.count + setting.value.utf8.count
    guard bytes > maximumSettingBytes else { return }
    element.error(
      "the name and its value have \(bytes) bytes, and Docker can be given at most \(maximumSettingBytes)",
      remedy: "put the value into a file of the context, or into a build secret")
  }
}
