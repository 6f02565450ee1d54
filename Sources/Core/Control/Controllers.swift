public import Cluster
public import Timing

/// The leader's controllers. Between passes they remember how long conditions have held. A new leader starts
/// without this memory, and at worst waits a little longer.
///
/// `decide` is called again only after all earlier proposals were applied or dropped, so that nothing in
/// flight is proposed twice.
public struct Controllers: Hashable, Sendable {
  private let configured: ControlSettings
  /// The settings, with the tolerance of the last pass.
  public private(set) var settings: ControlSettings
  /// Problems that block progress, sorted by message.
  public private(set) var problems: [Problem] = []
  /// When the next pass is due even if nothing changes.
  public private(set) var nextPass: Instant = .origin
  /// The first invariant that the last pass violated; always nil without `ControllerInput.checksAssertions`.
  public private(set) var failedAssertion: String?
  /// The manager that should lead instead, because a site needs a zone that this one is cut off from.
  public private(set) var mediator: String?
  var timers = Timers()
  var setbacks = Setbacks()
  var failingPlacements = FailingPlacements()
  /// The `ControllerInput.leaderlessUntil` for which the log has an outage of every service that a job observes.
  var recordedLeaderless: Instant?
  /// The flap dampers, by database.
  var flapDampers = SortedMap<String, FlapDamper>()
  var outsideMoves = SortedMap<String, OutsideMoves>()
  /// The stacks whose ingress was about to move again after a failover.
  var unsteadyIngresses: [String] = []
  var taskCache = TaskCache()
  var cacheReplacements = CacheReplacements()

  public init(settings: ControlSettings = ControlSettings()) {
    configured = settings
    self.settings = settings
  }

  /// The intents that move the cluster towards the desired state, in the order to propose them; empty if
  /// there is nothing to do but wait.
  public mutating func decide(_ input: ControllerInput) -> [Intent] {
    settings = configured.tolerating(input.state.settings.toleranceInForce)
    timers.begin(at: input.now)
    var pass = ControllerPass(nextPass: input.now + .seconds(1))
    pass.checksAssertions = input.checksAssertions
    var engineless: [String] = []
    for (node, report) in input.reports where report.lacksEngine {
      if timers.hasHeld(.engineAway(node: node), for: settings.engineAwayWithin, &pass) {
        engineless.append(node)
      }
    }
    var input = input
    input.index = taskCache.index(for: input, engineless: engineless)
    decideNodes(input, &pass)
    // The other controllers run only once the nodes' records are up to date.
    if pass.intents.isEmpty {
      input.cut = findCut(input, &pass)
      input.longDeaf = longDeafNodes(input, &pass)
      input.failedBalancers = nodesWithFailedBalancer(input, &pass)
      mediator = neededMediator(input, &pass)
      decideDatabases(input, &pass)
      decideBackups(input, &pass)
      decideVolumes(input, &pass)
      decideBatches(input, &pass)
      decideSharedVolumes(input, &pass)
      decideExports(input, &pass)
      decideIngresses(input, &pass)
      decideNetwork(input, &pass)
      decideServices(input, &pass)
      if input.state.featureLevel >= .joinsSteps { pass.joinSteps() }
      decideCaches(input, &pass)
      decideUpdateFlushes(input, &pass)
      decideCertificates(input, &pass)
      decideRoutes(input, &pass)
      decideSettings(input, &pass)
      // Only a full pass has checked every condition. A node that joins or leaves must not reset other
      // timers.
      timers.forgetUnused()
    }
    problems = pass.problems.sorted { $0.message.encoded < $1.message.encoded }
    nextPass = pass.nextPass
    failedAssertion = pass.failedAssertion
    return pass.intents
  }
}

/// The result of one pass.
struct ControllerPass {
  var intents: [Intent] = []
  var problems: [Problem] = []
  /// The causes of the problems with the code `taskUnplaceable` that the scheduler has found.
  var unplaceable: [Unplaceable] = []
  var nextPass: Instant
  var checksAssertions = false
  var failedAssertion: String?

  /// Asserts an invariant, in optimised builds too.
  mutating func check(_ condition: @autoclosure () -> Bool, _ invariant: StaticString) {
    if checksAssertions, failedAssertion == nil, !condition() { failedAssertion = "\(invariant)" }
  }

  mutating func propose(_ intent: Intent) { intents.append(intent) }

  /// Proposes work that is due, once, unless an operation is in its way. Returns whether none is.
  @discardableResult
  mutating func schedule(_ intent: Intent, _ input: ControllerInput) -> Bool {
    guard input.state.obstacle(to: intent, isScheduled: true) == nil else { return false }
    if !intents.contains(intent) { propose(intent) }
    return true
  }
  mutating func note(_ code: ProblemCode, _ message: FailureText, subject: String? = nil, node: String? = nil)
  {
    problems.append(Problem(code, message, subject: subject, node: node))
  }
  mutating func note(_ failure: Unplaceable) {
    unplaceable.append(failure)
    note(.taskUnplaceable, "\(failure)", subject: "\(failure.service)")
  }
  mutating func wait(until instant: Instant) { nextPass = min(nextPass, instant) }
}
