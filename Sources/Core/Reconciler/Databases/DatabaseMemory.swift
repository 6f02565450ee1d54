import Cluster
import Timing

/// This process's memory of a database, beyond its observable state.
struct DatabaseMemory: Hashable, Sendable {
  /// The epoch that `admitted` and `joining` belong to.
  var epoch: UInt64 = 0
  var proof = Proof.missing(target: nil)
  /// Since when the proof is missing; nil once the proof is given.
  var unprovenSince: Instant?
  /// The next step depends on another node's report.
  var awaitsReport = false
  /// The standby for which the primary made a slot.
  var admitted: String?
  var synchrony = Synchrony.off
  var joining = Joining()
  var hungSince: Instant?
  /// The last configuration applied to the running server, with its role: a new primary is configured again.
  var configured: Configured?
  var verdict: ParameterVerdict?
  var maintenance = MaintenanceMemory()

  /// The state of the proof: see `DatabaseObservation.isUnproven`.
  enum Proof: Hashable, Sendable {
    /// `target`: the primary's position when this process first heard of it, which a standby has to receive.
    case missing(target: LSN?)
    case given
  }

  /// The last synchronous standby that a step has confirmed.
  enum Synchrony: Hashable, Sendable {
    case off
    /// The server has stopped since. The majority may already rely on the standby, so the server must not restart
    /// without it while the log says `syncing`.
    case interrupted(String)
    /// Commits before `barrier` did not wait. `hasCaughtUp`: the standby has had them all since the server started.
    case on(String, barrier: LSN?, hasCaughtUp: Bool)

    var standby: String? {
      switch self {
      case .off: nil
      case .interrupted(let standby), .on(let standby, _, _): standby
      }
    }

    func isOn(for standby: String?) -> Bool { if case .on(standby, _, _) = self { true } else { false } }
    var hasCaughtUp: Bool { if case .on(_, _, true) = self { true } else { false } }

    /// Whether commits wait for the standby, and it holds all that were made before they did.
    func isCertain(of server: DatabaseObservation.Primary) -> Bool {
      guard case .on(let standby, let barrier?, _) = self, server.synchronousStandby == standby else {
        return false
      }
      return server.standbys.contains { $0.name == standby && $0.flushed >= barrier }
    }

    mutating func observe(_ seen: DatabaseObservation) {
      guard case .on(let standby, let barrier, let hasCaughtUp) = self, !seen.isBusy else { return }
      guard let server = seen.primary else {
        self = .interrupted(standby)
        return
      }
      let position = barrier ?? (server.synchronousStandby == standby ? server.position : nil)
      self = .on(standby, barrier: position, hasCaughtUp: hasCaughtUp)
      if isCertain(of: server) { self = .on(standby, barrier: position, hasCaughtUp: true) }
    }
  }

  struct Configured: Hashable, Sendable {
    @Indirect var specification: DatabaseSpecification
    var ownNetworks: [IPPrefix]
    var reliesOnOpenSegment: Bool
    var isPrimary: Bool
    var at: Instant

    func fulfills(_ assignment: DatabaseAssignment) -> Bool {
      specification == assignment.specification && ownNetworks == assignment.ownNetworks
        && reliesOnOpenSegment == assignment.reliesOnOpenSegment
    }
  }

  /// Every step writes the server's files from its specification, and a failed step may have done so too.
  mutating func forgetConfiguration(unlessOf action: DatabaseAction) {
    if configured?.specification != action.specification || configured?.ownNetworks != action.ownNetworks {
      configured = nil
    }
  }
}

/// A secondary's attempts to follow its primary in one epoch.
struct Joining: Hashable, Sendable {
  var progress = StandbyProgress()
  /// The driver has evidence that the data cannot follow: it has to be rewound or copied.
  var needsCopy = false
  var failedCopies: FailedCopies?
  /// The primary whose node this one has not heard for a while, although the log has that node as ready. The data here
  /// has to be replaced, which waits for that node's report.
  var unheardSource: String?
  /// Since when the primary's node has not been heard.
  private var apartSince: Instant?

  /// Each attempt loads the primary, so the delay doubles from 1 s to 5 minutes.
  struct FailedCopies: Hashable, Sendable {
    var count: Int
    var reason: FailureText
    var at: Instant
    /// An operator asked for the copy, and can cancel it.
    var isRequested: Bool

    var delay: Duration { RetryPolicy(first: .seconds(1), limit: .seconds(300)).delay(afterFailures: count) }
  }

  mutating func restart() {
    needsCopy = false
    failedCopies = nil
    progress.restart()
  }

  /// Whether the primary's node has been unheard for longer than any tolerance.
  func isLongApart(at now: Instant) -> Bool { now - (apartSince ?? now) > Tolerance.longest.duration }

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
}

/// Tells when a standby has stalled, so that its driver should find the cause. Time alone never leads to a
/// copy.
struct StandbyProgress: Hashable, Sendable {
  private static let examinations = RetryPolicy<Duration>(first: .seconds(1), limit: .seconds(8))

  /// For how long the server could have followed its primary and did not.
  private var apart = Duration.zero
  private var patience = Self.examinations.first
  private var judgedAt = Instant.origin
  private var received = LSN(0)
  private var replayed = LSN(0)

  var isStalled: Bool { apart >= patience }

  mutating func restart() {
    apart = .zero
    patience = Self.examinations.first
  }

  /// The driver has examined the data and found no fault.
  mutating func didExamine() {
    if isStalled { patience = Self.examinations.delay(following: patience) }
    apart = .zero
  }

  /// The standby's own `streaming` flag does not count: one whose WAL has diverged connects and is sent away again, many
  /// times a second. One that follows advances, or has caught up in its primary's view.
  ///
  /// - Parameter following: the primary's view. Time in which the primary does not report is not counted against the
  ///   standby, which cannot follow a primary that is down.
  mutating func judge(
    _ server: DatabaseObservation.Follower, following: DatabaseCopies.Following, at now: Instant
  ) {
    let advances = server.received > received || server.replayed > replayed
    received = server.received
    replayed = server.replayed
    if advances || following == .follows {
      restart()
    } else if following == .doesNotFollow {
      // Count at most a second: the state during a longer gap between passes is unknown.
      apart = apart + min(now - judgedAt, .seconds(1))
    }
    judgedAt = now
  }
}
