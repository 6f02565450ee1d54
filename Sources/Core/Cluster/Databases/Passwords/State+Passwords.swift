// The rules of `FormerLogin`. They change databases, secrets and services in one entry.

// MARK: Reading

extension State {
  /// The logins whose password the last entry has replaced or removed.
  public func endedLogins(since earlier: DatabaseMap, _ earlierSecrets: SecretMap) -> [FormerLogin] {
    earlier.flatMap { name, database in
      database.specification.logins.compactMap { role -> FormerLogin? in
        var login = FormerLogin(database: name, role: role, index: appliedIndex)
        guard !role.password.isEmpty, hasEnded(login) else { return nil }
        if let stored = role.passwordSecret.flatMap({ earlierSecrets[SecretID(.secret, $0)] }),
          let version = stored.current
        {
          login.secret = SecretDefinition(stored.id, version: version, content: stored.content(of: version))
          login.secretStack = stored.stack
        }
        let clients = services.filter {
          featureLevel < .groupsUpdates || canReach(database, as: role, from: $0.0)
        }
        login.holders = clients.flatMap { holders(of: login, in: $0.1, named: $0.0) }
        login.returningRevisions = returns(with: login, among: clients)
        return login
      }
    }
  }

  /// Whether a service is a client of the database by the stack files: it is in the same stack, on one of the database's
  /// networks, or mounts the role's secret or a secret of that stack. In any other service the same word is a coincidence.
  func canReach(_ database: Database, as role: DatabaseRole, from name: ServiceName) -> Bool {
    guard name.stack != database.stack else { return true }
    let networks = database.specification.service?.networks ?? []
    let own = role.passwordSecret.map { SecretID(.secret, $0) }
    return (services[name]?.revisions ?? []).map(\.template).contains { template in
      template.networks(inStack: name.stack).contains(where: networks.contains)
        || (template.secrets ?? []).contains { $0.id == own || secrets[$0.id]?.stack == database.stack }
    }
  }

  /// Whether a service has the former password as often as before, so nothing has given it another.
  public func keeps(_ login: FormerLogin, _ name: ServiceName) -> Bool {
    login.holders.contains { $0.service == name && $0.number == services[name]?.revision }
  }

  /// Why an earlier revision could not log in to its database; nil if nothing shows that.
  func passwordObstacle(toReturning name: ServiceName, to number: UInt64) -> String? {
    for login in formerLogins where needs(login, .init(service: name, number: number)) {
      let reason =
        "its earlier version has a password of \(login.role.name) that database \(login.database) no longer accepts"
      guard let group = group(restoring: login, for: name) else {
        return reason + "; deploy that version with the present password"
      }
      if !isMigrated(name), let other = group.firstRevisions.keys.first(where: isMigrated) {
        return reason
          + ", and the migration of \(other) has run; deploy a fix, or run `tercet rollback \(other)`"
      }
    }
    return nil
  }

  private func group(restoring login: FormerLogin, for name: ServiceName) -> DeployGroup? {
    guard featureLevel >= .groupsUpdates else { return releasedTrial(restoring: login, for: name) }
    return groups.first { $0.restores(login) && $0.has(name) }
  }

  private func presentPassword(of login: FormerLogin) -> String? {
    databases[login.database]?.specification.password(of: login.role.name)
  }

  func hasEnded(_ login: FormerLogin) -> Bool {
    presentPassword(of: login).map { $0 != login.role.password } ?? false
  }

  private func count(_ login: FormerLogin, in template: TaskTemplate?) -> Int {
    PasswordSearch(for: login.role.password, besides: presentPassword(of: login) ?? "").count(
      in: template, secrets)
  }

  private func holders(of login: FormerLogin, in service: ServiceState, named name: ServiceName)
    -> [ServiceRevision]
  {
    let counts = service.revisions.map { (number: $0.number, count: count(login, in: $0.template)) }
    let present = counts.first { $0.number == service.revision }?.count ?? 0
    let isShared = databases.contains { key, database in
      (key == login.database || database.stack == name.stack)
        && database.specification.logins.contains { $0.password == login.role.password }
    }
    // An occurrence that has outlasted the service's change, or that opens another login, is not this password.
    let unrelated = isShared || counts.contains { $0.count > present } ? present : 0
    return counts.filter { $0.count > unrelated }.map { .init(service: name, number: $0.number) }
  }

  /// Whether a revision has the password in a place where the service's current one does not.
  private func needs(_ login: FormerLogin, _ revision: ServiceRevision) -> Bool {
    guard login.holders.contains(revision), hasEnded(login), let service = services[revision.service] else {
      return false
    }
    return count(login, in: service.template(of: revision.number))
      > count(login, in: service.specification.template)
  }

  /// The former revisions of the services that are moving away from the password, and of those that get the new one with them.
  private func returns(with login: FormerLogin, among clients: [(ServiceName, ServiceState)])
    -> [ServiceRevision]
  {
    let moving = clients.compactMap { name, service -> ServiceRevision? in
      let isUpdating = name.stack == databases[login.database]?.stack && service.rollout?.phase == .updating
      guard service.revision == appliedIndex || isUpdating, service.updatedService == nil,
        service.gate != .beforeFirstVersion
      else { return nil }
      return service.previousRevision.map { .init(service: name, number: $0) }
    }
    guard moving.contains(where: { needs(login, $0) }) else { return [] }
    let successor = PasswordSearch(for: presentPassword(of: login) ?? "")
    return moving.filter {
      let service = services[$0.service]
      return needs(login, $0)
        || successor.count(in: service?.specification.template, secrets)
          > successor.count(in: service?.template(of: $0.number), secrets)
    }
  }

  private func isMigrated(_ name: ServiceName) -> Bool { services[name]?.fallback?.predatesMigration == true }

  /// Whether the former passwords and all members may return without an operator's word.
  func mayReturn(_ group: DeployGroup) -> Bool {
    group.firstRevisions.allSatisfy {
      !isMigrated($0.0) && obstacle(toReturning: $0.0, to: $0.1) == nil
    }
  }

  /// The member whose rollback or pause takes the group's passwords back; nil if there is none.
  func causeOfReturn(of group: DeployGroup) -> ServiceName? {
    let open = openMembers(of: group)
    // A job has no rollout, and is open only after a rollback.
    return open.first { services[$0]?.isReturning ?? false || isJob($0) }
      ?? open.first { services[$0]?.rollout?.isPaused ?? false && mayReturn(group) }
  }
}

// MARK: Applying intents

extension State {
  mutating func recordFormerLogins(since earlier: DatabaseMap, _ earlierSecrets: SecretMap) {
    guard featureLevel >= .rotatesPasswords else { return }
    for var login in endedLogins(since: earlier, earlierSecrets) {
      if featureLevel >= .groupsUpdates {
        addToGroup(login, members: login.returningRevisions)
        login.returningRevisions = []
      }
      formerLogins.append(login)
    }
  }

  /// Forgets the passwords that no revision has any more, or that are in force again.
  mutating func forgetUnusedLogins() {
    let kept = formerLogins.compactMap { login -> FormerLogin? in
      var login = login
      login.holders = login.holders.filter { services[$0.service]?.keeps($0.number) ?? false }
      return !login.holders.isEmpty && hasEnded(login) ? login : nil
    }
    if kept != formerLogins { formerLogins = kept }
  }

  /// Restores the group's logins, and returns all members to their first revisions.
  mutating func takeBack(_ group: DeployGroup, after failed: ServiceName, time: Int64) {
    let logins = group.logins
    formerLogins.removeAll(where: group.restores)
    for login in logins.reversed() { restore(login, time: time) }
    let note = "database \(logins[0].database) has its former password again"
    let cause: Rollout.Cause =
      switch services[failed]?.rollout?.phase {
      case .paused(let reason)?, .rollingBack(.failure(let reason))?: .failure("\(reason); \(note)")
      default: .requested
      }
    for (name, number) in group.firstRevisions
    where obstacle(toReturning: name, to: number) == nil {
      // A stack's rollback has asked for all of them.
      let isRequested =
        featureLevel >= .groupsUpdates && services[name]?.rollout?.phase == .rollingBack(.requested)
      let rejected = services[name]?.revision ?? number
      workloads.takeBack(
        name, to: number, undoing: logins.last?.index ?? 0,
        isRequested ? .requested : name == failed ? cause : .failure("\(failed) was rolled back, and \(note)")
      )
      if rejected > number, services[name]?.isRejectingUpdate ?? false, !isJob(name) {
        takeBackJobs(sharingChangeWith: name, rejected: rejected)
      }
    }
    tls.retireUnusedCertificates()
  }

  /// The secret returns too, because the database reads it again whenever another of its secrets changes.
  private mutating func restore(_ login: FormerLogin, time: Int64) {
    var role = login.role
    if let secret = login.secret {
      do {
        try secrets.makeCurrent(secret, stack: stacks.first { $0 == login.secretStack }, time: time)
      } catch {
        // There is no room for the secret. The password works without it.
        role.passwordSecret = nil
      }
    }
    databases.update(login.database) { $0.specification.restore(role) }
  }
}

extension Workloads {
  mutating func takeBack(
    _ name: ServiceName, to number: UInt64, undoing index: UInt64, _ cause: Rollout.Cause
  ) {
    guard var service = services[name], let template = service.template(of: number) else { return }
    let from = service.isReturning ? service.rollout?.from : nil
    // A waiting command recognises its rollback by `from`, and the update may be older than the password.
    service.rollout = Rollout(
      from: max(from ?? service.revision, index), to: number, phase: .rollingBack(cause))
    service.previousRevision = number
    service.rollbackRevision = nil
    service.gate = .open
    service.wait = nil
    service.fallback = Fallback(revision: number)
    if service.revision != number { service.restore(number, template) }
    services[name] = service
    // A job does not run again for this.
    jobs.update(name) { $0.withdrawDeploy(returningTo: number) }
  }
}
