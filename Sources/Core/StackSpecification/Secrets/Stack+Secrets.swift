/// A setting whose value comes from a secret.
public struct SecretSetting<Owner> {
  public let id: SecretID
  /// The property that receives the secret's text.
  public let value: WritableKeyPath<Owner, String>
  /// The property that names the secret.
  public let name: WritableKeyPath<Owner, String?>
}

extension DatabaseSpecification {
  /// The state fills these settings in at each deploy, and again when an operator replaces the secret.
  public var secretSettings: [SecretSetting<DatabaseSpecification>] {
    passwordSettings + backupSecretSettings
  }

  /// The settings of the owner's and the roles' passwords.
  var passwordSettings: [SecretSetting<DatabaseSpecification>] {
    var paths: [(value: WritableKeyPath<Self, String>, name: WritableKeyPath<Self, String?>)] = [
      (\.password, \.passwordSecret)
    ]
    // The loop runs only if there are roles.
    for place in (roles ?? []).indices {
      paths.append((\Self.roles![place].password, \Self.roles![place].passwordSecret))
    }
    return paths.compactMap { value, name in
      self[keyPath: name].map { SecretSetting(id: SecretID(.secret, $0), value: value, name: name) }
    }
  }

  /// The specification as its stack file has it: without the values that came from secrets.
  public var withoutSecretValues: DatabaseSpecification {
    var result = self
    for setting in secretSettings { result[keyPath: setting.value] = "" }
    return result
  }

  /// Makes the specification deployable on a trial state that may lack its secrets.
  public mutating func replaceSecretsByPlaceholders() {
    for setting in secretSettings {
      self[keyPath: setting.value] = "placeholder"
      self[keyPath: setting.name] = nil
    }
  }
}

extension Stack {
  /// The secrets that the stack's services, databases, certificates and volumes need, sorted.
  public var usedSecrets: [SecretID] {
    let mounted = services.flatMap { $0.template.secrets ?? [] }.map(\.id)
    let credentials = (certificates ?? []).flatMap(\.usedSecrets) + (volumes ?? []).flatMap(\.usedSecrets)
    let routed = services.flatMap(\.routeSecrets)
    return Set(mounted + routed + databases.flatMap(\.secretSettings).map(\.id) + credentials).sorted()
  }

  /// The secrets that the stack needs and does not define.
  public var externalSecrets: [SecretID] {
    let own = Set((secrets ?? []).map(\.id) + certificateFiles)
    return usedSecrets.filter { !own.contains($0) }
  }

  public var hasSecrets: Bool { secrets != nil || certificates != nil || !usedSecrets.isEmpty }

  /// The stack with a version for each mount that names none: the stack's own, or else the cluster's current
  /// one.
  public func resolvingSecretVersions(current: (SecretID) -> String?) -> Stack {
    var stack = self
    // The map is looked up only, never iterated.
    let own = Dictionary((secrets ?? []).map { ($0.id, $0.version) }) { first, _ in first }
    for place in services.indices where services[place].template.secrets != nil {
      stack.services[place].template.secrets = services[place].template.secrets?.map { mount in
        var mount = mount
        mount.version = mount.version ?? own[mount.id] ?? current(mount.id)
        return mount
      }
    }
    return stack
  }
}
