import Cluster
import Raft

/// One line of a service's or database's description, by the stack file's own key.
struct Attribute: Equatable {
  let key: String
  let value: String
  /// The value is never shown, whatever it is.
  let isSecret: Bool
  /// The value is text for the user's own programs, in which anything may be a secret. See `ValueMask`.
  let isFreeText: Bool
  /// The version of a secret or config, which is compared, and never shown.
  var version: String?

  init(_ key: String, _ value: String, isSecret: Bool = false, isFreeText: Bool = false) {
    self.key = key
    self.value = value
    self.isSecret = isSecret
    self.isFreeText = isFreeText
  }
}

extension Attribute {
  /// A list of settings, one attribute each.
  ///
  /// - Parameter isFreeText: answers for a setting's name.
  static func settings(
    _ prefix: String, _ settings: [Setting], isFreeText: (String) -> Bool = { _ in true }
  ) -> [Attribute] {
    settings.map {
      Attribute(
        "\(prefix).\($0.name)", $0.value, isSecret: isSecret(name: $0.name, value: $0.value),
        isFreeText: isFreeText($0.name))
    }
  }

  static func freeText(_ key: String, _ value: String?) -> [Attribute] {
    value.map { [Attribute(key, $0, isFreeText: true)] } ?? []
  }

  static func list(_ key: String, _ values: [String]) -> [Attribute] {
    values.isEmpty ? [] : [Attribute(key, values.joined(separator: ", "))]
  }

  static func optional(_ key: String, _ value: String?) -> [Attribute] {
    value.map { [Attribute(key, $0)] } ?? []
  }

  /// A guess for values that are written in the stack file: by the name, or because the value carries a password.
  static func isSecret(name: String, value: String) -> Bool {
    Setting.soundsSecret(name) || carriesSecret(value)
  }

  /// Whether a text has a password or the like inside: in an address, as an option, or as the word after one.
  static func carriesSecret(_ value: String) -> Bool {
    let lower = value.lowercased()
    if lower.contains("://") && lower.contains("@") { return true }
    return ["pass", "pwd", "_pw", "secret", "token", "key", "credential"].contains { word in
      lower.ranges(of: word).contains { range in
        // Quotes as in JSON.
        let rest = lower[range.upperBound...].drop { $0.isLetter || "_-\"'\\".contains($0) }
        let next = rest.first { $0 != " " }
        // `keycloak:8080` and `passenger=1` only begin like a secret's name.
        let name = lower[range.lowerBound..<rest.startIndex]
        guard Setting.soundsSecret(String(name)) else { return false }
        return next == "=" || next == ":" || rest.first == " " && lower.isOption(at: range.lowerBound)
      }
    }
  }

  /// Words of a command line, hidden as a whole when one of them carries a secret.
  static func words(_ key: String, _ words: [String]) -> Attribute {
    let text = words.map { $0.contains(" ") || $0.isEmpty ? "'\($0)'" : $0 }.joined(separator: " ")
    return Attribute(key, text, isSecret: carriesSecret(text), isFreeText: true)
  }
}

extension String {
  /// Whether the word at `place` begins with a dash, as `--admin-password` does.
  fileprivate func isOption(at place: Index) -> Bool {
    self[..<place].reversed().prefix { !$0.isWhitespace }.last == "-"
  }
}

extension Service {
  /// All non-empty settings, in the usual order of a stack file.
  var attributes: [Attribute] {
    [Attribute("image", template.image)] + (job?.attributes(mode) ?? []) + modeAttributes
      + template.attributes + placementAttributes
      + restartAttributes + policy("update_config", update) + policy("rollback_config", rollback)
      + Attribute.list("depends_on", dependencies ?? [])
      + Attribute.settings("deploy.labels", labels) + (endpoint?.attributes ?? [])
  }

  /// The attributes of a service whose file sets nothing but the required image.
  static var defaults: [Attribute] {
    Service(name: "", template: TaskTemplate(image: "")).attributes.filter { $0.key != "image" }
      + [Attribute("restart_policy.condition", unstatedCondition)]
  }

  private var modeAttributes: [Attribute] {
    switch mode {
    case .global: [Attribute("mode", "global")]
    case .replicated(let count): [Attribute("replicas", "\(count)")]
    }
  }

  private var placementAttributes: [Attribute] {
    Attribute.list("placement.constraints", placement.constraints.map(\.description))
      + Attribute.list("placement.spread", placement.spread)
      + (placement.maximumPerNode > 0
        ? [Attribute("placement.max_replicas_per_node", "\(placement.maximumPerNode)")] : [])
  }

  private static let unstatedCondition = "not stated"

  private var restartAttributes: [Attribute] {
    let condition = waitsAfterSuccess ? Self.unstatedCondition : restart.condition.word
    return [
      Attribute("restart_policy.condition", condition),
      Attribute("restart_policy.delay", restart.delay.text),
      Attribute(
        "restart_policy.max_attempts",
        restart.maximumAttempts == 0 ? "no limit" : "\(restart.maximumAttempts)"),
      Attribute("restart_policy.window", restart.window.text),
    ]
  }

  private func policy(_ prefix: String, _ policy: UpdatePolicy) -> [Attribute] {
    [
      Attribute("\(prefix).parallelism", policy.parallelism == 0 ? "all at once" : "\(policy.parallelism)"),
      Attribute("\(prefix).delay", policy.delay.text),
      Attribute("\(prefix).order", policy.order.word),
      Attribute("\(prefix).monitor", policy.monitor.text),
      Attribute("\(prefix).failure_action", policy.failureAction.word),
      Attribute("\(prefix).max_failure_ratio", "\(Double(policy.maximumFailurePermille) / 1_000)"),
    ]
  }
}

extension DatabaseSpecification {
  var attributes: [Attribute] {
    [
      Attribute("zones", zones.joined(separator: ", ")),
      Attribute("port", port == 0 ? "the first free one from 5432" : "\(port)"),
      Attribute("owner", owner),
      passwordSecret.map { Attribute("password_secret", $0) }
        ?? Attribute("password", password, isSecret: true),
      Attribute("relax_after", relaxAfter?.text ?? "never"),
    ] + Attribute.list("clients", clientNetworks)
      + Attribute.optional("containers", clientScope == nil ? "all" : nil)
      // A name with a dot belongs to an extension or an application, which may keep its keys there.
      + Attribute.settings("parameters", parameters) { $0.contains(".") }
      + Attribute.optional("profile", profile?.rawValue)
      + Attribute.optional("vacuum_schedule", vacuumSchedule?.description)
      + partAttributes
  }

  private var partAttributes: [Attribute] {
    (service?.attributes ?? []) + (backup?.attributes ?? []) + setupAttributes
  }

  private var setupAttributes: [Attribute] {
    var result = Attribute.optional("locale", locale)
    result += Attribute.list(
      "extensions", (extensions ?? []).map { $0.name + ($0.schema.map { " in " + $0 } ?? "") })
    for role in roles ?? [] {
      result.append(Attribute("roles.\(role.name).access", role.access.rawValue))
      result.append(
        role.passwordSecret.map { Attribute("roles.\(role.name).password_secret", $0) }
          ?? Attribute("roles.\(role.name).password", role.password, isSecret: true))
    }
    return result
  }

  /// The consequences of removed keys; nil if there are none.
  func effect(replacing old: DatabaseSpecification?) -> String? {
    let roleNames = roles?.map(\.name) ?? []
    let extensionNames = extensions?.map(\.name) ?? []
    let dropped = (old?.roles ?? []).filter { !roleNames.contains($0.name) }
    let kept = (old?.extensions ?? []).filter { !extensionNames.contains($0.name) }
    let parts =
      dropped.map { "the role \($0.name) is dropped and its sessions end" }
      + kept.map { "the extension \($0.name) stays in the database" }
    return parts.isEmpty ? nil : parts.joined(separator: "; ")
  }
}

extension ServiceEndpoint {
  var attributes: [Attribute] {
    aliases.attributes + Attribute.optional("endpoint_mode", resolvesToTasks ? "dnsrr" : nil)
      + Attribute.list("networks.internal", internalNetworks ?? [])
      + Attribute.list("app_protocol", httpPorts.map { "\($0) http" } + tcpPorts.map { "\($0) tcp" })
  }
}

extension ProvidedService {
  var attributes: [Attribute] {
    [Attribute("service", name)] + Attribute.list("networks", networks) + aliases.attributes
  }
}

extension Purger {
  var attributes: [Attribute] {
    service.attributes + [Attribute("cache", cache), Attribute("port", "\(port)")]
      + Attribute.list("sites", sites) + Attribute.list("headers", headers ?? [])
  }
}

extension Ingress {
  var attributes: [Attribute] {
    Attribute.list("address", addresses) + Attribute.optional("interface", interface)
      + Attribute.optional("propagation_delay", propagationDelay?.text)
      + Attribute.optional("rate_limit", rateLimit.map { "\($0.count)/\($0.period.text)" })
      + Attribute.list("placement.constraints", (constraints ?? []).map(\.description))
  }
}

extension [NetworkAlias] {
  fileprivate var attributes: [Attribute] { Attribute.list("aliases", map { "\($0.name) on \($0.network)" }) }
}

extension Duration {
  /// The duration as stack files write it: `1m30s`, `500ms`.
  var text: String { GoDuration.text(self) }
}
