import Cluster
import Raft

// Exits from states that do not end by themselves: automatic where no commit can be lost, otherwise left to
// an operator.

extension Controllers {
  /// Returns to the old primary when a promotion does not finish. That loses nothing as long as the other server has
  /// never taken a commit, which it can only tell for good once it is stopped under a newer epoch.
  mutating func afterPromoting(
    _ copies: DatabaseCopies, _ primary: String, _ from: String, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> Database.Mode? {
    let (database, name, seen) = (copies.database, copies.name, copies[primary])
    if seen?.primary != nil { return .solo(primary: primary) }
    if input.silence(of: primary) >= settings.nodeLostAfter {
      pass.note(
        .databasePrimaryLost, "database \(name) is being promoted on \(primary), which is lost",
        subject: name,
        node: primary)
    }
    guard input.state.featureLevel >= .abandonsPromotions else { return nil }
    let canResume = copies.canResume(on: from)
    if case .abandoning = database.mode {
      guard let seen, seen.epoch == database.epoch, seen.server == .stopped else { return nil }
      return .solo(primary: seen.contents?.role == .standby(isUnpromoted: true) && canResume ? from : primary)
    }
    // A stopped server is reported healthy, whatever made it fail. The promotion may only be replaying a long backlog.
    let ownFaults: [DatabaseTransition.Reason?] = [
      .primaryDown, .primaryHung, .primaryDamaged, .primaryDiskFull,
    ]
    let isLate =
      !ownFaults.contains(database.transitions.last?.reason)
      && timers.hasHeld(
        .promoting(database: name, epoch: database.epoch), for: settings.switchoverWithin, &pass)
    guard isLate || copies.lack(of: primary) != nil, canResume, seen?.isMarkedAsStandby == true else {
      return nil
    }
    return .abandoning(primary: primary, from: from)
  }

  /// Whether the primary should go on alone, so that its damaged secondary can be copied again.
  mutating func mustReplaceDamaged(
    _ secondary: String, of copies: DatabaseCopies, _ primary: String, _ pass: inout ControllerPass
  ) -> Bool {
    copies.database.specification.relaxAfter != nil && copies[secondary]?.health == .damaged
      && copies[primary]?.health == .healthy
      && timers.hasHeld(.secondaryDamaged(database: copies.name), for: settings.databaseRestartWithin, &pass)
  }

  /// Names the command that chooses a copy, when the only one that may have every commit is lost or does not serve.
  mutating func offerTakeover(
    of copies: DatabaseCopies, _ input: ControllerInput, _ pass: inout ControllerPass
  ) {
    let (database, name) = (copies.database, copies.name)
    guard let only = database.members.first, database.systemIdentifier != nil else { return }
    let isLost = input.state.nodes[only]?.health != .ready
    guard isLost || database.condition == .failed || !copies.serves(on: only) else { return }
    if copies[only]?.data == .absent, copies.holders.isEmpty,
      timers.hasHeld(.onlyCopyFailing(database: name, node: only), for: settings.databaseRestartWithin, &pass)
    {
      pass.note(
        .databasePrimaryLost,
        "database \(name): its data is gone from \(only), and no reachable node has a copy. Put it back, or run "
          + "`tercet backup restore \(name) --in-place`", subject: name, node: only)
    }
    if database.isInDoubt, copies[only]?.contents != nil, copies.holders.isEmpty,
      database.members.allSatisfy({ copies[$0] != nil })
    {
      pass.note(
        .databasePrimaryLost,
        "database \(name): its data on \(only) was replaced, as by a restore or copy that the recovery has lost. "
          + "Repeat that, which sets the present data aside: `tercet backup restore \(name) --in-place` or "
          + "`tercet db copy`", subject: name, node: only)
    }
    let partner = database.mode.isPromotion ? nil : database.members.dropFirst().first
    let ownLack = copies.lack(of: only)
    let partnersLack = partner.flatMap { copies.lack(of: $0, as: .successor) }
    let isOnly = database.completeCopies == [only] || ownLack != nil || partnersLack != nil
    guard isOnly, isLost || !copies.serves(on: only) && (!database.isPaused || ownLack != nil) else {
      if database.condition == .failed { pass.propose(.databaseChange(name, .recovered)) }
      return
    }
    // `afterSyncing` has named the command.
    if isLost, case .syncing = database.mode { return }
    let other = copies.best(besides: ownLack == nil ? only : nil)
    guard let other, !database.isPaused || ownLack != nil else { return }
    guard isLost || database.condition == .failed else {
      guard input.state.featureLevel >= .recordsDatabaseFailures else { return }
      // A secondary that is still starting may yet take over.
      let isFinal = ownLack != nil && partner.map(copies.mayYetSucceed) != true
      let failing = Condition.onlyCopyFailing(database: name, node: only)
      guard isFinal || timers.hasHeld(failing, for: settings.switchoverWithin, &pass) else { return }
      return pass.propose(.databaseChange(name, .failed(epoch: database.epoch)))
    }
    let fate = isLost ? "is lost" : "does not serve"
    var (code, text) = (ProblemCode.databaseCopyBehind, "")
    if let ownLack {
      let awaited = partner.flatMap { copies[$0] == nil ? $0 : nil } ?? "the missing data"
      text =
        "\(only) cannot serve: \(ownLack), as after a return to a snapshot. It waits for \(awaited). If that is lost"
    } else if let partner, let partnersLack, database.completeCopies.count > 1 {
      text = "\(partner) is not promoted: \(partnersLack). It waits for \(only), which \(fate). If that is"
    } else {
      (code, text) = (.databasePrimaryLost, "its only complete copy is on \(only), which \(fate). If that is")
    }
    pass.note(
      code, "database \(name): \(text) for good: \(copies.takeover(on: other))", subject: name, node: only)
  }
}
