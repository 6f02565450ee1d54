import Cluster
import Timing

// The modes `promoting` and `abandoning`. `pair.secondary` is being promoted, and `pair.primary` is the old primary.
//
// A return to the old primary loses nothing as long as the other server has never taken a commit. Its node can only tell
// that for good once it has stopped the server under a later epoch. So a silent node is awaited, however long.

extension DatabaseDecision {
  mutating func whilePromoting(_ pair: Pair) -> Ruling {
    completePromotion(pair) ?? abandonPromotion(pair) ?? .wait
  }

  mutating func whileAbandoning(_ pair: Pair) -> Ruling {
    completePromotion(pair) ?? chooseAfterAbandoning(pair) ?? .wait
  }

  private mutating func completePromotion(_ pair: Pair) -> Ruling? {
    if runsAsPrimary(pair.secondary) { return .step(to: .solo(primary: pair.secondary)) }
    if isLost(pair.secondary) {
      note(.databasePrimaryLost, on: pair.secondary, " is being promoted on \(pair.secondary), which is lost")
    }
    return nil
  }

  /// A promotion is abandoned if it takes too long, or its data turns out to lack commits. That needs both reports: the
  /// old primary is stopped with healthy data, and the other data is still marked as a standby's.
  private mutating func abandonPromotion(_ pair: Pair) -> Ruling? {
    guard isPromotionLate() || copies.lack(of: pair.secondary) != nil, copies.canResume(on: pair.primary),
      let seen = copies[pair.secondary], seen.isMarkedAsStandby
    else { return nil }
    return .step(to: .abandoning(primary: pair.secondary, from: pair.primary), reason: .promotionAbandoned)
  }

  /// No time limit leads back to a server that was replaced for a fault of its own. A stopped server is reported as
  /// healthy, whatever made it fail, and the promotion may only be replaying a long backlog.
  private mutating func isPromotionLate() -> Bool {
    switch database.transitions.last?.reason {
    case .primaryDown, .primaryHung, .primaryDamaged, .primaryDiskFull: false
    default: hasHeld(.promoting(database: name, epoch: database.epoch), for: settings.switchoverWithin)
    }
  }

  /// Without the old primary's report, the other server goes on.
  private func chooseAfterAbandoning(_ pair: Pair) -> Ruling? {
    guard let seen = copies[pair.secondary], seen.epoch == database.epoch, seen.server == .stopped else {
      return nil
    }
    guard seen.contents?.role == .standby(isUnpromoted: true), copies.canResume(on: pair.primary) else {
      return .step(to: .solo(primary: pair.secondary))
    }
    return .step(to: .solo(primary: pair.primary), reason: .promotionAbandoned)
  }
}
