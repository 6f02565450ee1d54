// Below `FeatureLevel.groupsUpdates` only a new password ties updates together, and no update waits for another. The
// members of such a *trial* are stored with its logins, in `FormerLogin.returningRevisions`.

extension State {
  /// One for each stack.
  var releasedTrials: [DeployGroup] {
    var trials: [DeployGroup] = []
    for login in formerLogins
    where !login.returningRevisions.isEmpty && !trials.contains(where: { $0.restores(login) }) {
      trials.append(releasedTrial(with: login))
    }
    return trials
  }

  /// The trial that would bring a login back for this service.
  func releasedTrial(restoring login: FormerLogin, for name: ServiceName) -> DeployGroup? {
    login.returningRevisions.contains { $0.service == name } ? releasedTrial(with: login) : nil
  }

  private func releasedTrial(with login: FormerLogin) -> DeployGroup {
    let stack = databases[login.database]?.stack
    let logins = formerLogins.filter {
      !$0.returningRevisions.isEmpty && databases[$0.database]?.stack == stack
    }
    return DeployGroup(stack: stack ?? "", members: logins.flatMap(\.returningRevisions), logins: logins)
  }

  /// Ends trials by the results of their rollouts, and forgets the passwords that no revision has any more.
  ///
  /// - Returns: whether services have returned to earlier revisions.
  mutating func settleReleasedTrials(after proposal: Proposal) -> Bool {
    guard !formerLogins.isEmpty else { return false }
    forgetUnusedReleasedLogins()
    guard proposal.intent.mayChangeObjects else { return false }
    var hasReturned = false
    for login in formerLogins where !login.returningRevisions.isEmpty && formerLogins.contains(login) {
      let trial = releasedTrial(with: login)
      if let failed = causeOfReturn(of: trial) {
        takeBack(trial, after: failed, time: proposal.wallClockMilliseconds)
        hasReturned = true
      } else if openMembers(of: trial).isEmpty {
        for place in formerLogins.indices where trial.restores(formerLogins[place]) {
          formerLogins[place].returningRevisions = []
        }
      }
    }
    return hasReturned
  }

  /// Turns the trials into groups when the level is raised. Earlier levels also searched the services that cannot reach a
  /// database, and those are released.
  mutating func adoptReleasedTrials() {
    let logins = formerLogins
    for (place, login) in logins.enumerated() {
      addToGroup(login, members: login.returningRevisions)
      let database = databases[login.database]
      formerLogins[place].returningRevisions = []
      formerLogins[place].holders = login.holders.filter { holder in
        database.map { canReach($0, as: login.role, from: holder.service) } ?? false
      }
    }
  }

  private mutating func forgetUnusedReleasedLogins() {
    func isKept(_ revision: ServiceRevision) -> Bool {
      services[revision.service]?.keeps(revision.number) ?? false
    }
    let kept = formerLogins.compactMap { login -> FormerLogin? in
      var login = login
      login.holders.removeAll { !isKept($0) }
      login.returningRevisions.removeAll { !isKept($0) }
      let isOnTrial = !login.returningRevisions.isEmpty && databases.has(login.database)
      return isOnTrial || !login.holders.isEmpty && hasEnded(login) ? login : nil
    }
    if kept != formerLogins { formerLogins = kept }
  }
}
