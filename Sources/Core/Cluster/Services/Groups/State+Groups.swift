// The rules by which the updates of a `DeployGroup` end as one.

// MARK: Reading

extension State {
  /// The groups whose failure restores a database's login.
  public var passwordGroups: [DeployGroup] {
    featureLevel >= .groupsUpdates ? groups.filter(\.sharesPassword) : releasedTrials
  }

  /// The event that a failure means for a service's rollout, by its `failure_action`; nil if the rollout goes on.
  public func event(onFailureOf name: ServiceName, because reason: FailureText) -> RolloutEvent? {
    guard let service = services[name], let rollout = service.rollout else { return nil }
    switch (service.replacement.failureAction, rollout.phase) {
    case (.proceed, _): return nil
    case (.rollBack, .updating):
      guard let obstacle = obstacle(toReturning: name, to: rollout.from) else {
        return .rollBack(reason: reason)
      }
      return .paused(reason: "\(reason); it does not go back, because \(obstacle)")
    case (.rollBack, _), (.pause, _): return .paused(reason: reason)
    }
  }

  /// An unfinished update whose failure would reach this service; nil if there is none. Only the service's own stack
  /// counts, because one stack must not delay another.
  public func awaitedUpdate(of name: ServiceName) -> ServiceName? {
    var unvisited = groups.filter { failedMember(of: $0) == nil }
    var reached = [name]
    while let place = unvisited.firstIndex(where: { reached.contains(where: $0.has) }) {
      let members = openMembers(of: unvisited.remove(at: place)).filter { $0.stack == name.stack }
      if let awaited = members.first(where: { $0 != name && isAwaited($0) }) { return awaited }
      reached += members
    }
    return nil
  }

  /// The members that have not left their former revision for good.
  func openMembers(of group: DeployGroup) -> [ServiceName] {
    group.members.compactMap { member in
      guard let service = services[member.service], !service.hasLeft(member.number) else { return nil }
      return member.service
    }
  }

  /// An update that ignores its failures, or that has no node to run on, may never end.
  private func isAwaited(_ name: ServiceName) -> Bool {
    guard let service = services[name], let rollout = service.rollout, rollout.phase == .updating,
      !rollout.isFinished, service.specification.update.failureAction != .proceed
    else { return false }
    let eligible = eligibleNodes(for: service.specification)
    return pins.pinnedNode(of: name).map(eligible.contains) ?? !eligible.isEmpty
  }

  private func failedMember(of group: DeployGroup) -> ServiceName? {
    openMembers(of: group).first { name in
      switch services[name]?.rollout?.phase {
      case .paused?, .rollingBack(.failure)?, .rolledBack?: true
      case .updating?, .completed?, .rollingBack(.requested)?, nil: false
      }
    }
  }

  /// Behind a closed gate no task has changed, so the failure waits for the gate. An update also goes on if its former
  /// tasks could not log in again.
  private func mayFailWithGroup(_ name: ServiceName) -> Bool {
    guard let service = services[name], service.gate == .open, let rollout = service.rollout,
      rollout.phase == .updating, passwordObstacle(toReturning: name, to: rollout.from) == nil
    else { return false }
    return passwordGroups.allSatisfy { !$0.has(name) || mayReturn($0) }
  }

  private func hasEnded(_ group: DeployGroup) -> Bool {
    let open = openMembers(of: group)
    return group.sharesPassword
      ? open.isEmpty : !open.compactMap { services[$0] }.contains(where: \.isUpdateUndecided)
  }
}

// MARK: Applying intents

extension State {
  /// The groups' pass: spreads failures, completes the updates that nothing can fail any more, and ends the groups.
  ///
  /// - Returns: whether a failure has changed other services.
  mutating func settleGroups(after proposal: Proposal, _ outcome: Outcome) -> Bool {
    guard featureLevel >= .groupsUpdates else { return settleReleasedTrials(after: proposal) }
    guard !outcome.isRefused else { return false }
    forgetUnusedLogins()
    guard proposal.intent.mayChangeObjects else { return false }
    forgetFormerMembers()
    var hasSpread = false
    // Each round ends a group or an update. Passwords come first, because their members return whatever their action is.
    while takeBackFailedPassword(time: proposal.wallClockMilliseconds) || spreadFailureOfImage() {
      hasSpread = true
    }
    completeFinishedUpdates()
    if groups.contains(where: hasEnded) { groups = groups.filter { !hasEnded($0) } }
    return hasSpread
  }

  /// An operator who rolls one service back has not found the image broken, so that service only leaves its group.
  private mutating func forgetFormerMembers() {
    let kept = groups.compactMap { group -> DeployGroup? in
      var rest = group
      rest.logins.removeAll { !databases.has($0.database) }
      rest.members.removeAll { member in
        guard let service = services[member.service], service.keeps(member.number) else { return true }
        return !group.sharesPassword && service.rollout?.phase == .rollingBack(.requested)
      }
      return rest.sharesPassword == group.sharesPassword ? rest : nil
    }
    if kept != groups { groups = kept }
  }

  private mutating func takeBackFailedPassword(time: Int64) -> Bool {
    for (place, group) in groups.enumerated() where group.sharesPassword {
      guard let failed = causeOfReturn(of: group) else { continue }
      groups.remove(at: place)
      takeBack(group, after: failed, time: time)
      return true
    }
    return false
  }

  private mutating func spreadFailureOfImage() -> Bool {
    var hasSpread = false
    for group in groups where !group.sharesPassword {
      guard let failed = failedMember(of: group) else { continue }
      let reason: FailureText = "the update of \(failed) to the same image has failed"
      for name in openMembers(of: group).filter(mayFailWithGroup) {
        guard let event = event(onFailureOf: name, because: reason),
          let revision = services[name]?.revision
        else { continue }
        if advance(name, revision: revision, event) == .accepted { hasSpread = true }
      }
    }
    return hasSpread
  }

  private mutating func completeFinishedUpdates() {
    let finished = services.keys.filter { services[$0]?.isUnderWatch ?? false }
    // `awaitedUpdate` reads a whole group, and its members often finish in one entry.
    let isAnyAwaited = !finished.isEmpty && services.keys.contains { isAwaited($0) }
    for name in finished.filter({ !isAnyAwaited || awaitedUpdate(of: $0) == nil }) {
      services.update(name) {
        $0.rollout?.phase = .completed
        $0.rollout?.isFinished = false
      }
    }
  }
}

extension ServiceState {
  /// Whether the service's own update has finished, and it waits for the rest of its `DeployGroup`.
  public var isUnderWatch: Bool { rollout?.isFinished ?? false }

  /// Whether the service's update may yet succeed or fail by itself. A pause behind a gate ends when the
  /// command is repeated.
  var isUpdateUndecided: Bool { rollout?.phase == .updating || gate != .open }

  /// Whether a later revision than this one has been rolled out in full.
  fileprivate func hasLeft(_ number: UInt64) -> Bool {
    previousRevision ?? 0 > number
      || revision > number && (isJob || rollout?.phase ?? .completed == .completed)
  }
}
