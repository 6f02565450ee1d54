/// The parts of the state that hold secrets. Comparing two is a quick test for whether their values can differ.
package struct KnownSecrets: Equatable, Sendable {
  private struct Value: Equatable {
    /// The secret's stack, or nil if no deployer may read it.
    let stack: String?
    let text: String
  }

  private let stored: SecretMap
  private let services: ServiceMap
  private var others: [Value] = []

  package init(_ state: State) {
    stored = state.secrets
    services = state.services
    for database in state.databases.values {
      others.append(Value(stack: database.stack, text: database.specification.password))
      others += (database.specification.roles ?? []).map { Value(stack: database.stack, text: $0.password) }
      addKeys([], database.specification.backup)
    }
    for volume in state.volumes.values { addKeys([], volume.specification.backup) }
    addKeys(state.sharedVolumes.values.map(\.secret), nil)
    for known in state.registryLogins.values { addKeys(known.logins.map(\.secret), nil) }
    addKeys(state.settings.secrets, state.clusterBackup.settings)
    addKeys([], state.clusterBackup.candidate)
  }

  private mutating func addKeys(_ texts: [String], _ backup: BackupSettings?) {
    let keys = backup.map { [$0.passphrase, $0.accessKey, $0.secretKey] } ?? []
    others += (texts + keys).map { Value(stack: nil, text: $0) }
  }

  /// Secrets, database passwords, backup keys, registry logins, receivers, and variables whose names sound secret.
  ///
  /// - Parameter stacks: nil for the whole cluster. Otherwise only the values that their deployers can get at, because
  ///   a mask confirms a guess. The drivers hide backup keys and logins themselves.
  package func values(ofStacks stacks: [String]? = nil) -> [String] {
    func isChosen(_ stack: String?) -> Bool { stacks?.contains { $0 == stack } ?? true }
    var values = others.filter { isChosen($0.stack) }.map(\.text)
    var mounted: Set<SecretID> = []
    for (name, service) in services where isChosen(name.stack) {
      for template in service.revisions.map(\.template) {
        mounted.formUnion((template.secrets ?? []).map(\.id))
        for variable in template.environment {
          if variable.isSecret { values.append(variable.value) }
          values += Redaction.passwords(in: variable.value)
        }
      }
    }
    for secret in stored.values
    where secret.id.kind == .secret && (isChosen(secret.stack) || mounted.contains(secret.id)) {
      values += secret.versions.map { String(decoding: $0.content.bytes, as: UTF8.self) }
    }
    return values
  }
}

extension Setting {
  /// Switches such as `ENABLE_AUTH=true` and paths such as `PASSWORD_FILE` sound secret too.
  fileprivate var isSecret: Bool {
    let words = ["true", "false", "none", "null", "auto", "enabled", "disabled", "default", "basic"]
    return Self.soundsSecret(name) && !name.hasSuffix("_FILE") && !words.contains(value.lowercased())
      && !(value.count < 6 && Int(value) != nil)
  }
}
