import Cluster
import Timing

/// The leader's decision about one database, in one pass of the controllers.
///
/// Each mode has a list of rules, in their order of priority. The first rule that applies either takes a step or waits.
/// The rules decide only the timing. Two checks elsewhere ensure that no commit is lost: the log refuses a step that
/// `Database.Mode.maySucceed` forbids, and `DatabaseCopies.verdict` compares a copy with the acknowledged commits.
///
/// A secondary is promoted only from a mode in which it has every acknowledged commit, and only if `canTakeOver` holds:
///
/// | Mode | Rule | The secondary is promoted when |
/// |---|---|---|
/// | `sync` | `failOver` | the primary has failed |
/// | `sync` | `followVisitors` | it no longer follows, and only its node reaches the outside |
/// | `sync` | `chooseSurvivor` | the zones are cut from each other, and its zone is to serve the site |
/// | `switching` | `replaceLostPrimary` | the old primary's node is lost before the server has stopped |
/// | `switching` | `followShutdown` | the old primary's shutdown checkpoint takes too long |
/// | `stopped` | `promoteCaughtUp` | it has the old primary's last record |
/// | `stopped` | `promoteForVisitors` | visitors could not use the old primary |
/// | `stopped` | `endWaitForLastRecord` | the last record does not arrive, and the old primary cannot or may not go on alone |
///
/// An operator's `db promote --accept-lost-commits` needs no decision here; `offerTakeover` only names that command.
struct DatabaseDecision {
  let input: ControllerInput
  let settings: ControlSettings
  /// The database, and the servers of the nodes that were heard within `nodeLostAfter`. `copies[node]` is nil for a
  /// silent node, and for one whose driver has not observed this database.
  let copies: DatabaseCopies
  let flapDamper: FlapDamper
  /// The moves, or nil until the outside probe has moved this database.
  var outsideMoves: OutsideMoves?
  /// A timer runs only while every pass asks for it, so the order of a rule's conditions matters.
  var timers: Timers
  var pass: ControllerPass

  var database: Database { copies.database }
  var name: String { copies.name }

  /// The nodes of a database's two servers. During a switchover or a promotion, they keep the roles that they had before.
  struct Pair {
    let primary: String
    let secondary: String
  }

  /// The answer of a rule that applies. A rule that does not apply returns nil.
  enum Ruling {
    /// `reason` goes into the database's history; a routine step has none.
    case step(to: Database.Mode, reason: DatabaseTransition.Reason? = nil)
    /// The mode stays, and no later rule is asked.
    case wait
  }

  mutating func decide() {
    decideParameters()
    decideRequest()
    noteUnreachablePrimary()
    decideVacuum()
    // While one of these has work, the servers keep their roles.
    if decideUpgrade() || decideAdoption() || decideConflict() { return }
    switch ruling() {
    case .step(let mode, let reason):
      propose(mode, because: reason)
    case .wait:
      recordPosition()
      offerTakeover()
    }
  }

  private mutating func ruling() -> Ruling {
    switch database.mode {
    case .waiting: whileWaiting()
    case .initializing(let primary): whileInitializing(on: primary)
    case .solo(let primary): whileAlone(on: primary)
    case .syncing(let primary, let secondary): whileSyncing(Pair(primary: primary, secondary: secondary))
    case .sync(let primary, let secondary): whileInSync(Pair(primary: primary, secondary: secondary))
    case .switching(let from, let to): whileSwitching(Pair(primary: from, secondary: to))
    case .stopped(let from, let to, let end): whileStopped(Pair(primary: from, secondary: to), at: end)
    case .promoting(let promoted, let from): whilePromoting(Pair(primary: from, secondary: promoted))
    case .abandoning(let promoted, let from): whileAbandoning(Pair(primary: from, secondary: promoted))
    }
  }

  // MARK: Results

  private mutating func propose(_ mode: Database.Mode, because reason: DatabaseTransition.Reason?) {
    var step = DatabaseStep(database: name, expectedEpoch: database.epoch, mode: mode)
    if case .initializing(let node) = database.mode { step.systemIdentifier = copies[node]?.systemIdentifier }
    step.reason = reason
    copies.addEvidence(to: &step)
    if pass.checksAssertions { check(step) }
    pass.propose(.database(step))
  }

  mutating func propose(_ change: DatabaseChange) { pass.propose(.databaseChange(name, change)) }

  /// Adds a problem to the status. Its text follows `database NAME`.
  mutating func note(_ code: ProblemCode, on node: String? = nil, _ text: FailureText) {
    pass.note(code, "database \(name)" + text, subject: name, node: node)
  }

  /// Whether the condition has held in every pass for this long.
  mutating func hasHeld(_ condition: Condition, for duration: Duration) -> Bool {
    timers.hasHeld(condition, for: duration, &pass)
  }

  /// Asks for a pass when `limit` is reached, of which `elapsed` has passed.
  mutating func decideAgain(after limit: Duration, elapsed: Duration = .zero) {
    pass.wait(until: input.now + Duration(nanoseconds: limit.nanoseconds - elapsed.nanoseconds))
  }

  // MARK: Assertions

  private mutating func check(_ step: DatabaseStep) {
    let isAllowed = database.isPaused || input.state.accepts(.database(step))
    pass.check(isAllowed, "a database's next step is one that its state allows")
    switch step.mode {
    case .initializing(let node) where database.backups.seed == nil, .syncing(_, let node):
      let isFit = isActive(node) && isMarkedReady(node)
      pass.check(isFit, "a new copy of a database goes to an active, ready node")
    case .switching(_, let node):
      let isFit = isActive(node)
      pass.check(isFit, "no primary switches over to a drained node")
    case .promoting(let node, _):
      guard let acknowledged = step.acknowledged, let position = lastSeen(on: node)?.position else { return }
      pass.check(
        position.reaches(acknowledged), "a copy is promoted only if it reaches the acknowledged position")
    default:
      break
    }
  }
}

extension State {
  /// Applies the intent to a copy.
  fileprivate func accepts(_ intent: Intent) -> Bool {
    var copy = self
    let proposal = Proposal(request: nil, origin: "controller/", wallClockMilliseconds: 0, intent: intent)
    return !copy.apply(proposal, at: appliedIndex + 1).outcome.isRefused
  }
}
