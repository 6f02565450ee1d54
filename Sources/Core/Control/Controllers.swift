public import Cluster
public import Raft

/// All controllers of the leader. What it remembers between two looks is since when something is so; a new leader starts
/// without it and at worst waits a little longer.
///
/// It is asked again only when everything it proposed before has been applied or given up, so that it never
/// proposes twice what is already on its way.
public struct Controllers: Hashable, Sendable {
  public let settings: ControlSettings
  /// What cannot be done at the moment and why, for people; sorted.
  public private(set) var problems: [String] = []
  /// When to look again though nothing has changed.
  public private(set) var nextPass: Instant = .origin
  var timers = Timers()
  /// Where the caches were when what they had come to began to settle.
  var cacheMarks = SortedMap<String, CacheMark>()
  var setbacks = Setbacks()
  /// By database.
  var flapDampers = SortedMap<String, FlapDamper>()
  var outsideMoves = SortedMap<String, OutsideMoves>()

  public init(settings: ControlSettings = ControlSettings()) {
    self.settings = settings
  }

  /// The intents that bring the cluster nearer to what is wanted, in the order to be proposed; none when there
  /// is nothing to do but wait.
  public mutating func decide(_ input: ControllerInput) -> [Intent] {
    timers.begin(at: input.now)
    var pass = ControllerPass(nextPass: input.now + .seconds(1))
    var input = input
    input.index = TaskIndex(input.state, input.reports)
    input.engineless = input.reports.keys.filter { node in
      input.reports[node, \.lacksEngine] == true
        && timers.hasHeld(.engineAway(node: node), for: settings.engineAwayWithin, &pass)
    }
    decideNodes(input, &pass)
    // The rest is decided on a state that knows its nodes.
    if pass.intents.isEmpty {
      decideDatabases(input, &pass)
      decideBackups(input, &pass)
      decideNetwork(input, &pass)
      decideServices(input, &pass)
      decideCaches(input, &pass)
      // Only now has everything been asked about: a node that comes or goes must not start anew what others wait for.
      timers.forgetUnused()
    }
    problems = pass.problems.sorted()
    nextPass = pass.nextPass
    return pass.intents
  }
}

/// What one look brings.
struct ControllerPass {
  var intents: [Intent] = []
  var problems: [String] = []
  var nextPass: Instant

  mutating func propose(_ intent: Intent) { intents.append(intent) }
  mutating func note(_ problem: String) { problems.append(problem) }
  mutating func wait(until instant: Instant) { nextPass = min(nextPass, instant) }
}
