// Conclusions from the verdicts, for the leader and the status.

extension DatabaseCopies {
  /// The reason why a copy that has stopped receiving WAL must not serve; nil if it may, or may yet catch up.
  public func lack(of node: String, as role: Role = .primary) -> CopyObstacle? {
    guard let seen = self[node], seen.isSettled, let obstacle = verdict(on: node, as: role).obstacle else {
      return nil
    }
    // The report of a primary that is starting may be older than what others have heard from it.
    if role == .primary, seen.isBusy { return nil }
    // A primary with an unacknowledged tail may take minutes to recover.
    if role == .successor, case .behindCopy(let primary) = obstacle, self[primary]?.isBusy == true {
      return nil
    }
    return obstacle.isBehind || obstacle == .unknownPosition ? obstacle : nil
  }

  /// How far the primary's WAL has to reach. A former secondary that has more than a lone primary was sent that WAL, so
  /// its position counts even after it falls silent.
  public func requiredPosition(of primary: String) -> WALPosition? {
    guard database.mode == .solo(primary: primary), case .behindCopy(let other)? = lack(of: primary),
      let theirs = self[other]?.position
    else { return acknowledged }
    return max(acknowledged ?? theirs, theirs)
  }

  /// Whether the primary is not started because its secondary cannot be compared with it.
  public func awaitsComparison(_ primary: String) -> Bool {
    guard self[primary]?.server == .stopped, case .serveUncompared = verdict(on: primary, as: .primary) else {
      return false
    }
    return true
  }

  /// A primary's report on whether its secondary follows it.
  public enum Following: Hashable, Sendable {
    case follows
    case doesNotFollow
    /// The primary's node is silent, or its server is not up as a primary. This says nothing about the secondary.
    case unreported
  }

  /// Whether the secondary follows the primary, by the primary's report alone.
  public func following(of primary: String, by secondary: String) -> Following {
    guard let server = self[primary]?.primary else { return .unreported }
    return server.follower(database.standbyName(of: secondary)) == nil ? .doesNotFollow : .follows
  }

  /// Whether both servers report synchronous replication, and the secondary can be promoted.
  public func areInStep(_ primary: String, _ secondary: String) -> Bool {
    let standby = database.standbyName(of: secondary)
    guard let server = self[primary]?.primary, let seen = self[secondary] else { return false }
    return server.synchronousStandby == standby && server.follower(standby)?.isSynchronous == true
      && seen.follower?.isStreaming == true && seen.follower?.name == standby && seen.promotionObstacle == nil
  }

  /// Whether a node's server takes this database's commits, however slowly.
  public func serves(on node: String) -> Bool {
    guard let seen = self[node] else { return false }
    if case .foreignData = verdict(on: node, as: .primary).obstacle { return false }
    guard let server = seen.primary else { return seen.isBusy && seen.health == .overloaded }
    if server.synchronousStandby != nil, case .solo = database.mode { return false }
    return seen.health == .healthy || seen.health == .overloaded
  }

  /// Whether the old primary of a promotion is stopped with the data that it had.
  public func canResume(on node: String) -> Bool {
    guard !database.isInDoubt, let seen = self[node], seen.contents?.role == .primary else { return false }
    // Data without a step since the secondary joined is an older directory, such as one on a disk that came back.
    return verdict(on: node, as: .primary) == .serve && seen.epoch >= database.incarnation
      && seen.server == .stopped && seen.health == .healthy
  }

  /// Whether nothing is known yet that keeps a secondary from being promoted.
  public func mayYetSucceed(_ node: String) -> Bool {
    guard database.completeCopies.contains(node), let seen = self[node] else { return false }
    return !seen.isSettled || verdict(on: node, as: .successor).obstacle == nil
  }

  /// Whether a node may become the secondary. A standby that was given up stops first, or the primary would overwrite
  /// the end of its WAL. An uncompared copy has to show its WAL first.
  public func mayJoin(_ node: String) -> Bool {
    guard database.lineage.acknowledged != nil else { return true }
    guard let seen = self[node] else { return false }
    if mustYield(node, seen) { return seen.server == .stopped }
    guard database.lineage.uncompared?.node == node, !seen.isSettled else { return true }
    // Its own word that it streams may be from before the primary's interruption.
    return database.primary.flatMap { self[$0]?.primary }?.standbys.contains(where: \.isStreaming) == true
  }

  /// The intact copy with the most WAL.
  public func best(besides excluded: String?) -> String? {
    let origin = WALPosition(timeline: 0, lsn: LSN(0))
    return holders.filter { $0 != excluded && self[$0]?.isDamaged == false }.max {
      self[$0]?.position ?? origin < self[$1]?.position ?? origin
    }
  }

  /// The command that makes a node's copy the primary.
  public func takeover(on node: String) -> String {
    "`tercet db promote \(name) --node \(node) --accept-lost-commits`"
  }

  /// Adds to a step what is known about the copies, so that the log has it when the step takes effect.
  public func addEvidence(to step: inout DatabaseStep) {
    step.acknowledged = acknowledged
    switch step.mode {
    case .syncing(_, let secondary):
      step.uncompared = doubtfulTail(on: secondary)
    case .solo(let primary), .promoting(let primary, _):
      // Its WAL includes all that the other copy was sent, or all that the other copy has acknowledged.
      if let own = self[primary]?.durablePosition { step.acknowledged = max(acknowledged ?? own, own) }
      if case .solo = step.mode { step.uncompared = uncompared(whenAloneOn: primary) }
    default: break
    }
  }

  private func uncompared(whenAloneOn primary: String) -> Lineage.Uncompared? {
    guard let seen = self[primary], seen.isUnproven,
      let other = database.members.first(where: { $0 != primary })
    else { return nil }
    guard database.mode.isPromotion else {
      guard verdict(on: primary, as: .primary) == .serveUncompared(with: other) else { return nil }
      return seen.position.map { .init(node: other, position: $0, wasPrimary: false) }
    }
    // During a promotion the log's record stays at the end of the secondary's WAL.
    guard primary == database.members.first else { return nil }
    return database.lineage.acknowledged.map { .init(node: other, position: $0, wasPrimary: true) }
  }

  /// The record of an uncompared copy whose WAL cannot be read, or of a former primary that has more than its successor
  /// had. Those commits were acknowledged if the successor had been reverted.
  private func doubtfulTail(on node: String) -> Lineage.Uncompared? {
    guard let uncompared = database.lineage.uncompared, uncompared.node == node, holders.contains(node),
      let seen = self[node],
      seen.position == nil || uncompared.wasPrimary && seen.exceeds(uncompared.position)
    else { return nil }
    return uncompared
  }
}
