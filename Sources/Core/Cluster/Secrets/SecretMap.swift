// The stored versions of secrets and configs.

extension SecretMap {
  /// All versions of all secrets together, and again all pending uploads. Each snapshot holds them.
  public static let maximumSecretBytes = 32 << 20

  /// A staged version that no deploy has used is dropped after an hour.
  private static let stagingMilliseconds: Int64 = 3_600_000

  /// The files of a task. This is all that a node needs of the secrets to run it.
  public func files(of template: TaskTemplate) -> [SecretFileContent] {
    (template.secrets ?? []).compactMap { mount in
      let secret = self[mount.id]
      return secret?.content(of: mount.version ?? secret?.current).map {
        SecretFileContent(mount: mount, content: $0)
      }
    }
  }

  /// The current content of a secret.
  public func content(of id: SecretID) -> SecretContent? {
    self[id].flatMap { $0.content(of: $0.current) }
  }

  /// Whether a task has to wait for a certificate's first, self-signed pair.
  public func awaitsCertificate(_ template: TaskTemplate) -> Bool {
    template.secrets?.contains { $0.version == nil && content(of: $0.id) == nil } == true
  }

  // MARK: Their users

  /// The stack with the version of each mount, and with the databases' values.
  func resolved(_ stack: Stack, certificates: CertificateMap) throws(SecretRefusal) -> Stack {
    var stack = stack.resolvingSecretVersions { self[$0]?.current }
    // The set is looked up only, never iterated.
    let provided = Set(certificates.values.flatMap(\.files))
    for (place, service) in stack.services.enumerated() {
      for mount in service.template.secrets ?? [] where provided.contains(mount.id) {
        stack.services[place].template.setVersion(nil, of: mount.id)
      }
    }
    for service in stack.services {
      let mounts = service.template.secrets ?? []
      // The map is looked up only, never iterated.
      let targets = Dictionary(mounts.map { ($0.target, 1) }, uniquingKeysWith: +)
      for mount in mounts {
        guard provided.contains(mount.id) || self[mount.id]?.content(of: mount.version) != nil else {
          throw .missing(mount.id)
        }
        guard mount.target.hasPrefix("/"), targets[mount.target] == 1,
          (0...0o777).contains(mount.mode),
          [mount.user, mount.group].allSatisfy((0...SecretMount.maximumID).contains)
        else {
          throw SecretRefusal("service \(service.name): \(mount.id) has an invalid target, owner or mode")
        }
      }
      try checkTemplates(of: service)
    }
    try checkRoom(forUploadsMountedBy: stack)
    for place in stack.databases.indices { stack.databases[place] = try resolved(stack.databases[place]) }
    for volume in stack.volumes ?? [] { try checkSecrets(of: volume) }
    for id in (stack.volumes ?? []).flatMap(\.usedSecrets) + (stack.certificates ?? []).flatMap(\.usedSecrets)
    where self[id]?.current?.hasSuffix(SecretDefinition.templateSuffix) == true {
      throw .template(id)
    }
    return stack
  }

  func resolved(_ database: DatabaseSpecification) throws(SecretRefusal) -> DatabaseSpecification {
    var result = database
    for setting in database.secretSettings {
      guard let secret = self[setting.id], let content = secret.content(of: secret.current) else {
        throw .missing(setting.id)
      }
      guard let text = content.text, !text.isEmpty else {
        throw SecretRefusal("database \(database.name): \(setting.id) must be UTF-8 text, and not blank")
      }
      guard secret.current?.hasSuffix(SecretDefinition.templateSuffix) != true else {
        throw SecretRefusal(
          "database \(database.name): \(setting.id) is a template, which only a task can use")
      }
      result[keyPath: setting.value] = text
    }
    if let reason = result.backupDiagnostic { throw SecretRefusal("database \(database.name): \(reason)") }
    return result
  }

  /// The specification for drivers: with the values of its secrets, and the history to write into.
  public func effectiveSpecification(of volume: VolumeState) -> VolumeSpecification {
    var result = withSecretValues(volume.specification)
    result.backup?.stanza = volume.backups.generation?.stanza
    return result
  }

  /// A worker has the values, and not the secrets.
  func withSecretValues(_ volume: VolumeSpecification) -> VolumeSpecification {
    var result = volume
    for setting in volume.backup?.secretSettings ?? [] {
      guard let text = content(of: setting.id)?.text else { continue }
      result.backup?[keyPath: setting.value] = text
    }
    return result
  }

  func checkSecrets(of volume: VolumeSpecification) throws(SecretRefusal) {
    for id in volume.usedSecrets {
      guard let content = content(of: id) else { throw .missing(id) }
      guard content.text?.isEmpty == false else {
        throw SecretRefusal("volume \(volume.name.prefix(63)): \(id) must be UTF-8 text, and not blank")
      }
    }
    if let reason = withSecretValues(volume).diagnostic {
      throw SecretRefusal("volume \(volume.name.prefix(63)): \(reason)")
    }
  }

  // MARK: Versions

  mutating func makeCurrent(_ secret: SecretDefinition, stack: String?, time: Int64) throws(SecretRefusal) {
    var room = SecretRoom(in: self)
    try makeCurrent(secret, stack: stack, time: time, room: &room)
  }

  mutating func makeCurrent(_ secret: SecretDefinition, stack: String?, time: Int64, room: inout SecretRoom)
    throws(SecretRefusal)
  {
    var version = try checkedVersion(of: secret)
    if !counts(secret) { try room.take(for: version, of: secret.id) }
    version.unstage()
    version.isPending = false
    store(version, of: secret.id)
    update(secret.id) {
      if $0.current != secret.version { $0.updatedMilliseconds = time }
      $0.current = secret.version
      $0.stack = stack
    }
  }

  /// The stored version that the definition names, or else a new one with its content.
  func checkedVersion(of secret: SecretDefinition) throws(SecretRefusal) -> StoredSecret.Version {
    if let error = secret.id.error { throw SecretRefusal(error) }
    guard (1...128).contains(secret.version.utf8.count) else {
      throw SecretRefusal("\(secret.id): a version has 1 to 128 bytes")
    }
    if let stored = version(secret.version, of: secret.id) {
      guard secret.content == nil || secret.content == stored.content else {
        throw SecretRefusal("\(secret.id): this version exists with other content")
      }
      return stored
    }
    guard let content = secret.content else {
      throw SecretRefusal("\(secret.id): the cluster lacks this version's content; deploy again")
    }
    if let error = content.error { throw SecretRefusal("\(secret.id): \(error)") }
    return StoredSecret.Version(version: secret.version, content: content)
  }

  func version(_ version: String?, of id: SecretID) -> StoredSecret.Version? {
    self[id]?.versions.first { $0.version == version }
  }

  /// Adds the version, or replaces the one of the same name.
  mutating func store(_ version: StoredSecret.Version, of id: SecretID) {
    var secret = self[id] ?? StoredSecret(id)
    if let place = secret.versions.firstIndex(where: { $0.version == version.version }) {
      secret.versions[place] = version
    } else {
      secret.versions.append(version)
    }
    self[id] = secret
  }

  /// Whether the version is stored, and counts toward `maximumSecretBytes`.
  func counts(_ secret: SecretDefinition) -> Bool {
    guard let stored = version(secret.version, of: secret.id) else { return false }
    return !stored.isPending
  }

  /// Drops the versions that are neither current, nor staged, nor mounted by a revision that is kept. A claimed version is
  /// pending while it is only staged.
  mutating func forgetUnusedVersions(of services: ServiceMap, time: Int64) {
    let candidates = values.filter { secret in secret.versions.contains { $0.version != secret.current } }
    guard !candidates.isEmpty else { return }
    let mounted = services.mountedSecretVersions
    for secret in candidates {
      var rest = secret
      rest.versions = secret.versions.compactMap { stored in
        let isUsed =
          stored.version == secret.current || mounted[secret.id, default: []].contains(stored.version)
        let isStaged = stored.stagedMilliseconds.map { time &- $0 < Self.stagingMilliseconds } ?? false
        var version = stored
        version.isPending = !isUsed && stored.claims > 0
        return isUsed || isStaged ? version : nil
      }
      guard !rest.versions.map(\.isPending).elementsEqual(secret.versions.map(\.isPending)) else { continue }
      self[secret.id] = rest.versions.isEmpty ? nil : rest
    }
  }
}

extension ServiceMap {
  /// The versions that the kept revisions mount. Looked up only, never iterated.
  fileprivate var mountedSecretVersions: [SecretID: Set<String>] {
    var versions: [SecretID: Set<String>] = [:]
    for revision in values.lazy.flatMap(\.revisions) {
      for mount in revision.template.secrets ?? [] {
        if let version = mount.version { versions[mount.id, default: []].insert(version) }
      }
    }
    return versions
  }
}

struct SecretRefusal: Error {
  let reason: String

  init(_ reason: String) { self.reason = reason }

  static func template(_ id: SecretID) -> SecretRefusal {
    SecretRefusal("\(id) cannot be a template, because a backup or a certificate uses it")
  }

  static func missing(_ id: SecretID) -> SecretRefusal {
    SecretRefusal("\(id) does not exist; create it with `tercet \(id.kind.rawValue) create \(id.name) FILE`")
  }
}
