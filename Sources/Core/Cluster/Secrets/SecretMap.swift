// The stored versions of secrets and configs.

extension SecretMap {
  /// All versions of all secrets together. Each snapshot holds them.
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

  /// With the version of each mount, and with the databases' values.
  func resolved(_ stack: Stack, certificates: CertificateMap) throws(SecretRefusal) -> Stack {
    var stack = stack.resolvingSecretVersions { self[$0]?.current }
    let provided = certificates.values.flatMap(\.files)
    for id in provided {
      for place in stack.services.indices { stack.services[place].template.setVersion(nil, of: id) }
    }
    for service in stack.services {
      let mounts = service.template.secrets ?? []
      for mount in mounts {
        guard provided.contains(mount.id) || self[mount.id]?.content(of: mount.version) != nil else {
          throw .missing(mount.id)
        }
        guard mount.target.hasPrefix("/"), mounts.count(where: { $0.target == mount.target }) == 1,
          (0...0o777).contains(mount.mode),
          [mount.user, mount.group].allSatisfy((0...SecretMount.maximumID).contains)
        else {
          throw SecretRefusal("service \(service.name): \(mount.id) has an invalid target, owner or mode")
        }
      }
      try checkTemplates(of: service)
    }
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
    try store(secret, stagedAt: nil)
    update(secret.id) {
      if $0.current != secret.version { $0.updatedMilliseconds = time }
      $0.current = secret.version
      $0.stack = stack
    }
  }

  mutating func store(_ secret: SecretDefinition, stagedAt time: Int64?) throws(SecretRefusal) {
    if let error = secret.id.error { throw SecretRefusal(error) }
    guard (1...128).contains(secret.version.utf8.count) else {
      throw SecretRefusal("\(secret.id): a version has 1 to 128 bytes")
    }
    var stored = self[secret.id] ?? StoredSecret(secret.id)
    if let place = stored.versions.firstIndex(where: { $0.version == secret.version }) {
      guard secret.content == nil || secret.content == stored.versions[place].content else {
        throw SecretRefusal("\(secret.id): this version exists with other content")
      }
      stored.versions[place].stagedMilliseconds = time
    } else {
      guard let content = secret.content else {
        throw SecretRefusal("\(secret.id): the cluster lacks this version's content; deploy again")
      }
      if let error = content.error { throw SecretRefusal("\(secret.id): \(error)") }
      let total = values.lazy.flatMap(\.versions).reduce(0) { $0 + $1.content.bytes.count }
      guard total + content.bytes.count <= Self.maximumSecretBytes else {
        throw SecretRefusal(
          "\(secret.id): secrets and configs are limited to \(Self.maximumSecretBytes >> 20) MiB in all; remove some"
        )
      }
      stored.versions.append(.init(version: secret.version, content: content, stagedMilliseconds: time))
    }
    self[secret.id] = stored
  }

  /// Drops the versions that are neither current, nor staged, nor mounted by a revision that is kept.
  mutating func forgetUnusedVersions(of services: ServiceMap, time: Int64) {
    for secret in values where secret.versions.contains(where: { $0.version != secret.current }) {
      func isKept(_ version: StoredSecret.Version) -> Bool {
        let isStaged = version.stagedMilliseconds.map { time &- $0 < Self.stagingMilliseconds } ?? false
        return version.version == secret.current || isStaged
          || services.isMounted(version.version, of: secret.id)
      }
      guard !secret.versions.allSatisfy(isKept) else { continue }
      var rest = secret
      rest.versions = secret.versions.filter(isKept)
      self[secret.id] = rest.versions.isEmpty ? nil : rest
    }
  }
}

extension ServiceMap {
  fileprivate func isMounted(_ version: String, of id: SecretID) -> Bool {
    values.contains { service in
      service.revisions.contains { revision in
        revision.template.secrets?.contains { $0.id == id && $0.version == version } == true
      }
    }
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
