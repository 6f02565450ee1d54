import Cluster
import Timing

// An upgrade to a new major version of Postgres. The primary's node converts a copy of its data, and the old data stays
// the database until that copy is committed.

extension DatabaseDecision {
  /// Moves the upgrade on. Returns whether the servers have to keep their roles meanwhile.
  mutating func decideUpgrade() -> Bool {
    if let lost = lostUpgrade {
      propose(.maintenance(.adopted(lost)))
      return true
    }
    guard let upgrade = database.upgrade else { return false }
    let change = nextChange(of: upgrade)
    // The primary serves while the conversion is prepared. Its last position goes into the log before the result.
    if upgrade.phase == .converting { recordPosition() }
    if let change { propose(.maintenance(change)) }
    // A primary that is stopped for its conversion is not replaced.
    if change != nil || upgrade.phase == .converting { return true }
    guard awaitsExchange(after: upgrade) else { return false }
    // The exchange may keep failing, as on a full disk.
    offerTakeover()
    return true
  }

  private func nextChange(of upgrade: DatabaseUpgrade) -> MaintenanceChange? {
    switch upgrade.phase {
    case _ where upgrade.isUnderWay && database.activeUpgrade == nil:
      .failed(upgrade.id, reason: "the database has changed roles meanwhile")
    case .checking: resultOfChecks(upgrade)
    case .converting: resultOfConversion(upgrade)
    case .upgraded where upgrade.wantsRollback: resultOfRollback(upgrade)
    case .upgraded, .rolledBack, .finished, .failed, .checked: nil
    }
  }

  /// Whether the primary's last report still shows the data that the upgrade or its rollback has replaced. No secondary
  /// may join that. Without a report none joins anyway. A lost primary is not awaited, so that a takeover is offered.
  private mutating func awaitsExchange(after upgrade: DatabaseUpgrade) -> Bool {
    guard upgrade.keepsData, case .solo(let primary) = database.mode,
      let replaced = database.replacedIdentifier,
      !isLost(primary), let seen = lastSeen(on: primary), seen.systemIdentifier == replaced
    else { return false }
    if upgrade.phase == .upgraded, !seen.keeps(database.systemIdentifier) {
      note(
        .databaseNotWritable, on: primary,
        ": \(primary) has lost the upgraded data, as after a return to a snapshot. If that is for "
          + "good: `tercet db upgrade \(name) --rollback`")
    }
    return true
  }

  /// An upgrade that only the managers before a recovery knew to be committed, as a member's report shows it. Its data
  /// has the newest commits, and would count as another database's.
  private var lostUpgrade: DatabaseUpgrade? {
    guard database.isInDoubt, let old = database.systemIdentifier else { return nil }
    if let upgrade = database.upgrade, upgrade.isUnderWay { return nil }
    guard !copies.holders.contains(where: runsAsPrimary) else { return nil }
    for node in database.members {
      guard let seen = copies[node], !seen.isMarkedAsStandby, let new = seen.systemIdentifier, new != old,
        new != database.replacedIdentifier
      else { continue }
      // The old data beside it shows its descent. Once that is deleted, only a conversion that the log began does.
      let version = seen.maintenance.version
      let begun = database.upgrade.flatMap {
        $0.phase == .failed && $0.to == version && $0.from > 0 ? $0.from : nil
      }
      guard let from = seen.maintenance.kept.first(where: { $0.systemIdentifier == old })?.version ?? begun,
        from < version
      else { continue }
      var upgrade = DatabaseUpgrade(id: 0, to: version, node: node, epoch: database.epoch, oldIdentifier: old)
      upgrade.from = from
      upgrade.newIdentifier = new
      return upgrade
    }
    return nil
  }

  /// Every member must report that it has passed the checks.
  private func resultOfChecks(_ upgrade: DatabaseUpgrade) -> MaintenanceChange? {
    var versions: [Int] = []
    for node in database.members {
      if let failure = failure(of: upgrade, forAbsent: node) { return failure }
      guard let seen = lastSeen(on: node)?.maintenance, seen.version != 0 else { continue }
      if seen.version >= upgrade.to {
        return .failed(upgrade.id, reason: "\(node) runs Postgres \(seen.version) already")
      }
      guard seen.installed.contains(upgrade.to) else {
        return .failed(upgrade.id, reason: "\(node) lacks the programs of Postgres \(upgrade.to)")
      }
      guard let verdict = seen.verdict, verdict.upgrade == upgrade.id else { continue }
      if let failure = verdict.failure { return .failed(upgrade.id, reason: "\(failure) (on \(node))") }
      versions.append(seen.version)
    }
    guard versions.count == database.members.count else { return nil }
    return versions.first.map { .checked(upgrade.id, from: $0) }
  }

  private func resultOfConversion(_ upgrade: DatabaseUpgrade) -> MaintenanceChange? {
    let node = upgrade.node
    if let failure = failure(of: upgrade, forAbsent: node) { return failure }
    guard let seen = lastSeen(on: node)?.maintenance else { return nil }
    if let verdict = seen.verdict, verdict.upgrade == upgrade.id, let failure = verdict.failure {
      return .failed(upgrade.id, reason: "\(failure) (on \(node))")
    }
    // A node whose manager has restarted may have returned from a snapshot, so its data is compared first.
    if let server = copies[node], server.isUnproven {
      if let lack = copies.lack(of: node), lack.isBehind {
        return .failed(upgrade.id, reason: "the data on \(node) is not converted: \(lack)")
      }
      if copies.awaitsComparison(node) {
        return upgrade.secondary.flatMap { failure(of: upgrade, forAbsent: $0) }
      }
    }
    // The commit makes this node's copy the only one, so the node has to be heard, and to learn of the commit.
    guard seen.convertedFor == upgrade.id, let converted = seen.converted, input.hasHeard(node),
      input.silence(of: node) < settings.nodeHeardWithin, !input.isDeaf(node)
    else { return nil }
    return .converted(upgrade.id, systemIdentifier: converted.systemIdentifier)
  }

  /// A manager may restart during an upgrade. When it stays away, the upgrade fails, and the usual failover follows.
  private func failure(of upgrade: DatabaseUpgrade, forAbsent node: String) -> MaintenanceChange? {
    input.isAbsent(node, settings) ? .failed(upgrade.id, reason: "node \(node) is lost") : nil
  }

  /// Chooses the node whose old data becomes the database again. The former secondary's has every acknowledged commit
  /// too. A lost node is passed over, but one that has not reported yet is awaited before the rollback fails.
  private func resultOfRollback(_ upgrade: DatabaseUpgrade) -> MaintenanceChange? {
    var haveAllReported = true
    var shortened: String?
    for node in [upgrade.node, upgrade.secondary].compactMap(\.self) where !isLost(node) {
      guard let seen = lastSeen(on: node), input.hasHeard(node) else {
        haveAllReported = false
        continue
      }
      let hasOld = seen.keeps(upgrade.oldIdentifier) || seen.systemIdentifier == upgrade.oldIdentifier
      guard hasOld, seen.maintenance.installed.contains(upgrade.from) else { continue }
      guard seen.isBehind(dataBefore: upgrade) else { return .rolledBack(upgrade.id, node: node) }
      shortened = node
    }
    guard haveAllReported else { return nil }
    // That node's server does not start until an operator accepts the loss.
    if let shortened { return .rolledBack(upgrade.id, node: shortened) }
    let reason = "no reachable node has both the old data and the programs of Postgres \(upgrade.from)"
    return .failed(upgrade.id, reason: FailureText(reason))
  }
}

extension DatabaseObservation {
  /// Whether the old data is in use and known to lack commits. Data whose position is not known yet is compared with the
  /// acknowledged position before its server starts.
  fileprivate func isBehind(dataBefore upgrade: DatabaseUpgrade) -> Bool {
    guard systemIdentifier == upgrade.oldIdentifier, let needed = upgrade.oldPosition, let position else {
      return false
    }
    return !position.reaches(needed)
  }
}
