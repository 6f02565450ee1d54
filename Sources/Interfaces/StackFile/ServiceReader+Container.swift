internal import Cluster
internal import Quantities
internal import Timing

extension ServiceReader {
  /// Everything but the image.
  func readContainer(_ record: Record, into template: inout TaskTemplate) {
    readProcess(record, into: &template)
    readSurroundings(record, into: &template)
    readRights(record, into: &template)
    template.labels = record["labels"]?.settings(check: Self.checkLabel) ?? []
    template.mounts = record["volumes"].map { MountReader(volumes: definitions.volumes).read($0) } ?? []
    template.networks = readNetworks(record["networks"])
    template.ports = record["ports"].map(PortReader.read)?.map(\.port) ?? []
    template.healthcheck = record["healthcheck"].flatMap(readHealthcheck)
    template.logging = record["logging"].flatMap(readLogging)
    template.options = readOptions(record)
    checkTargets(record, template)
  }

  /// Only a service label marks a cache. The same label on the containers would silently have no effect.
  private static func checkLabel(_ element: Element, _ label: Setting) {
    guard label.name == Service.cacheLabel else { return }
    element.error(
      "a container label does not make the service a cache", remedy: "write it under `deploy.labels`")
  }

  private func readProcess(_ record: Record, into template: inout TaskTemplate) {
    template.entrypoint = record["entrypoint"]?.command()
    if template.entrypoint == nil, let element = record["entrypoint"], element.quietText ?? "" == "" {
      // A variable that expands to nothing leaves the key unset.
      if element.rawText ?? "" == "" {
        element.refuse(
          "Compose clears the image's entrypoint for an empty value, and `docker stack` keeps it",
          remedy: "write [\"\"] to clear it, or remove the key to keep it")
      } else {
        element.warning(
          .asInSwarm, "an empty value keeps the image's entrypoint, as in `docker stack`",
          remedy: "write [\"\"] to clear it")
      }
    }
    template.command = record["command"]?.command()
    if template.command == nil, let element = record["command"], element.isList, element.oneOrMore.isEmpty,
      template.entrypoint == nil
    {
      element.warning(
        .asInSwarm, "an empty list keeps the image's command, as in `docker stack`",
        remedy: "set `entrypoint`, which drops the image's command")
    }
    template.environment = EnvironmentReader.read(record)
    template.user = record["user"]?.optionalText()
    template.workingDirectory = record["working_dir"].flatMap(EngineRules.workingDirectory)
    template.hostname = record["hostname"].flatMap(EngineRules.hostname)
    template.runsInit = record["init"]?.bool()
    template.stopSignal = record["stop_signal"].flatMap(EngineRules.signal)
    if let grace = record["stop_grace_period"]?.duration() { template.stopGracePeriod = grace }
  }

  private func readSurroundings(_ record: Record, into template: inout TaskTemplate) {
    template.isReadOnly = record["read_only"]?.bool() ?? false
    template.temporaryFilesystems =
      record["tmpfs"]?.oneOrMore.compactMap(EngineRules.temporaryFilesystem) ?? []
    template.nameServers = record["dns"]?.oneOrMore.compactMap(EngineRules.nameServer) ?? []
    if let size = record["shm_size"], size.optionalText() != nil {
      template.sharedMemoryBytes = size.byteCount()
    }
    template.extraHosts = record["extra_hosts"]?.layers.flatMap(Self.readExtraHosts) ?? []
  }

  private func readRights(_ record: Record, into template: inout TaskTemplate) {
    template.addedCapabilities = record["cap_add"]?.list()?.compactMap(EngineRules.capability) ?? []
    template.droppedCapabilities = record["cap_drop"]?.list()?.compactMap(EngineRules.capability) ?? []
    template.securityOptions = record["security_opt"]?.list()?.compactMap(EngineRules.securityOption) ?? []
    template.sysctls = record["sysctls"]?.settings(check: EngineRules.checkSysctl) ?? []
    template.ulimits = record["ulimits"].map(readUlimits) ?? []
  }

  private func readOptions(_ record: Record) -> ContainerOptions? {
    func texts(_ key: String) -> [String] { record[key]?.oneOrMore.compactMap { $0.optionalText() } ?? [] }
    var options = ContainerOptions()
    options.searchDomains = texts("dns_search")
    options.resolverOptions = texts("dns_opt")
    options.addedGroups = texts("group_add")
    options.hasTerminal = record["tty"]?.bool() ?? false
    options.keepsInputOpen = record["stdin_open"]?.bool() ?? false
    options.outOfMemoryScore = record["oom_score_adj"]?.integer(-1000...1000) ?? 0
    // The only one that Linux has.
    _ = record["isolation"]?.choice(["default": ()])
    return options == ContainerOptions() ? nil : options
  }

  /// The networks' full names: see `NetworkDefinitions`.
  private func readNetworks(_ element: Element?) -> [String] {
    guard let element else { return [definitions.networks.defaultName] }
    let names =
      element.isList
      ? (element.list() ?? []).compactMap { item in item.text().flatMap { fullName($0, at: item) } }
      : (element.fields() ?? []).compactMap { fullName($0.key, at: $0.keyElement) }
    return names.isEmpty ? [definitions.networks.defaultName] : names
  }

  private func fullName(_ network: String, at element: Element) -> String? {
    guard let name = definitions.networks.fullName(network) else {
      element.error("the network `\(network)` is not defined", remedy: "add it to the top-level `networks`")
      return nil
    }
    return name
  }

  private func readHealthcheck(_ element: Element) -> Healthcheck? {
    guard let record = Record(element, ServiceKeys.healthcheck) else { return nil }
    if record["disable"]?.bool() == true { return Healthcheck(test: ["NONE"]) }
    // Without `test`, the image's check is kept and these settings override it; zero keeps the image's value.
    let test = record["test"].map(readTest) ?? []
    var check =
      test.isEmpty
      ? Healthcheck(test: [], interval: .zero, timeout: .zero, retries: 0) : Healthcheck(test: test)
    for time in ["interval", "timeout", "start_period"].compactMap({ record[$0] }) {
      guard let duration = time.duration(), duration > .zero, duration < .milliseconds(1) else { continue }
      time.error("a health check duration must be at least 1ms")
    }
    if let interval = record["interval"]?.duration() { check.interval = interval }
    if let timeout = record["timeout"]?.duration() { check.timeout = timeout }
    if let startPeriod = record["start_period"]?.duration() { check.startPeriod = startPeriod }
    if let retries = record["retries"]?.integer(0...Int(Int32.max)) { check.retries = retries }
    return check
  }

  private func readTest(_ element: Element) -> [String] {
    guard element.isList else { return element.text().map { ["CMD-SHELL", $0] } ?? [] }
    let words = element.texts()
    switch words.first {
    case nil, "NONE": break
    case "CMD-SHELL" where words.count > 1, "CMD" where words.count > 1: break
    default:
      element.error(
        "a list begins with `CMD` and a program, or is [\"CMD-SHELL\", line] or [\"NONE\"]",
        remedy: "write [\"CMD\", \"program\", \"argument\"], or one line of text for a shell")
    }
    return words
  }

  private func readLogging(_ element: Element) -> Logging? {
    guard let record = Record(element, ServiceKeys.logging) else { return nil }
    let driver = record["driver"]?.optionalText() ?? "json-file"
    let options = record["options"]?.settings(check: { EngineRules.checkLogOption($0, $1, driver: driver) })
    return Logging(driver: driver, options: options ?? [])
  }

  /// The extra hosts, in the order of the file, since a name may have several addresses.
  static func readExtraHosts(_ element: Element) -> [String] {
    if element.isMapping {
      return (element.fields() ?? []).filter { !$0.value.isNull }.flatMap { field in
        field.value.oneOrMore.compactMap { item in item.text().flatMap { host(field.key, $0, at: item) } }
      }
    }
    return (element.list() ?? []).compactMap { item in
      guard let text = item.optionalText() else { return nil }
      guard let separator = text.firstIndex(of: "=") ?? text.firstIndex(of: ":") else {
        item.refuse("`\(text)` has no address", remedy: "write it as name:address")
        return nil
      }
      return host(String(text[..<separator]), String(text[separator...].dropFirst()), at: item)
    }
  }

  private static func host(_ name: String, _ text: String, at element: Element) -> String? {
    let address = EngineRules.withoutBrackets(text.filter { $0 != " " })
    guard !name.isEmpty, address == "host-gateway" || EngineRules.isAddress(address) else {
      element.error(
        "`\(name):\(text)` is not a name with an IP address",
        remedy: "write it as name:address or name:host-gateway")
      return nil
    }
    return "\(name):\(address)"
  }

  private func readUlimits(_ element: Element) -> [Ulimit] {
    let fields = element.fields() ?? []
    let limits = fields.compactMap { field -> Ulimit? in
      if !field.value.isMapping {
        return field.value.integer(-1...Int.max).map {
          Ulimit(name: field.key, soft: Int64($0), hard: Int64($0))
        }
      }
      guard let record = Record(field.value, Keys(known: ["soft", "hard"])) else { return nil }
      guard let soft = record["soft"]?.integer(-1...Int.max), let hard = record["hard"]?.integer(-1...Int.max)
      else {
        field.keyElement.error("a limit needs both `soft` and `hard`, or is one number")
        return nil
      }
      return Ulimit(name: field.key, soft: Int64(soft), hard: Int64(hard))
    }
    for (limit, field) in zip(limits, fields) where limits.count == fields.count {
      EngineRules.check(limit, at: field.keyElement)
    }
    return limits.sorted { $0.name < $1.name }
  }

  /// Errors do not quote an unknown placeholder: it may be part of a password.
  func checkPlaceholders(_ record: Record, _ service: Service) {
    let whole = service.template.checkPlaceholders(serviceLabels: service.labels)
    guard whole.isTooLarge || !whole.unknown.isEmpty else { return }
    let keys = ["hostname", "environment", "volumes"]
    var check = PlaceholderCheck(image: service.template.image, serviceLabels: service.labels)
    var places: [Element] = []
    for scalar in keys.flatMap({ record[$0]?.layers ?? [] }).flatMap(\.scalars) where !check.isTooLarge {
      let known = check.unknown.count
      check.add(scalar.quietText ?? "")
      if whole.isTooLarge ? check.isTooLarge : check.unknown.count > known { places.append(scalar) }
    }
    // Otherwise it came from elsewhere: another file or a volume's definition.
    if places.isEmpty { places = Array((["env_file"] + keys).compactMap { record.keyElement($0) }.prefix(1)) }
    for place in places {
      if whole.isTooLarge {
        place.error(
          "the service's placeholders up to here expand to more than \(SizeText(bytes: PlaceholderCheck.maximumBytes))",
          remedy: "use fewer of them, or smaller labels")
      } else {
        place.error(
          "this value has an unknown placeholder",
          remedy:
            "use one of \(TaskTemplate.placeholders.joined(separator: ", ")); write {{\"{{\"}} for the text {{"
        )
      }
    }
  }

  private func checkTargets(_ record: Record, _ template: TaskTemplate) {
    var targets: Set<String> = []
    let temporary = template.temporaryFilesystems.map { String($0.prefix { $0 != ":" }) }
    for target in template.mounts.map(\.target) + temporary
    where !targets.insert(EngineRules.cleaned(target)).inserted {
      (record.keyElement("volumes") ?? record.keyElement("tmpfs"))?.error(
        "two mounts have the same target: \(target)")
    }
  }
}
