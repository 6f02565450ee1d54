import Raft

extension State {
  // MARK: Deploys

  /// Stores the stack's secrets and deploys it with them, all or nothing.
  mutating func deployWithSecrets(_ stack: Stack, time: Int64) -> Outcome {
    let before = secrets
    let earlierDatabases = databases
    defer { recordFormerLogins(since: earlierDatabases, before) }
    guard stack.hasSecrets || !secrets.isEmpty else { return deploy(stack) }
    // Other stacks may declare the stack's secrets `external`.
    let others = SecretUsers(in: self, besides: stack.name)
    let changedForOthers = (stack.secrets ?? []).filter {
      before[$0.id]?.current != $0.version && others.isUsed($0.id)
    }
    var room = SecretRoom(in: secrets)
    var outcome: Outcome
    do throws(SecretRefusal) {
      for secret in stack.secrets ?? [] { try define(secret, by: stack.name, time: time, room: &room) }
      for secret in changedForOthers {
        _ = try resolvedDatabases(using: secret.id, besides: stack.name)
        try checkServices(using: secret, besides: stack.name)
      }
      outcome = deploy(try secrets.resolved(stack, certificates: certificates))
      for secret in changedForOthers where !outcome.isRefused {
        try updateUsers(of: secret, besides: stack.name)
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

  private mutating func define(
    _ secret: SecretDefinition, by stack: String, time: Int64, room: inout SecretRoom
  )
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
    try secrets.makeCurrent(secret, stack: stack, time: time, room: &room)
  }

  private func checkNoCertificateProvides(_ id: SecretID) throws(SecretRefusal) {
    guard let certificate = certificates.providing(id) else { return }
    throw SecretRefusal("\(id) belongs to certificate \(certificate.name); see `tercet certificate --help`")
  }

  /// A secret that leaves its stack's file is removed, unless something still uses it: then it stays, like one that
  /// an operator created.
  mutating func releaseSecrets(of stack: String, keeping kept: [SecretID] = []) {
    let kept = Set(kept)
    let users = SecretUsers(in: self)
    for secret in secrets.values where secret.stack == stack && !kept.contains(secret.id) {
      let isUsed = !users[secret.id].descriptions.isEmpty
      secrets.update(secret.id) {
        $0.stack = nil
        $0.current = isUsed ? $0.current : nil
      }
    }
  }

  // MARK: Operators' changes

  mutating func change(_ change: SecretChange, time: Int64) -> Outcome {
    let before = (secrets: secrets, services: services)
    do throws(SecretRefusal) {
      switch change {
      case .create(let secret, let replaces): try create(secret, replaces: replaces, time: time)
      case .stage(let secret): try secrets.stage(secret, time: time, level: featureLevel)
      case .withdraw(let secret): secrets.withdraw(secret)
      case .remove(let id): try removeSecret(id)
      case .withhold(let secret):
        if secrets[secret.id]?.current == nil { try secrets.stage(secret, time: time, level: featureLevel) }
        secrets.update(secret.id) { $0.isWithheld = true }
      }
    } catch {
      secrets = before.secrets
      return .refused(reason: error.reason)
    }
    return (secrets, services) == before ? .unchanged : .accepted
  }

  private mutating func create(_ secret: SecretDefinition, replaces: Bool, time: Int64)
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
    let earlier = (databases: databases, secrets: secrets)
    try secrets.makeCurrent(secret, stack: nil, time: time)
    try checkServices(using: secret, besides: nil)
    try updateUsers(of: secret, besides: nil)
    recordFormerLogins(since: earlier.databases, earlier.secrets)
  }

  /// Gives the current version to the services and databases that use it. A refusal comes before the first change.
  private mutating func updateUsers(of secret: SecretDefinition, besides stack: String?)
    throws(SecretRefusal)
  {
    for specification in try resolvedDatabases(using: secret.id, besides: stack) {
      databases.update(specification.name) { $0.specification = specification }
    }
    let level = featureLevel
    for name in services.using(secret.id, besides: stack) {
      services.update(name) { $0.mount(secret, at: appliedIndex, level: level) }
    }
  }

  /// Checks the templates and routes of the services that are about to get a secret's new version.
  private func checkServices(using secret: SecretDefinition, besides stack: String?) throws(SecretRefusal) {
    let isForTercet =
      volumes.using(secret.id).contains { volumes[$0]?.stack != stack }
      || certificates.values.contains {
        $0.stack != stack && $0.specification.usedSecrets.contains(secret.id)
      }
    if secret.isTemplate, isForTercet { throw .template(secret.id) }
    let isRouteOption = services.contains {
      $0.0.stack != stack && $0.1.specification.routeOptions?.usedSecrets.contains(secret.id) == true
    }
    if isRouteOption, let error = secrets.routeOptionError(of: secret.id) { throw SecretRefusal(error) }
    for name in services.using(secret.id, besides: stack) {
      guard var service = services[name]?.specification else { continue }
      service.template.setVersion(secret.version, of: secret.id)
      try secrets.checkTemplates(of: service)
    }
  }

  /// Resolving also refuses content that a volume's backup cannot use.
  private func resolvedDatabases(using id: SecretID, besides stack: String?) throws(SecretRefusal)
    -> [DatabaseSpecification]
  {
    for volume in volumes.using(id).compactMap({ volumes[$0] }) where volume.stack != stack {
      try secrets.checkSecrets(of: volume.specification)
    }
    var result: [DatabaseSpecification] = []
    for database in databases.using(id).compactMap({ databases[$0] }) where database.stack != stack {
      result.append(try secrets.resolved(database.specification))
    }
    return result
  }

  private mutating func removeSecret(_ id: SecretID) throws(SecretRefusal) {
    try checkNoCertificateProvides(id)
    guard let secret = secrets[id], secret.current != nil else { throw SecretRefusal("there is no \(id)") }
    let users = SecretUsers(in: self)[id].descriptions
    guard users.isEmpty else { throw SecretRefusal("\(id) is used by \(users.joined(separator: ", "))") }
    secrets.update(id) {
      $0.current = nil
      $0.stack = nil
      $0.isWithheld = false
    }
  }
}

extension ServiceState {
  /// Rolls a secret's new version out.
  fileprivate mutating func mount(_ secret: SecretDefinition, at index: Index, level: FeatureLevel) {
    var template = specification.template
    template.setVersion(secret.version, of: secret.id)
    guard template != specification.template else { return }
    specification.template = template
    guard level >= .mergesRevisions, revision == index else {
      return begin(template, at: index, level: level)
    }
    // The same entry has changed another of its secrets.
    revisions[revisions.count - 1].template = template
  }
}
