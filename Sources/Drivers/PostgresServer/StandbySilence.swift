internal import Cluster

/// Measures on the primary's clock how long its synchronous standby has not replied.
struct StandbySilence {
  /// Shorter gaps are ordinary latency.
  private static let threshold = Duration.milliseconds(500)

  private var standby: String?
  private var lastReply: String?
  private var servedAt = ContinuousClock.now

  /// For a pause in which the primary has written no WAL that its standby could lack.
  mutating func noteIdle(until time: ContinuousClock.Instant) { servedAt = time }

  /// Nil while the standby replies, has everything, or commits wait for nobody.
  mutating func measure(_ state: ServerState, at now: ContinuousClock.Instant) -> Duration? {
    guard case .primary(let primary) = state.server, let name = state.configuredStandby
    else {
      standby = nil
      return nil
    }
    let follower = primary.follower(name)
    // An idle standby replies only once a second, so one that is not behind counts as replying.
    let isServed =
      follower.map { $0.flushed >= primary.position || state.standbyReplyTime != lastReply } ?? false
    if standby != name || isServed { servedAt = now }
    standby = name
    lastReply = state.standbyReplyTime
    return now - servedAt >= Self.threshold ? now - servedAt : nil
  }
}
