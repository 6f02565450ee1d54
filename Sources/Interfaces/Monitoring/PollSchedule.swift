/// Chooses the ticks at which a manager asks its peers, and those at which it evaluates its alerts.
package struct PollSchedule {
  private var polledAt: ContinuousClock.Instant?
  private var hasJustPolled = false
  private var wasLeader = false

  package init() {}

  /// - Parameter isUrgent: false if alerts only fill `tercet alert ls`. A manager at rest then saves most of the work.
  package mutating func tick(isLeader: Bool, isUrgent: Bool, at now: ContinuousClock.Instant)
    -> (polls: Bool, evaluates: Bool)
  {
    // A new leader would repeat an alert that its predecessor has opened since the last poll.
    let isNewLeader = isLeader && !wasLeader
    let evaluates = !isNewLeader && (isUrgent || hasJustPolled)
    wasLeader = isLeader
    hasJustPolled = isNewLeader || polledAt.map { now - $0 >= .seconds(isUrgent ? 1 : 5) } ?? true
    if hasJustPolled { polledAt = now }
    return (hasJustPolled, evaluates)
  }
}
