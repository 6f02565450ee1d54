import Cluster
import Raft

/// This process's memory of a database, beyond its observable state.
struct DatabaseMemory: Hashable, Sendable {
  /// The epoch this memory belongs to; a new one begins anew.
  var epoch: UInt64 = 0
  /// The standby for which the primary made a slot.
  var admitted: String?
  /// The synchronous standby, once confirmed. `barrier` is the primary's WAL position at that time: earlier
  /// commits did not wait.
  var synchronized: String?
  /// The standby that was last made synchronous. The majority may already rely on it, so the server must not
  /// restart without it while the log says `syncing`.
  var committedTo: String?
  var barrier: LSN?
  /// Whether the standby has reached a barrier since the server was last seen stopped.
  var hasCaughtUp = false
  var progress = StandbyProgress()
  /// The driver has evidence that the data cannot follow: it has to be rewound or copied.
  var needsCopy = false
  /// The server could not open the site's database when it last ran. This outlasts epochs.
  var isDamaged = false
  var failedCopies: FailedCopies?
  /// Since when the primary's node has not been heard.
  private var apartSince: Instant?
  var hungSince: Instant?
  /// The last configuration applied to the running server, with its role: a new primary is configured again.
  var configured: Configured?
  var configuredAt: Instant?
  var verdict: ParameterVerdict?
  var maintenance = MaintenanceMemory()

  struct Configured: Hashable, Sendable {
    var specification: DatabaseSpecification
    var isPrimary: Bool
  }

  /// Each attempt loads the primary, so the delay doubles from 1 s to 5 minutes.
  struct FailedCopies: Hashable, Sendable {
    var count: Int
    var reason: String
    var at: Instant
    /// An operator asked for the copy, and can cancel it.
    var isRequested: Bool

    var delay: Duration { min(.seconds(1 << min(count - 1, 9)), .seconds(300)) }
  }

  mutating func begin(epoch: UInt64) {
    self.epoch = epoch
    admitted = nil
    needsCopy = false
    failedCopies = nil
    progress.restart()
  }

  /// Returns whether the primary's node has just returned. Failures during its absence must not delay rejoining.
  mutating func notePrimary(isHeard: Bool, at now: Instant) -> Bool {
    guard isHeard else {
      apartSince = apartSince ?? now
      return false
    }
    guard let since = apartSince.take() else { return false }
    if let failed = failedCopies, failed.at >= since { failedCopies = nil }
    return true
  }

  /// Every step writes the server's files from its specification, and a failed step may have done so too.
  mutating func forgetConfiguration(unlessOf specification: DatabaseSpecification) {
    if configured?.specification != specification { configured = nil }
  }
}

/// Tells when a standby has stalled, so that its driver should find the cause. Time alone never leads to a
/// copy.
struct StandbyProgress: Hashable, Sendable {
  private static let firstPatience = Duration.seconds(1)
  private static let longestPatience = Duration.seconds(8)

  /// For how long the server could have followed its primary and did not.
  private var apart = Duration.zero
  private var patience = Self.firstPatience
  private var judgedAt = Instant.origin
  private var received = LSN(0)
  private var replayed = LSN(0)

  var isStalled: Bool { apart >= patience }

  mutating func restart() { (apart, patience) = (.zero, Self.firstPatience) }

  /// The driver has examined the data and found no fault.
  mutating func didExamine() {
    if isStalled { patience = min(patience * 2, Self.longestPatience) }
    apart = .zero
  }

  /// The standby's own `streaming` flag does not count: one whose WAL has diverged connects and is sent away again, many
  /// times a second. One that follows advances, or has caught up in its primary's view.
  mutating func judge(
    _ seen: DatabaseObservation, as standby: String, of primary: DatabaseObservation?, at now: Instant
  ) {
    guard case .standby(let received, let replayed, _, _, _) = seen.server else { return }
    let advances = received > self.received || replayed > self.replayed
    (self.received, self.replayed) = (received, replayed)
    if advances || primary?.isFollowed(by: standby) == true {
      restart()
    } else if case .primary? = primary?.server {
      // Count at most a second: the state during a longer gap between passes is unknown.
      apart = apart + min(now - judgedAt, .seconds(1))
    }
    judgedAt = now
  }
}
