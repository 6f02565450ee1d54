import Cluster
import Raft

extension Controllers {
  /// Moves a database's upgrade on. Returns whether its replication has to stand still meanwhile.
  mutating func decideUpgrade(of database: Database, _ input: ControllerInput, _ pass: inout ControllerPass)
    -> Bool
  {
    let name = database.specification.name
    if let lost = lostUpgrade(of: database, input) {
      pass.propose(.databaseChange(name, .maintenance(.adopted(lost))))
      return true
    }
    guard let upgrade = database.upgrade else { return false }
    let decision: MaintenanceChange?
    switch upgrade.phase {
    case _ where upgrade.isUnderWay && database.activeUpgrade == nil:
      decision = .failed(upgrade.id, reason: "the database has changed roles meanwhile")
    case .checking: decision = afterChecks(upgrade, of: database, input)
    case .converting: decision = afterConversion(upgrade, of: database, input)
    case .upgraded where upgrade.wantsRollback: decision = rollback(upgrade, of: name, input)
    case .upgraded, .rolledBack, .finished, .failed, .checked: decision = nil
    }
    // The primary serves while the conversion is prepared. Its last position goes into the log before the result.
    if upgrade.phase == .converting {
      recordPosition(of: input.copies(of: database, within: settings.nodeLostAfter), input, &pass)
    }
    if let decision { pass.propose(.databaseChange(name, .maintenance(decision))) }
    // A primary that is stopped deliberately is not replaced.
    if decision != nil || upgrade.phase == .converting { return true }
    // No secondary may join a server that still runs on the replaced data.
    guard upgrade.keepsData, case .solo(let primary) = database.mode,
      let replaced = database.replacedIdentifier
    else { return false }
    guard let seen = input.database(name, on: primary), seen.systemIdentifier == replaced else {
      return false
    }
    if upgrade.phase == .upgraded, !seen.keeps(database.systemIdentifier) {
      pass.note(
        .databaseNotWritable,
        "database \(name): \(primary) has lost the upgraded data, as after a return to a snapshot. If that is for "
          + "good: `tercet db upgrade \(name) --rollback`", subject: name, node: primary)
    }
    return true
  }

  /// An upgrade that only the managers before a recovery knew to be committed. Its data has the newest commits, and
  /// would count as another database's.
  private func lostUpgrade(of database: Database, _ input: ControllerInput) -> DatabaseUpgrade? {
    guard database.isInDoubt, input.state.featureLevel >= .adoptsUpgrades,
      database.upgrade?.isUnderWay != true,
      let old = database.systemIdentifier
    else { return nil }
    let copies = input.copies(of: database, within: settings.nodeLostAfter)
    guard copies.holders.allSatisfy({ copies[$0]?.primary == nil }) else { return nil }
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
      (upgrade.from, upgrade.newIdentifier) = (from, new)
      return upgrade
    }
    return nil
  }

  private func afterChecks(_ upgrade: DatabaseUpgrade, of database: Database, _ input: ControllerInput)
    -> MaintenanceChange?
  {
    var versions: [Int] = []
    for node in database.members {
      if let failure = absence(of: node, upgrade, input) { return failure }
      guard let seen = input.database(database.specification.name, on: node)?.maintenance,
        seen.version != 0
      else { continue }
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
    return versions.count == database.members.count
      ? versions.first.map { .checked(upgrade.id, from: $0) } : nil
  }

  private func afterConversion(_ upgrade: DatabaseUpgrade, of database: Database, _ input: ControllerInput)
    -> MaintenanceChange?
  {
    if let failure = absence(of: upgrade.node, upgrade, input) { return failure }
    guard let seen = input.database(database.specification.name, on: upgrade.node)?.maintenance else {
      return nil
    }
    if let verdict = seen.verdict, verdict.upgrade == upgrade.id, let failure = verdict.failure {
      return .failed(upgrade.id, reason: "\(failure) (on \(upgrade.node))")
    }
    // A node whose manager has restarted may have returned from a snapshot.
    let copies = input.copies(of: database, within: settings.nodeLostAfter)
    if copies[upgrade.node]?.isUnproven == true {
      if let lack = copies.lack(of: upgrade.node), lack.isBehind {
        return .failed(upgrade.id, reason: "the data on \(upgrade.node) is not converted: \(lack)")
      }
      if copies.awaitsComparison(upgrade.node) {
        return upgrade.secondary.flatMap { absence(of: $0, upgrade, input) }
      }
    }
    // The commit makes this node's copy the only one, so the node has to be there.
    guard seen.convertedFor == upgrade.id, let converted = seen.converted,
      input.hasHeard(upgrade.node), input.silence(of: upgrade.node) < settings.nodeHeardWithin
    else { return nil }
    return .converted(upgrade.id, systemIdentifier: converted.systemIdentifier)
  }

  /// A manager may restart during an upgrade. When it stays away, the usual failover follows.
  private func absence(of node: String, _ upgrade: DatabaseUpgrade, _ input: ControllerInput)
    -> MaintenanceChange?
  {
    guard input.silence(of: node) >= max(settings.databaseManagerGrace, settings.nodeLostAfter) else {
      return nil
    }
    return .failed(upgrade.id, reason: "node \(node) is lost")
  }

  /// The former secondary's old data has every commit that was acknowledged, too.
  private func rollback(_ upgrade: DatabaseUpgrade, of name: String, _ input: ControllerInput)
    -> MaintenanceChange?
  {
    var isComplete = true
    var shortened: String?
    for node in [upgrade.node, upgrade.secondary].compactMap(\.self)
    where input.silence(of: node) < settings.nodeLostAfter {
      guard let seen = input.database(name, on: node), input.hasHeard(node) else {
        isComplete = false
        continue
      }
      let hasOld = seen.keeps(upgrade.oldIdentifier) || seen.systemIdentifier == upgrade.oldIdentifier
      if hasOld, seen.maintenance.installed.contains(upgrade.from) {
        let isBehind =
          seen.systemIdentifier == upgrade.oldIdentifier
          && upgrade.oldPosition.flatMap { seen.position?.reaches($0) } == false
        guard isBehind else { return .rolledBack(upgrade.id, node: node) }
        shortened = node
      }
    }
    // It does not start until an operator accepts the loss.
    if isComplete, let shortened { return .rolledBack(upgrade.id, node: shortened) }
    let reason = "no reachable node has both the old data and the programs of Postgres \(upgrade.from)"
    return isComplete ? .failed(upgrade.id, reason: FailureText(reason)) : nil
  }

  /// Starts a vacuum when it is due, and records its end. Whichever node is the primary carries it out.
  func decideVacuum(of database: Database, _ input: ControllerInput, _ pass: inout ControllerPass) {
    let (name, now) = (database.specification.name, input.wallClockMilliseconds / 1_000)
    guard let schedule = database.specification.vacuumSchedule, let primary = database.primary, now > 0 else {
      return
    }
    var next = VacuumRun(startedAt: now)
    if let last = database.vacuum, last.finishedAt == nil {
      guard input.database(name, on: primary)?.maintenance.vacuumed == last.startedAt else { return }
      next = VacuumRun(startedAt: last.startedAt, finishedAt: now)
    } else if let last = database.vacuum {
      // A clock that was far ahead must not suspend the schedule.
      let isDue = schedule.next(after: last.startedAt).map { $0 <= now } ?? false
      guard isDue || last.startedAt > now + 86_400 else { return }
    }
    pass.schedule(.databaseChange(name, .maintenance(.vacuum(next))), input)
  }
}
