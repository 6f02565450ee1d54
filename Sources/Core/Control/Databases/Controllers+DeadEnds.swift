import Cluster
import Raft

// Exits from states that do not end by themselves: automatic where no commit can be lost, otherwise left to
// an operator.

extension Controllers {
  /// Returns to the old primary when a promotion does not finish. That loses nothing as long as the other server has
  /// never taken a commit, which it can only tell for good once it is stopped under a newer epoch.
  mutating func whilePromotionIsUnfinished(
    of database: Database, _ primary: String, _ from: String, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> Database.Mode? {
    guard input.state.featureLevel >= .verifiedEffects else { return nil }
    let name = database.specification.name
    let canResume = canResume(database, on: from, input)
    guard database.isAbandoningPromotion else {
      // A stopped server is reported healthy, whatever made it fail. The promotion may only be replaying a long backlog.
      let ownFaults: [DatabaseTransition.Reason?] = [
        .primaryDown, .primaryHung, .primaryDamaged, .primaryDiskFull,
      ]
      guard !ownFaults.contains(database.transitions.last?.reason) else { return nil }
      let isLate = timers.hasHeld(
        .promoting(database: name, epoch: database.epoch), for: settings.switchoverWithin, &pass)
      guard isLate, canResume, input.silence(of: primary) < settings.nodeLostAfter,
        case .present(_, _, standby: true, _)? = input.database(name, on: primary)?.data
      else { return nil }
      return database.mode
    }
    guard let seen = input.database(name, on: primary), seen.epoch == database.epoch,
      seen.server == .stopped
    else { return nil }
    return .solo(primary: seen.isUnpromoted && canResume ? from : primary)
  }

  /// Whether the old primary is stopped with the data that it had.
  private func canResume(_ database: Database, on node: String, _ input: ControllerInput) -> Bool {
    guard !database.isInDoubt, input.silence(of: node) < settings.nodeLostAfter,
      let seen = input.database(database.specification.name, on: node),
      case .present(let identifier, _, standby: false, _) = seen.data
    else { return false }
    // Data without a step since the secondary joined is an older directory, such as one on a disk that came back.
    return identifier == database.systemIdentifier && seen.epoch >= database.incarnation
      && seen.server == .stopped && seen.health == .healthy
  }

  /// Whether the primary should go on alone, so that its damaged secondary can be copied again.
  mutating func mustReplaceDamaged(
    _ secondary: String, of database: Database, _ primary: String, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> Bool {
    let name = database.specification.name
    guard database.specification.relaxAfter != nil,
      input.database(name, on: secondary)?.health == .damaged,
      input.database(name, on: primary)?.health == .healthy
    else { return false }
    return timers.hasHeld(.secondaryDamaged(database: name), for: settings.databaseRestartWithin, &pass)
  }

  /// Names the command by which another copy replaces the only complete one, when that is lost or does not serve.
  mutating func offerTakeover(of database: Database, _ input: ControllerInput, _ pass: inout ControllerPass) {
    let name = database.specification.name
    let only: String
    switch database.mode {
    case .solo(let node), .syncing(let node, _), .promoting(let node, _): only = node
    default: return
    }
    let isLost = input.state.nodes[only, \.health] != .ready
    let isFailing = !isLost && !database.isPaused && !serves(database, on: only, input)
    guard isLost || isFailing else {
      if database.hasFailed { pass.propose(.databaseChange(name, .recovered)) }
      return
    }
    // `afterSyncing` has named the command.
    if isLost, case .syncing = database.mode { return }
    guard !database.isPaused, let other = otherCopy(of: database, than: only, input) else { return }
    guard isLost || database.hasFailed else {
      if input.state.featureLevel >= .verifiedEffects,
        timers.hasHeld(.onlyCopyFailing(database: name, node: only), for: settings.switchoverWithin, &pass)
      {
        pass.propose(.databaseChange(name, .failed(epoch: database.epoch)))
      }
      return
    }
    pass.note(
      .databasePrimaryLost,
      "database \(name): its only complete copy is on \(only), which \(isLost ? "is lost" : "does not serve"). "
        + "If that is for good: `tercet promote \(name) --on \(other) --accept-lost-commits`", subject: name,
      node: only)
  }

  private func serves(_ database: Database, on node: String, _ input: ControllerInput) -> Bool {
    guard let seen = input.database(database.specification.name, on: node) else { return false }
    if case .primary(_, .some, _) = seen.server, case .solo = database.mode { return false }
    if case .primary = seen.server { return seen.health == .healthy || seen.health == .overloaded }
    return seen.server == .busy && seen.health == .overloaded
  }

  private func otherCopy(of database: Database, than node: String, _ input: ControllerInput) -> String? {
    input.state.nodes.keys.first { other in
      guard other != node, input.silence(of: other) < settings.nodeLostAfter,
        let seen = input.database(database.specification.name, on: other),
        case .present(let identifier, _, _, _) = seen.data
      else { return false }
      return identifier == database.systemIdentifier && !seen.isDamaged
    }
  }
}
