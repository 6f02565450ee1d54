import Cluster
import Raft

// Keeps `Database.lineage` up to date, and stops a database whose copies disagree.

extension Controllers {
  /// Less WAL than this may be the health probe's alone, for which the log should not grow every second.
  private static let idleBytes: UInt64 = 512

  /// Commits how far acknowledged commits reach: at intervals, and at once when the primary no longer reports.
  mutating func recordPosition(
    of copies: DatabaseCopies, _ input: ControllerInput, _ pass: inout ControllerPass
  ) {
    let (database, moved) = (copies.database, Condition.positionMoved(database: copies.name))
    guard input.state.featureLevel >= .recordsCommitPositions, let primary = database.primary,
      let heard = copies.acknowledged, heard != database.lineage.acknowledged
    else { return }
    if let logged = database.lineage.acknowledged, logged.timeline == heard.timeline,
      copies[primary]?.primary != nil,
      input.silence(of: primary) < settings.nodeHeardWithin
    {
      let isIdle = heard.lsn.rawValue - logged.lsn.rawValue < Self.idleBytes
      guard timers.hasHeld(moved, for: .seconds(isIdle ? 10 : 1), &pass) else { return }
    }
    timers.forget(moved)
    pass.propose(.databaseChange(copies.name, .acknowledged(epoch: database.epoch, heard)))
  }

  /// Returns whether the database has to stand still.
  func decideConflict(of copies: DatabaseCopies, _ input: ControllerInput, _ pass: inout ControllerPass)
    -> Bool
  {
    let (database, name) = (copies.database, copies.name)
    guard let primary = database.primary, !database.isPaused || database.condition != .normal else {
      return false
    }
    let rival = copies.holders.first {
      $0 != primary && copies.verdict(on: $0, as: .secondary(needsCopy: false)) == .wait(.conflict(with: $0))
    }
    guard case .conflict(let other) = database.condition else {
      if let rival { pass.propose(.databaseChange(name, .conflict(epoch: database.epoch, with: rival))) }
      return rival != nil
    }
    // An operator has moved one history away.
    if rival == nil, copies[other]?.isSettled == true { pass.propose(.databaseChange(name, .recovered)) }
    pass.note(
      .databaseHistoriesConflict,
      "database \(name) is stopped: \(other) has commits that the primary \(primary) lacks, as after a return to a "
        + "snapshot, and \(primary) may have taken others since. Both copies are kept. Choose one: "
        + "\(copies.takeover(on: primary)) or \(copies.takeover(on: other))", subject: name)
    return true
  }
}
