import Cluster
import Raft

// Keeps a database's primary in a zone that visitors can reach. These rules only choose among the moves that
// `Database.Mode.maySucceed` allows from `sync` and `stopped`, so a wrong probe or a wrong clock can cause a needless
// move, but never a lost commit.

/// How often a database has lately been moved because of the outside. A new leader starts without this memory.
struct OutsideMoves: Hashable, Sendable {
  private static let longestDelay = Duration.seconds(600)
  /// This long after the last move, the count starts anew.
  private static let forgottenAfter = Duration.seconds(1_800)

  private var count = 0
  private var last = Instant.origin
  private var epoch: UInt64 = 0

  /// A move that is proposed again from the same epoch counts once.
  mutating func record(from epoch: UInt64, at now: Instant) {
    if epoch != self.epoch { count = recent(at: now) + 1 }
    (self.epoch, last) = (epoch, now)
  }

  /// The configured delay, doubled for each recent move.
  func delay(_ first: Duration, at now: Instant) -> Duration {
    RetryPolicy(first: first, limit: max(first, Self.longestDelay)).delay(afterFailures: recent(at: now) + 1)
  }

  private func recent(at now: Instant) -> Int { now - last < Self.forgottenAfter ? count : 0 }
}

extension Controllers {
  enum OutsideDecision {
    /// The usual rules apply.
    case none
    case wait
    case move(Database.Mode)
  }

  /// Time for a probe's result to reach the leader.
  private static let reportTime = Duration.milliseconds(500)

  /// Decides for a database in `sync` whose primary serves.
  ///
  /// - Parameter follows: whether the secondary streams from the primary and replies.
  mutating func decideOutside(
    of copies: DatabaseCopies, _ primary: String, _ secondary: String, follows: Bool,
    _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> OutsideDecision {
    let (database, name) = (copies.database, copies.name)
    guard input.onlyOutsideReaches(secondary, not: primary), !database.isInDoubt else { return .none }
    var lasted = timers.duration(of: .outsideLost(database: name))
    // One slow reply of the secondary must not cut the switchover's delay short.
    if !follows { lasted = min(lasted, timers.duration(of: .secondaryMissing(database: name))) }
    if !follows, awaitsMediator(database, toReach: secondary, input, &pass) { return .wait }
    guard copies.canReplacePrimary(on: secondary) else { return .none }
    // Without its secondary the primary would soon go on alone, and could then not be replaced without loss. The wait
    // only gives the secondary's probe time to fail too.
    var delay = max(outsideDetectionTime(of: secondary, input), settings.tolerance.duration)
    if follows {
      delay = max(
        delay, (outsideMoves[name] ?? OutsideMoves()).delay(settings.databaseOutsideAfter, at: input.now))
    }
    guard lasted >= delay else {
      pass.wait(until: input.now + Duration(nanoseconds: delay.nanoseconds - lasted.nanoseconds))
      pass.note(
        .databaseMovePending,
        "database \(name): moves to \(secondary) when \(primary) has been without the outside for "
          + "\(delay.milliseconds / 1_000) s", subject: name, node: primary)
      return follows ? .none : .wait
    }
    if follows, copies[secondary]?.delaysSwitchover == true { return .none }
    if follows, copies.needsFailoverRules(primary: primary, secondary: secondary) { return .none }
    guard follows ? isHeard(secondary, input, &pass) : canTakeOver(copies, on: secondary, input, &pass) else {
      return follows ? .none : .wait
    }
    outsideMoves[name, default: OutsideMoves()].record(from: database.epoch, at: input.now)
    return .move(
      follows ? .switching(from: primary, to: secondary) : .promoting(primary: secondary, from: primary))
  }

  /// Whether a switchover whose last WAL does not arrive must go forward all the same: back on the old primary the
  /// database would run alone, out of the visitors' reach. The secondary has every acknowledged commit.
  mutating func finishesForVisitors(
    _ copies: DatabaseCopies, _ from: String, _ to: String, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> Bool {
    if input.site(of: copies.database.stack)?.chosen.promotions[copies.name] == to { return true }
    return input.onlyOutsideReaches(to, not: from) && !copies.database.isInDoubt
      && copies.canReplacePrimary(on: to)
      && timers.hasHeld(.outsideLost(database: copies.name), for: settings.shutdownCheckpointWithin, &pass)
  }

  /// How long a primary must at least wait for its secondary: one fault may have taken both the secondary and the
  /// outside from it, and its probe needs time to tell.
  func leastPatience(of database: Database, _ input: ControllerInput) -> Duration {
    guard case .sync(let primary, let secondary) = database.mode, input.outsideReaches(secondary) == true,
      input.state.nodes[secondary]?.availability == .active
    else { return .zero }
    return outsideDetectionTime(of: primary, input)
  }

  /// Reports why a database stays in a zone that visitors cannot reach.
  func noteUnreachablePrimary(_ database: Database, _ input: ControllerInput, _ pass: inout ControllerPass) {
    guard let primary = database.primary, input.outsideReaches(primary) == false else { return }
    if case .sync = database.mode { return }
    let other = input.state.nodes.values.first {
      database.specification.zones.contains($0.zone) && $0.health == .ready
        && input.onlyOutsideReaches($0.name, not: primary)
    }
    guard let other else { return }
    pass.note(
      .databaseMovePending,
      "database \(database.specification.name): cannot move to \(other.name), which reaches the outside, until that "
        + "has every commit", subject: database.specification.name, node: primary)
  }

  private func outsideDetectionTime(of node: String, _ input: ControllerInput) -> Duration {
    // A report may hold any number.
    input.reports[node]?.outside.map { min($0.detectionTime, .seconds(120)) + Self.reportTime } ?? .zero
  }
}

extension ControllerInput {
  /// Nil if the node has no probe.
  func outsideReaches(_ node: String) -> Bool? { reports[node]?.outside?.isReachable }

  /// Whether, by their last reports, visitors reach the one node and not the other, and the one may take a primary.
  func onlyOutsideReaches(_ node: String, not other: String) -> Bool {
    outsideReaches(other) == false && outsideReaches(node) == true
      && state.nodes[node]?.availability == .active
  }
}
