import Raft

extension State {
  /// All versions of all secrets together. Each snapshot holds them.
  public static let maximumSecretBytes = 32 << 20
  /// A staged version that no deploy has used is dropped after an hour.
  private static let stagingMilliseconds: Int64 = 3_600_000

  // MARK: Reading

  /// The files of a task. This is all that a node needs of the secrets to run it.
  public func secretFiles(of template: TaskTemplate) -> [SecretFileContent] {
    (template.secrets ?? []).compactMap { mount in
      let secret = secrets[mount.id]
      return secret?.content(of: mount.version ?? secret?.current).map {
        SecretFileContent(mount: mount, content: $0)
      }
    }
  }

  public func services(using id: SecretID) -> [ServiceName] {
    services.filter { $0.1.specification.template.secrets?.contains { $0.id == id } == true }.map(\.0)
  }

  public func databases(using id: SecretID) -> [String] {
    databases.filter { $0.1.specification.secretSettings.contains { $0.id == id } }.map(\.0)
  }

  // MARK: Deploys

  /// Stores the stack's secrets and deploys it with them, all or nothing.
  mutating func deployWithSecrets(_ stack: Stack, at index: Index, time: Int64) -> Outcome {
    guard stack.hasSecrets || !secrets.isEmpty else { return deploy(stack, at: index) }
    let before = secrets
    let changed = (stack.secrets ?? []).filter { before[$0.id]?.current != $0.version }
    var outcome: Outcome
    do throws(SecretRefusal) {
      for secret in stack.secrets ?? [] { try define(secret, by: stack.name, time: time) }
      for secret in changed {
        _ = try resolvedDatabases(using: secret.id, besides: stack.name)
        try checkTemplates(using: secret, besides: stack.name)
      }
      outcome = deploy(try resolved(stack), at: index)
      // Other stacks may declare them `external`.
      for secret in changed where !outcome.isRefused {
        try updateUsers(of: secret, besides: stack.name, at: index)
      }
    } catch {
      outcome = .refused(reason: error.reason)
    }
    guard !outcome.isRefused else {
      secrets = before
      return outcome
    }
    releaseSecrets(of: stack.name, keeping: (stack.secrets ?? []).map(\.id) + stack.certificateFiles)
    return secrets == before ? outcome : .accepted
  }

  private mutating func define(_ secret: SecretDefinition, by stack: String, time: Int64)
    throws(SecretRefusal)
  {
    try checkNoCertificateProvides(secret.id)
    if let known = secrets[secret.id], known.current != nil, known.stack != stack {
      // Docker lets several stacks declare the same secret, as long as they agree on its content.
      if known.current == secret.version { return }
      let owner = known.stack.map { "stack \($0)" } ?? "`tercet \(secret.id.kind.rawValue) create`"
      throw SecretRefusal(
        "\(secret.id) exists with other content, from \(owner); declare it `external`, or give it another name"
      )
    }
    try makeCurrent(secret, stack: stack, time: time)
  }

  private func checkNoCertificateProvides(_ id: SecretID) throws(SecretRefusal) {
    guard let certificate = certificate(providing: id) else { return }
    throw SecretRefusal("\(id) belongs to certificate \(certificate.name); see `tercet certificate --help`")
  }

  /// With the version of each mount, and with the databases' values.
  func resolved(_ stack: Stack) throws(SecretRefusal) -> Stack {
    var stack = stack.resolvingSecretVersions { secrets[$0]?.current }
    let provided = certificates.values.flatMap(\.files)
    for id in provided {
      for place in stack.services.indices { stack.services[place].template.setVersion(nil, of: id) }
    }
    for service in stack.services {
      let mounts = service.template.secrets ?? []
      for mount in mounts {
        guard provided.contains(mount.id) || secrets[mount.id]?.content(of: mount.version) != nil else {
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
    where secrets[id]?.current?.hasSuffix(SecretDefinition.templateSuffix) == true {
      throw .template(id)
    }
    return stack
  }

  private func resolved(_ database: DatabaseSpecification) throws(SecretRefusal) -> DatabaseSpecification {
    var result = database
    for setting in database.secretSettings {
      guard let secret = secrets[setting.id], let content = secret.content(of: secret.current) else {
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

  /// A secret that leaves its stack's file is removed, unless something still uses it: then it stays, like one that
  /// an operator created.
  mutating func releaseSecrets(of stack: String, keeping kept: [SecretID] = []) {
    for secret in secrets.values where secret.stack == stack && !kept.contains(secret.id) {
      let isUsed = !users(of: secret.id).isEmpty
      secrets.update(secret.id) { ($0.stack, $0.current) = (nil, isUsed ? $0.current : nil) }
    }
  }

  private func users(of id: SecretID) -> [String] {
    let ordering = declaredCertificates.filter { $0.specification.usedSecrets.contains(id) }
    let names: [String] =
      services(using: id).map(\.description) + services(routingWith: id).map { "the routes of \($0)" }
    return names + databases(using: id).map { "database \($0)" }
      + ordering.map { "certificate \($0.name)" } + volumes(using: id).map { "volume \($0)" }
  }

  // MARK: Operators' changes

  mutating func change(_ change: SecretChange, at index: Index, time: Int64) -> Outcome {
    let before = (secrets: secrets, services: services)
    do throws(SecretRefusal) {
      switch change {
      case .create(let secret, let replaces): try create(secret, replaces: replaces, at: index, time: time)
      case .stage(let secret): try store(secret, stagedAt: time)
      case .remove(let id): try removeSecret(id)
      case .withhold(let secret):
        if secrets[secret.id]?.current == nil { try store(secret, stagedAt: time) }
        secrets.update(secret.id) { $0.isWithheld = true }
      }
    } catch {
      secrets = before.secrets
      return .refused(reason: error.reason)
    }
    return (secrets, services) == before ? .unchanged : .accepted
  }

  private mutating func create(_ secret: SecretDefinition, replaces: Bool, at index: Index, time: Int64)
    throws(SecretRefusal)
  {
    try checkNoCertificateProvides(secret.id)
    if let known = secrets[secret.id], known.current != nil {
      // Replacing by the same content retries a rollout that was rolled back.
      if known.current == secret.version, !replaces || known.stack != nil { return }
      if let stack = known.stack {
        throw SecretRefusal("\(secret.id) is defined by stack \(stack); change it there and deploy")
      }
      guard replaces else {
        throw SecretRefusal("\(secret.id) exists with other content; add --replace to change it")
      }
    }
    try makeCurrent(secret, stack: nil, time: time)
    try checkTemplates(using: secret, besides: nil)
    try updateUsers(of: secret, besides: nil, at: index)
  }

  /// Gives the current version to the services and databases that use it. A refusal comes before the first change.
  private mutating func updateUsers(of secret: SecretDefinition, besides stack: String?, at index: Index)
    throws(SecretRefusal)
  {
    for specification in try resolvedDatabases(using: secret.id, besides: stack) {
      databases.update(specification.name) { $0.specification = specification }
    }
    let mergesRevisions = featureLevel >= .mergesRevisions
    for name in services(using: secret.id) where name.stack != stack {
      services.update(name) { $0.mount(secret, at: index, mergesRevisions: mergesRevisions) }
    }
  }

  /// It also refuses content that a volume's backup cannot use.
  private func resolvedDatabases(using id: SecretID, besides stack: String?) throws(SecretRefusal)
    -> [DatabaseSpecification]
  {
    for volume in volumes(using: id).compactMap({ volumes[$0] }) where volume.stack != stack {
      try checkSecrets(of: volume.specification)
    }
    var result: [DatabaseSpecification] = []
    for database in databases(using: id).compactMap({ databases[$0] }) where database.stack != stack {
      result.append(try resolved(database.specification))
    }
    return result
  }

  private mutating func removeSecret(_ id: SecretID) throws(SecretRefusal) {
    try checkNoCertificateProvides(id)
    guard let secret = secrets[id], secret.current != nil else { throw SecretRefusal("there is no \(id)") }
    let users = users(of: id)
    guard users.isEmpty else { throw SecretRefusal("\(id) is used by \(users.joined(separator: ", "))") }
    secrets.update(id) { ($0.current, $0.stack, $0.isWithheld) = (nil, nil, false) }
  }

  // MARK: Versions

  private mutating func makeCurrent(_ secret: SecretDefinition, stack: String?, time: Int64)
    throws(SecretRefusal)
  {
    try store(secret, stagedAt: nil)
    secrets.update(secret.id) {
      if $0.current != secret.version { $0.updatedMilliseconds = time }
      ($0.current, $0.stack) = (secret.version, stack)
    }
  }

  private mutating func store(_ secret: SecretDefinition, stagedAt time: Int64?) throws(SecretRefusal) {
    if let error = secret.id.error { throw SecretRefusal(error) }
    guard (1...128).contains(secret.version.utf8.count) else {
      throw SecretRefusal("\(secret.id): a version has 1 to 128 bytes")
    }
    var stored = secrets[secret.id] ?? StoredSecret(secret.id)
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
      let total = secrets.values.lazy.flatMap(\.versions).reduce(0) { $0 + $1.content.bytes.count }
      guard total + content.bytes.count <= Self.maximumSecretBytes else {
        throw SecretRefusal(
          "\(secret.id): secrets and configs are limited to \(Self.maximumSecretBytes >> 20) MiB in all; remove some"
        )
      }
      stored.versions.append(.init(version: secret.version, content: content, stagedMilliseconds: time))
    }
    secrets[secret.id] = stored
  }

  /// Drops the versions that are neither current, nor staged, nor mounted by a revision that is kept.
  mutating func forgetUnusedSecrets(time: Int64) {
    for secret in secrets.values where secret.versions.contains(where: { $0.version != secret.current }) {
      func isKept(_ version: StoredSecret.Version) -> Bool {
        let isStaged = version.stagedMilliseconds.map { time &- $0 < Self.stagingMilliseconds } ?? false
        return version.version == secret.current || isStaged || isMounted(version.version, of: secret.id)
      }
      guard !secret.versions.allSatisfy(isKept) else { continue }
      var rest = secret
      rest.versions = secret.versions.filter(isKept)
      secrets[secret.id] = rest.versions.isEmpty ? nil : rest
    }
  }

  private func isMounted(_ version: String, of id: SecretID) -> Bool {
    services.values.contains { service in
      service.revisions.contains { revision in
        revision.template.secrets?.contains { $0.id == id && $0.version == version } == true
      }
    }
  }
}

extension ServiceState {
  /// Rolls a secret's new version out.
  fileprivate mutating func mount(_ secret: SecretDefinition, at index: Index, mergesRevisions: Bool) {
    var template = specification.template
    template.secrets = template.secrets?.map { mount in
      var mount = mount
      if mount.id == secret.id { mount.version = secret.version }
      return mount
    }
    guard template != specification.template else { return }
    specification.template = template
    guard mergesRevisions, revision == index else { return begin(template, at: index) }
    // The same entry has changed another of its secrets.
    revisions[revisions.count - 1].template = template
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
