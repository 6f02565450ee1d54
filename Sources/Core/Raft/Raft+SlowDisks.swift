/// A slow disk is a reason to change the leader only if the other disks are faster. Machines that share their storage
/// become slow together, and then a slow leader is better than none.
extension Raft {
  /// Equal disks differ by a factor of two, because a write may have to wait for the sync before its own.
  private static let outpacedFactor = 4
  /// A disk that does not answer for this many election timeouts is hung, however slow the others are.
  private static let timeoutsUntilHung = 10

  /// Whether a leader must hand over because of its disk.
  var diskForbidsLeading: Bool {
    guard diskIsStalled, let oldest = writes.oldestIssuedAt else { return false }
    return writes.isOutpaced(by: Self.outpacedFactor, at: now)
      || oldest + settings.electionTimeout.lowerBound * Self.timeoutsUntilHung <= now
  }

  /// Puts off the next election after a slow write of the term and vote. The other voters may need as long, and
  /// a new term would void their votes.
  mutating func allowForSlowVotes(ownTook duration: Duration) {
    guard duration > settings.heartbeatInterval, leader == nil else { return }
    resetElectionDeadline()
    electionDeadline = electionDeadline + min(duration, settings.electionTimeout.upperBound) * 2
  }
}
