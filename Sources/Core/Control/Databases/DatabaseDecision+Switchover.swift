import Cluster
import Timing

// The modes `switching` and `stopped`: a planned switchover. The primary's node waits for the secondary's replay and for
// the clients' requests, and then stops its server. Until then every commit waits for the secondary, which therefore has
// them all in both modes.

extension DatabaseDecision {
  /// How long a switchover that has begun waits for the secondary's replay. It leaves time to drain and to stop.
  private static let replayWithin = Duration.seconds(10)

  /// Whether a working primary may be stopped in favour of a server.
  enum Readiness {
    case ready
    /// The secondary could be promoted, but would first replay WAL for seconds.
    case lagging
    /// The secondary is hung or damaged, has a full disk or a paused replay, or lacks the database's locale
    /// or programs.
    case unfit
    /// The secondary's node is silent, or does not observe it. Such a node may not promote it either, so the
    /// primary keeps running.
    case unreported
  }

  func readiness(of secondary: String) -> Readiness {
    guard let seen = copies[secondary] else { return .unreported }
    guard seen.allowsSwitchover else { return .unfit }
    return seen.delaysSwitchover ? .lagging : .ready
  }

  /// Whether the primary has failed while its secondary has WAL to replay. `failOver` first lets the node restart that
  /// server, which is quicker than such a promotion. This needs both reports; without them a switchover goes on.
  func needsFailoverRules(_ pair: Pair) -> Bool {
    guard let primary = copies[pair.primary], let follower = copies[pair.secondary]?.follower else {
      return false
    }
    return primary.hasFailedAsPrimary && follower.backlogBytes > 0
  }

  // MARK: Switching

  mutating func whileSwitching(_ pair: Pair) -> Ruling {
    abandonForSecondary(pair)
      ?? abandonForFailedPrimary(pair)
      ?? followNodes(pair)
      ?? abandonAtTimeLimit(pair)
  }

  private func abandon(_ pair: Pair) -> Ruling {
    .step(to: .sync(primary: pair.primary, secondary: pair.secondary), reason: .switchoverAbandoned)
  }

  /// A primary that still runs goes on if its secondary does not follow, is unfit, or lags or is unreported for too long.
  /// The primary's node does not stop its server while it hears such a report.
  private mutating func abandonForSecondary(_ pair: Pair) -> Ruling? {
    guard runsAsPrimary(pair.primary) else { return nil }
    if following(pair) == .doesNotFollow || readiness(of: pair.secondary) == .unfit { return abandon(pair) }
    let lags = copies[pair.secondary]?.follower?.lags ?? false
    guard lags || readiness(of: pair.secondary) == .unreported else { return nil }
    return hasHeld(.switching(database: name), for: Self.replayWithin) ? abandon(pair) : nil
  }

  private func abandonForFailedPrimary(_ pair: Pair) -> Ruling? {
    needsFailoverRules(pair) ? abandon(pair) : nil
  }

  private mutating func followNodes(_ pair: Pair) -> Ruling? {
    // While the primary waits for its clients' requests, it is replaced as quickly as in `sync`.
    let isPrimaryLost =
      isLost(pair.primary) || delaysStop(pair.primary) && failureOfPrimary(pair) == .primaryLost
    if isPrimaryLost { return replaceLostPrimary(pair) ?? followShutdown(pair, mayRestart: false) }
    return abandonForLostSecondary(pair) ?? followShutdown(pair, mayRestart: true)
  }

  private mutating func replaceLostPrimary(_ pair: Pair) -> Ruling? {
    if mustKeepUnheardPrimary(pair) { return .wait }
    return canTakeOver(pair.secondary) ? promote(pair, because: .primaryLost) : nil
  }

  private func abandonForLostSecondary(_ pair: Pair) -> Ruling? {
    delaysStop(pair.primary) && isLost(pair.secondary) ? abandon(pair) : nil
  }

  /// Applies once the primary's node has reported that its server stops or has stopped, however old that report is.
  private mutating func followShutdown(_ pair: Pair, mayRestart: Bool) -> Ruling? {
    guard let seen = lastSeen(on: pair.primary), seen.server == .stopped || seen.isStopping else {
      return nil
    }
    // After its shutdown checkpoint a server writes nothing more, however long its archiver runs on.
    if let end = seen.contents?.shutdown {
      return .step(to: .stopped(from: pair.primary, to: pair.secondary, at: end))
    }
    // That checkpoint only saves the old primary a rewind.
    let shuttingDown = Condition.shuttingDown(database: name)
    if hasHeld(shuttingDown, for: settings.shutdownCheckpointWithin), !database.isInDoubt,
      canTakeOver(pair.secondary)
    {
      // A server that is down before its node has begun to stop it has crashed.
      return promote(pair, because: delaysStop(pair.primary) ? .primaryLost : .slowShutdown)
    }
    // The primary has crashed, and nothing takes its place.
    guard seen.server == .stopped, mayRestart else { return nil }
    return hasHeld(shuttingDown, for: settings.databaseRestartWithin) ? abandon(pair) : nil
  }

  private mutating func abandonAtTimeLimit(_ pair: Pair) -> Ruling {
    hasHeld(.switching(database: name), for: settings.switchoverWithin) ? abandon(pair) : .wait
  }

  /// Whether, by its last report, the primary's node waits for the replay or for requests before it stops its server.
  /// Without such a report the stop may have begun, so the switchover is neither hurried nor abandoned.
  private func delaysStop(_ primary: String) -> Bool {
    let stops = input.reports[primary]?.holds.stops ?? []
    return stops.contains { $0.id.database == name && $0.phase != .stopping }
  }

  // MARK: Stopped

  /// - Parameter end: the end of the old primary's shutdown checkpoint, which is its last record.
  mutating func whileStopped(_ pair: Pair, at end: LSN) -> Ruling {
    let isCutOff = isSiteServedWithout(pair)
    let canPromote = canTakeOver(pair.secondary) && !isCutOff
    return promoteCaughtUp(pair, reaching: end, if: canPromote)
      ?? promoteForVisitors(pair, if: canPromote)
      ?? awaitLastRecord(pair, isCutOff: isCutOff)
      ?? endWaitForLastRecord(pair, canPromote: canPromote)
  }

  /// Whether a confirmed cut keeps the last WAL from arriving, and the old primary is to serve the site alone.
  private func isSiteServedWithout(_ pair: Pair) -> Bool {
    guard database.specification.relaxAfter != nil, mayServeAgain(pair.primary),
      let site = input.site(of: database.stack)
    else { return false }
    return site.other.zone == input.state.nodes[pair.secondary]?.zone
  }

  /// Whether the old primary reports data that may serve again. Without a report it may not.
  private func mayServeAgain(_ primary: String) -> Bool {
    copies.verdict(on: primary, as: .primary).obstacle == nil
  }

  private func promoteCaughtUp(_ pair: Pair, reaching end: LSN, if canPromote: Bool) -> Ruling? {
    guard canPromote, let follower = copies[pair.secondary]?.follower, follower.received >= end else {
      return nil
    }
    return promote(pair, because: nil)
  }

  /// Back on the old primary the database would run alone, out of the visitors' reach. So the switchover goes forward
  /// without the last WAL, which holds no acknowledged commit.
  private mutating func promoteForVisitors(_ pair: Pair, if canPromote: Bool) -> Ruling? {
    let isNeeded =
      isChosenInCut(pair.secondary)
      || visitorsReachOnlySecondary(pair) && copies.canReplacePrimary(on: pair.secondary)
        && hasHeld(.outsideLost(database: name), for: settings.shutdownCheckpointWithin)
    return isNeeded && canPromote ? promote(pair, because: nil) : nil
  }

  /// A stopped server accepts no new stream, so the rest of its WAL can arrive only on one that is still open. Without
  /// the secondary's report the stream counts as closed, which shortens the wait.
  private mutating func awaitLastRecord(_ pair: Pair, isCutOff: Bool) -> Ruling? {
    let link = copies[pair.secondary]?.follower?.link ?? .closed
    let patience = link == .closed ? settings.databaseRestartWithin : settings.switchoverWithin
    let isOver = hasHeld(.stoppedForSwitchover(database: name), for: patience)
    if awaitsMediator(toReach: pair.secondary) { return .wait }
    return isOver || isCutOff || isLost(pair.secondary) ? nil : .wait
  }

  /// The old primary goes on alone if it can and may. Otherwise the secondary is promoted, which lacks only writes that
  /// were never acknowledged.
  private mutating func endWaitForLastRecord(_ pair: Pair, canPromote: Bool) -> Ruling {
    // A secondary that has restarted without the last WAL can get it only from a running primary.
    let needsPrimary = copies.lack(of: pair.secondary, as: .successor) == .behindCopy(on: pair.primary)
    guard database.specification.relaxAfter != nil || needsPrimary else {
      if canPromote { return promote(pair, because: nil) }
      note(
        .databaseWritesBlocked, on: pair.secondary,
        ": it is stopped until its copy on \(pair.secondary) is there (relax_after: never); "
          + "deploy it with a time for relax_after to have it go on without")
      return .wait
    }
    if mayServeAgain(pair.primary) {
      return isHeardNow(pair.primary)
        ? .step(to: .solo(primary: pair.primary), reason: .switchoverAbandoned) : .wait
    }
    // A node that is still reading the old primary's WAL may yet find it complete. One without a report is not awaited.
    if let seen = copies[pair.primary], !seen.isSettled { return .wait }
    return canPromote ? promote(pair, because: nil) : .wait
  }
}

extension DatabaseObservation {
  /// Whether the server has crashed or cannot commit. A stop with a shutdown checkpoint is no failure.
  fileprivate var hasFailedAsPrimary: Bool {
    guard contents?.shutdown == nil, !isStopping else { return false }
    return server == .stopped || health != .healthy && health != .overloaded
  }
}
