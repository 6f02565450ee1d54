import Cluster
import Timing

// Records how far the acknowledged commits reach, and stops a database whose copies disagree. Both guard against disks
// that return from a snapshot.

extension DatabaseDecision {
  /// Commits the highest position that any report has shown: at intervals, and at once when the primary no longer reports.
  mutating func recordPosition() {
    guard let primary = database.primary,
      let heard = copies.requiredPosition(of: primary), heard != database.lineage.acknowledged
    else { return }
    let moved = Condition.positionMoved(database: name)
    let isPrimaryHeard = runsAsPrimary(primary) && input.silence(of: primary) < settings.nodeHeardWithin
    if let logged = database.lineage.acknowledged, logged.timeline == heard.timeline, isPrimaryHeard {
      guard hasHeld(moved, for: .seconds(1)) else { return }
    }
    timers.forget(moved)
    propose(.acknowledged(epoch: database.epoch, heard))
  }

  /// Returns whether another copy has commits that the primary lacks. Neither serves then, until an operator chooses.
  /// Only that copy's report begins a conflict, and only its report ends one.
  mutating func decideConflict() -> Bool {
    guard let primary = database.primary, !database.isPaused || database.condition != .normal else {
      return false
    }
    let rival = copies.holders.first {
      $0 != primary && copies.verdict(on: $0, as: .secondary(needsCopy: false)) == .wait(.conflict(with: $0))
    }
    guard case .conflict(let other) = database.condition else {
      if let rival { propose(.conflict(epoch: database.epoch, with: rival)) }
      return rival != nil
    }
    // An operator has moved one history away.
    if rival == nil, let seen = copies[other], seen.isSettled { propose(.recovered) }
    note(
      .databaseHistoriesConflict,
      " is stopped: \(other) has commits that the primary \(primary) lacks, as after a return to a "
        + "snapshot, and \(primary) may have taken others since. Both copies are kept. Choose one: "
        + "\(copies.takeover(on: primary)) or \(copies.takeover(on: other))")
    return true
  }
}
