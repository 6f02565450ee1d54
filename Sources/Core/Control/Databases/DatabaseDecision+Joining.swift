import Cluster
import Timing

// The modes `solo` and `syncing`: the database gets its secondary. Only the primary has every commit in these modes, so
// no rule promotes another copy, whatever happens to the primary.

extension DatabaseDecision {
  private static let stalledAfter = Duration.seconds(15)

  // MARK: Alone

  mutating func whileAlone(on primary: String) -> Ruling {
    guard !database.isPaused else { return .wait }
    guard let server = copies[primary]?.primary else {
      note(.databaseNotWritable, on: primary, ": its only server, on \(primary), is not up")
      return .wait
    }
    // While the primary still waits for a standby, a new epoch would only delay the step that releases it.
    guard server.synchronousStandby == nil else { return .wait }
    guard let secondary = nextSecondary(beside: primary) else {
      if input.state.expectsSecondary(database) {
        note(.databaseNotReplicated, " has no secondary: it runs alone")
      }
      return .wait
    }
    return holdBack(secondary) ?? .step(to: .syncing(primary: primary, secondary: secondary))
  }

  /// An active, ready node of the database's other zone. A node that has not reported its server is passed over: its
  /// data may first have to be compared with the primary's, or be stopped.
  private func nextSecondary(beside primary: String) -> String? {
    let zones = database.specification.zones.filter { $0 != input.state.nodes[primary]?.zone }
    return zones.compactMap(input.state.nodes.databaseHost).first {
      hasFreeDirectory($0) && copies.mayJoin($0)
    }
  }

  /// A node that keeps dropping out waits before it rejoins.
  private mutating func holdBack(_ node: String) -> Ruling? {
    guard let hold = flapDamper.hold(of: node, limit: settings.databaseFlapHoldLimit, at: input.now) else {
      return nil
    }
    note(
      .databaseHeldBack, on: node, ": \(node) is held back after dropping out \(hold.dropOuts) times in a row"
    )
    pass.wait(until: hold.until)
    return .wait
  }

  // MARK: Syncing

  mutating func whileSyncing(_ pair: Pair) -> Ruling {
    awaitLostPrimary(pair)
      ?? dropForgottenSecondary(pair)
      ?? releaseSecondary(pair)
      ?? dropAbsentSecondary(pair)
      ?? completeSyncing(pair)
      ?? awaitCatchingUp(pair)
  }

  private mutating func awaitLostPrimary(_ pair: Pair) -> Ruling? {
    guard isLost(pair.primary) else { return nil }
    note(
      .databasePrimaryLost, on: pair.primary,
      ": its only complete copy is on \(pair.primary), which is lost. If that is for good: "
        + FailureText(copies.takeover(on: pair.secondary)))
    return .wait
  }

  private func dropForgottenSecondary(_ pair: Pair) -> Ruling? {
    input.state.nodes.has(pair.secondary) ? nil : goOnAlone(pair)
  }

  private mutating func dropAbsentSecondary(_ pair: Pair) -> Ruling? {
    guard isDrained(pair.secondary) || isMarkedLost(pair.secondary) && !sendsCopy(pair.primary) else {
      return nil
    }
    // The secondary's report may arrive before its node is marked as back. A step to `solo` would forget what it shows.
    guard copies.lack(of: pair.primary) != .behindCopy(on: pair.secondary) else { return nil }
    // Even a copy that was catching up may have commits that an interrupted primary has lost. A primary without a report
    // may turn out to be such a one.
    guard copies[pair.primary] == nil || copies.awaitsComparison(pair.primary) else { return goOnAlone(pair) }
    let relaxAfter = database.specification.relaxAfter ?? settings.databaseRestartWithin
    let patience = patience(with: pair.secondary, relaxAfter: relaxAfter)
    if hasHeld(.secondaryMissing(database: name), for: patience) { return goOnAlone(pair) }
    noteComparison(pair, within: patience)
    return .wait
  }

  /// A full copy may take hours, so it goes on without its node's manager while the primary reports it. Without the
  /// primary's report it counts as ended, which only costs a new copy.
  private func sendsCopy(_ primary: String) -> Bool {
    guard let server = copies[primary]?.primary else { return false }
    return server.synchronousStandby == nil && server.standbys.contains { $0.name == Database.copyName }
  }

  /// Both servers must report that every commit waits for the secondary, and that the secondary could be promoted.
  private func completeSyncing(_ pair: Pair) -> Ruling? {
    guard copies.areInStep(pair.primary, pair.secondary) else { return nil }
    return .step(to: .sync(primary: pair.primary, secondary: pair.secondary))
  }

  private mutating func awaitCatchingUp(_ pair: Pair) -> Ruling {
    if refusesCopy(pair.secondary) {
      noteForeignData(on: pair.secondary)
    } else if isStalled(pair) {
      note(
        .databaseReplicationStalled, on: pair.secondary,
        ": replication has stalled: the copy on \(pair.secondary) gets no WAL from \(pair.primary)")
    } else {
      note(.databaseNotReplicated, on: pair.secondary, ": the copy on \(pair.secondary) is catching up")
    }
    // Commits wait for the secondary shortly before this mode ends.
    let blocksWrites =
      copies[pair.primary]?.primary?.synchronousStandby != nil || copies.awaitsComparison(pair.primary)
    return blocksWrites && hasWaitedForSecondary(pair) ? goOnAlone(pair) : .wait
  }

  /// Whether the node reports another database's data from a later epoch, as an earlier cluster may have left it. Its driver
  /// takes no step of this database.
  private func refusesCopy(_ secondary: String) -> Bool {
    guard let seen = copies[secondary], let contents = seen.contents else { return false }
    return seen.epoch > database.epoch && contents.systemIdentifier != database.systemIdentifier
  }

  /// Whether a running standby that is behind has neither received nor replayed anything for a while. That needs both
  /// reports, and only chooses the status' text.
  private mutating func isStalled(_ pair: Pair) -> Bool {
    guard let follower = copies[pair.secondary]?.follower, let end = copies[pair.primary]?.primary?.position,
      follower.received < end
    else { return false }
    let positions = Condition.secondaryStalled(
      database: name, received: follower.received.rawValue, replayed: follower.replayed.rawValue)
    return hasHeld(positions, for: Self.stalledAfter)
  }
}
