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
        login.holders = services.flatMap { holders(of: login, in: $0.1, named: $0.0) }
        login.returns = returns(with: login)
        return login
      }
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
      guard login.returns.contains(where: { $0.service == name }) else {
        return reason + "; deploy that version with the present password"
      }
      if !isMigrated(name), let other = trial(of: login).keys.first(where: isMigrated) {
        return reason
          + ", and the migration of \(other) has run; deploy a fix, or run `tercet rollback \(other)`"
      }
    }
    return nil
  }

  private func presentPassword(of login: FormerLogin) -> String? {
    databases[login.database]?.specification.password(of: login.role.name)
  }

  private func hasEnded(_ login: FormerLogin) -> Bool {
    presentPassword(of: login).map { $0 != login.role.password } ?? false
  }

  private func count(_ login: FormerLogin, in template: TaskTemplate?) -> Int {
    PasswordSearch(for: login.role.password, besides: presentPassword(of: login) ?? "").count(
      in: template, secrets)
  }

  private func holders(of login: FormerLogin, in service: ServiceState, named name: ServiceName)
    -> [FormerLogin.Revision]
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
  private func needs(_ login: FormerLogin, _ revision: FormerLogin.Revision) -> Bool {
    guard login.holders.contains(revision), hasEnded(login), let service = services[revision.service] else {
      return false
    }
    return count(login, in: service.template(of: revision.number))
      > count(login, in: service.specification.template)
  }

  /// The former revisions of the services that are moving away from the password, and of those that get the new one with them.
  private func returns(with login: FormerLogin) -> [FormerLogin.Revision] {
    let moving = services.compactMap { name, service -> FormerLogin.Revision? in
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

  /// A service may have several passwords, so those that are on trial in one stack stand or fall together. Oldest first.
  private func loginsOnTrial(with login: FormerLogin) -> [FormerLogin] {
    formerLogins.filter {
      !$0.returns.isEmpty && databases[$0.database]?.stack == databases[login.database]?.stack
    }
  }

  /// The revision that each service had when the trial began.
  private func trial(of login: FormerLogin) -> SortedMap<ServiceName, UInt64> {
    var result = SortedMap<ServiceName, UInt64>()
    for revision in loginsOnTrial(with: login).flatMap(\.returns).reversed() {
      result[revision.service] = revision.number
    }
    return result
  }
}

// MARK: Applying intents

extension State {
  mutating func recordFormerLogins(since earlier: DatabaseMap, _ earlierSecrets: SecretMap) {
    guard featureLevel >= .rotatesPasswords else { return }
    formerLogins += endedLogins(since: earlier, earlierSecrets)
  }

  /// Ends trials by the results of their rollouts, and forgets the passwords that no revision has any more.
  ///
  /// - Returns: whether services have returned to earlier revisions.
  mutating func settlePasswords(after proposal: Proposal) -> Bool {
    guard !formerLogins.isEmpty else { return false }
    forgetUnusedLogins()
    guard proposal.intent.mayChangeObjects else { return false }
    var hasReturned = false
    for login in formerLogins where !login.returns.isEmpty && formerLogins.contains(login) {
      let logins = loginsOnTrial(with: login)
      let open = logins.flatMap(\.returns).filter { services[$0.service]?.hasLeft($0.number) == false }.map(
        \.service)
      // A job has no rollout, and is open only after a rollback.
      let mayReturn = { [self] in
        trial(of: login).allSatisfy {
          !isMigrated($0.0) && obstacle(toReturning: $0.0, to: $0.1, at: featureLevel) == nil
        }
      }
      if let failed = open.first(where: { services[$0]?.isReturning == true || isJob($0) })
        ?? open.first(where: { services[$0]?.rollout?.isPaused == true && mayReturn() })
      {
        takeBack(trialOf: login, after: failed, time: proposal.wallClockMilliseconds)
        hasReturned = true
      } else if open.isEmpty {
        for place in formerLogins.indices where logins.contains(formerLogins[place]) {
          formerLogins[place].returns = []
        }
      }
    }
    return hasReturned
  }

  private mutating func forgetUnusedLogins() {
    let kept = formerLogins.compactMap { login -> FormerLogin? in
      var login = login
      login.holders.removeAll { services[$0.service]?.keeps($0.number) != true }
      login.returns.removeAll { services[$0.service]?.keeps($0.number) != true }
      let isOnTrial = !login.returns.isEmpty && databases.has(login.database)
      return isOnTrial || !login.holders.isEmpty && hasEnded(login) ? login : nil
    }
    if kept != formerLogins { formerLogins = kept }
  }

  private mutating func takeBack(trialOf login: FormerLogin, after failed: ServiceName, time: Int64) {
    let logins = loginsOnTrial(with: login)
    let revisions = trial(of: login)
    formerLogins.removeAll(where: logins.contains)
    for login in logins.reversed() { restore(login, time: time) }
    let note = "database \(login.database) has its former password again"
    let cause: Rollout.Cause =
      switch services[failed]?.rollout?.phase {
      case .paused(let reason)?, .rollingBack(.failure(let reason))?: .failure("\(reason); \(note)")
      default: .requested
      }
    for (name, number) in revisions where obstacle(toReturning: name, to: number, at: featureLevel) == nil {
      workloads.takeBack(
        name, to: number, undoing: logins.last?.index ?? 0,
        name == failed ? cause : .failure("\(failed) was rolled back, and \(note)"))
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
  fileprivate mutating func takeBack(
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

extension ServiceState {
  fileprivate var isReturning: Bool {
    if case .rollingBack? = rollout?.phase { true } else { false }
  }

  /// Whether a later revision than this one has been rolled out in full.
  fileprivate func hasLeft(_ number: UInt64) -> Bool {
    previousRevision ?? 0 > number
      || revision > number && (isJob || rollout?.phase ?? .completed == .completed)
  }
}
