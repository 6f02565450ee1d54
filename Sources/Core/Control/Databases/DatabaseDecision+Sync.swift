import Cluster
import Timing

// The mode `sync`: every commit waits for the secondary, so either server can go on without the other.

extension DatabaseDecision {
  mutating func whileInSync(_ pair: Pair) -> Ruling {
    releaseSecondary(pair)
      ?? keepPausedPrimary(pair)
      ?? failOver(pair)
      ?? awaitSilentPrimary(pair)
      ?? confirmAfterRecovery(pair)
      ?? dropDamagedSecondary(pair)
      ?? vacatePrimaryNode(pair)
      ?? followVisitorsOrSurvive(pair)
  }

  /// A secondary on a removed node, or in a zone that the stack file no longer names, is released. It stays while a
  /// failover may need it: until the primary has just reported that it serves and lacks no commit.
  func releaseSecondary(_ pair: Pair) -> Ruling? {
    guard database.relocation(among: input.state.nodes) == .release,
      copies.serves(on: pair.primary),
      copies.lack(of: pair.primary) == nil, input.age(of: pair.primary) < settings.suspectAfter
    else { return nil }
    return goOnAlone(pair)
  }

  /// A paused database does not fail over, but its commits do not wait for a lost secondary for ever.
  private mutating func keepPausedPrimary(_ pair: Pair) -> Ruling? {
    guard database.obstacle(toLosing: .primary) == .paused else { return nil }
    return hasWaitedForSecondary(pair) ? goOnAlone(pair) : .wait
  }

  /// The last report of a primary's node that is silent, but not given up, says nothing about the present. So it must not
  /// cause the loss of the secondary, or a switchover.
  private func awaitSilentPrimary(_ pair: Pair) -> Ruling? {
    input.silenceAsLeader(of: pair.primary) < settings.suspectAfter ? nil : .wait
  }

  /// After a recovery of the cluster, the log may have missed steps. Both servers' reports end that doubt.
  private func confirmAfterRecovery(_ pair: Pair) -> Ruling? {
    database.isInDoubt && copies.areInStep(pair.primary, pair.secondary) ? .step(to: database.mode) : nil
  }

  /// The primary goes on alone, so that its secondary can be copied again. Both must report their health.
  private mutating func dropDamagedSecondary(_ pair: Pair) -> Ruling? {
    guard database.specification.relaxAfter != nil, copies[pair.secondary]?.health == .damaged,
      copies[pair.primary]?.health == .healthy,
      hasHeld(.secondaryDamaged(database: name), for: settings.databaseRestartWithin)
    else { return nil }
    return goOnAlone(pair)
  }

  /// The wait for a lost secondary runs also while the outside probe is deciding.
  private mutating func followVisitorsOrSurvive(_ pair: Pair) -> Ruling {
    let hasWaited = hasWaitedForSecondary(pair)
    return followVisitors(pair) ?? (hasWaited ? chooseSurvivor(pair) : .wait)
  }

  // MARK: Leaving a node

  /// A primary switches over if its node is drained or removed, or the stack file no longer names its zone.
  private func vacatePrimaryNode(_ pair: Pair) -> Ruling? {
    // A misplaced primary stays while only its node reaches the outside.
    let isMisplaced =
      database.relocation(among: input.state.nodes) == .switchOver
      && !input.onlyOutsideReaches(pair.primary, not: pair.secondary)
    guard isDrained(pair.primary) || isMisplaced, obstacle(toSwitchingOver: pair) == nil else { return nil }
    return .step(
      to: .switching(from: pair.primary, to: pair.secondary), reason: reason(toLeave: pair.primary))
  }

  private enum SwitchoverObstacle {
    case secondaryLost, secondaryDrained, secondaryUnreported, secondaryUnfit, replayLags
    case primaryFailed, notFollowing, otherOperation, missingFiles
  }

  /// The first reason not to stop a working primary in favour of its secondary.
  private func obstacle(toSwitchingOver pair: Pair) -> SwitchoverObstacle? {
    if isLost(pair.secondary) { return .secondaryLost }
    if !isActive(pair.secondary) { return .secondaryDrained }
    switch readiness(of: pair.secondary) {
    case .unfit: return .secondaryUnfit
    case .lagging: return .replayLags
    case .unreported: return .secondaryUnreported
    case .ready: break
    }
    if needsFailoverRules(pair) { return .primaryFailed }
    if following(pair) != .follows { return .notFollowing }
    // A machine that shuts down ends other operations anyway, and a secondary that lacks a file beats none.
    if input.state.nodes[pair.primary]?.isDrainedForShutdown != nil { return nil }
    if input.state.obstacle(to: .promote(database: name), isScheduled: true) != nil { return .otherOperation }
    let missing = copies[pair.secondary]?.missingDependencies(unlike: copies[pair.primary]) ?? []
    return missing.isEmpty ? nil : .missingFiles
  }

  /// The reason for leaving, or nil unless an operator has asked the database to leave the node.
  func reason(toLeave name: String) -> DatabaseTransition.Reason? {
    guard let node = input.state.nodes[name] else { return nil }
    if !database.belongs(on: node) {
      return node.isRemovedManager == nil ? .zonesChanged : .nodeRemoved
    }
    return node.availability == .drained ? .drained : nil
  }
}
