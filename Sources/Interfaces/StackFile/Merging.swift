internal import Cluster
internal import Quantities
internal import Timing
internal import YAMLReader

/// Merges an override file into a base file as `docker stack deploy -c base.yml -c override.yml` does. The result
/// consists of the two files' own elements, so each diagnostic keeps its file and line.
enum Merging {
  private enum Rule {
    /// The override's value counts.
    case replace
    /// The override's value counts, but Docker cannot tell an empty, zero or false value from an absent one,
    /// and keeps the base's.
    case replaceUnlessZero
    /// Mappings, key by key.
    case keys
    /// Merges like `keys`, for a mapping or a list of `NAME=value`.
    case settings
    /// Merges like `keys`, for a mapping or a list of names.
    case names
    /// Lists are joined, without repeated texts.
    case append
    /// Lists are joined, and the override's items replace those with the same identity.
    case items(identity: (Element) -> String?)
    /// The reader merges the `layers`.
    case layers
  }

  static func stack(_ base: Element, _ override: Element) -> Element { merge(base, override, at: []) }

  private static func rule(at path: [String]) -> Rule {
    switch (path.first, path.count) {
    case (nil, _), ("services", 1...2), ("x-databases", 1...3): .keys
    case ("x-certificates", 1...2): .keys
    case ("services", _): serviceRule(Array(path.dropFirst(2)))
    // A definition is replaced whole.
    case ("networks", 1), ("volumes", 1), ("secrets", 1), ("configs", 1): .keys
    default: .replace
    }
  }

  private static func serviceRule(_ path: [String]) -> Rule {
    switch (path[0], path.count) {
    case ("networks", 2): return .replace
    case ("labels", 2), ("sysctls", 2), ("ulimits", 2), ("logging", 3): return .replace
    case ("deploy", 3) where path[1] == "labels": return .replace
    default: break
    }
    return switch path.joined(separator: ".") {
    case "deploy", "healthcheck", "ulimits", "logging", "logging.options", "deploy.update_config",
      "deploy.rollback_config", "deploy.restart_policy", "deploy.placement", "deploy.resources",
      "deploy.resources.limits", "deploy.resources.reservations":
      .keys
    case "labels", "sysctls", "deploy.labels": .settings
    case "networks": .names
    // `PortReader` drops the ports that a later file publishes again.
    case "ports": .items { _ in nil }
    case "volumes": .items(identity: MountReader.target)
    case "secrets", "configs": .items { ($0.value("source") ?? $0).quietText }
    case "cap_add", "cap_drop", "dns", "dns_search", "dns_opt", "group_add", "tmpfs", "security_opt",
      "profiles",
      "deploy.placement.constraints", "deploy.placement.preferences":
      .append
    case "environment", "env_file", "extra_hosts", "build", "depends_on": .layers
    case "deploy.replicas", "deploy.update_config.parallelism", "deploy.rollback_config.parallelism",
      "deploy.restart_policy.max_attempts", "healthcheck.retries":
      .replace
    default: .replaceUnlessZero
    }
  }

  private static func merge(_ base: Element, _ override: Element, at path: [String]) -> Element {
    if override.isOverride || base.isNull { return override }
    let isDefinition = path.count == 2 && ["networks", "volumes"].contains(path[0])
    if isDefinition, path[0] == "volumes", !path[1].hasPrefix("x-") {
      SharedVolumeReader.checkOverride(override, of: base)
    }
    let isSetting = ["labels", "sysctls", "options"].contains(path.dropLast().last) && path.count > 3
    if override.isNull { return isDefinition || isSetting ? override : base }
    var merged = override
    let extendsIngress = path == ["x-ingress"] && IngressReader.extends(override)
    switch extendsIngress ? Rule.keys : rule(at: path) {
    case .replace: return override
    case .replaceUnlessZero: return keepsBase(base, override, key: path.last) ? base : override
    case .layers: break
    case .keys:
      guard base.isMapping, override.isMapping, !changesLogDriver(base, override, at: path) else {
        return override
      }
      merged.content = .fields(merge(base.fields() ?? [], override.fields() ?? [], at: path))
    case .settings:
      merged.content = .fields(
        merge(fields(base, .assignedValue), fields(override, .assignedValue), at: path))
    case .names: merged.content = .fields(merge(fields(base, .null), fields(override, .null), at: path))
    case .append:
      let known = Set(base.oneOrMore.compactMap(\.quietText))
      merged.content = .items(
        base.oneOrMore + override.oneOrMore.filter { $0.quietText.map(known.contains) != true })
    case .items(let identity):
      let later = override.list() ?? []
      let replaced = Set(later.compactMap(identity))
      merged.content = .items(
        (base.list() ?? []).filter { identity($0).map(replaced.contains) != true } + later)
    }
    merged.earlier = base.layers
    return merged
  }

  private static func merge(_ base: [Field], _ override: [Field], at path: [String]) -> [Field] {
    var fields: [Field?] = base
    var places = Dictionary(zip(base.map(\.key), base.indices)) { _, last in last }
    for field in override {
      let place = places[field.key] ?? fields.count
      if place == fields.count { fields.append(nil) }
      places[field.key] = place
      guard !field.value.isReset else {
        fields[place] = nil
        continue
      }
      let value = fields[place].map { merge($0.value, field.value, at: path + [field.key]) } ?? field.value
      fields[place] = Field(key: field.key, keyElement: field.keyElement, value: value)
    }
    return fields.compactMap(\.self)
  }

  /// The fields of a mapping, or a list's items as fields with the given value.
  private static func fields(_ element: Element, _ content: Element.Content) -> [Field] {
    guard element.isList else { return element.fields() ?? [] }
    return (element.list() ?? []).compactMap { item in
      var value = item
      value.content = content
      return item.text().map { Field(key: $0.assignment.name, keyElement: item, value: value) }
    }
  }

  /// Another driver does not inherit the options.
  private static func changesLogDriver(_ base: Element, _ override: Element, at path: [String]) -> Bool {
    let drivers = [base, override].compactMap { $0.value("driver")?.quietText }.filter { !$0.isEmpty }
    return path.count == 3 && path[2] == "logging" && Set(drivers).count == 2
  }

  private static func keepsBase(_ base: Element, _ override: Element, key: String?) -> Bool {
    guard isZero(override, key: key) else { return false }
    guard !isZero(base, key: key) else { return true }
    if override.isList || override.quietText == "" {
      let use = override.reading.use
      let isIgnored = use.rules == .swarm
      let source = VariableUse.Result.Source.emptyOverride(override.rawText ?? "")
      use.note(VariableUse.Result(source: source, value: isIgnored ? nil : ""), at: override.place)
      return isIgnored
    }
    override.warning(
      .asInSwarm, "a zero or false value does not override that of an earlier file, as in Docker",
      remedy: "write `!override` before the value, or `!reset` to remove the key")
    return true
  }

  private static func isZero(_ element: Element, key: String?) -> Bool {
    guard let text = element.quietText?.lowercased() else {
      return element.isList && element.oneOrMore.isEmpty
    }
    return switch key {
    case "init", "read_only", "tty", "stdin_open", "disable": ["false", "no", "off", "n"].contains(text)
    case "delay", "monitor", "window", "interval", "timeout", "start_period", "stop_grace_period":
      (try? GoDuration.duration(text)) == .zero
    case "memory": (try? DockerSize.bytes(text)) == 0
    case "pids", "max_replicas_per_node", "max_failure_ratio", "oom_score_adj": Double(text) == 0
    default: text.isEmpty
    }
  }
}
