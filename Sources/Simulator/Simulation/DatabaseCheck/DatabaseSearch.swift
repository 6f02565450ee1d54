/// A model checker for the database protocol: explores a bounded number of faults and commits, at every point of what a
/// cluster of three does by itself, breadth first. It runs the production `State.apply`, controllers and reconciler
/// against an abstract log and a small model of Postgres.
///
/// In each state it checks that no acknowledged commit is lost or deleted, and that the end of all faults leads to a
/// replicated database, by itself or through the command that the status names.
public struct DatabaseSearch: Sendable {
  public let bounds: DatabaseSearchBounds
  /// The number of events from the start to the states being expanded.
  public private(set) var depth = 0
  public private(set) var counterexample: ExhaustiveSearch.Counterexample?
  /// The states in which the healed cluster waited for an operator.
  public internal(set) var waits = 0
  /// The states in which a loss that could not be detected had happened, or one that an operator had accepted.
  public private(set) var excusedStates = 0

  var core: CoreSteps
  /// The states that the check for dead ends has passed.
  var healed = FingerprintTable()
  /// The first rule that the current event has broken.
  private(set) var violation: String?
  private var met = FingerprintTable()
  private var start: DatabaseSearchState
  private var level: [(state: DatabaseSearchState, number: UInt32)] = []
  private var nextLevel: [(state: DatabaseSearchState, number: UInt32)] = []
  /// For each distinct state, the state and event from which it was first reached.
  private var origins: [(parent: UInt32, event: Event)] = []

  /// - Parameter bounds: must be valid (`diagnostic` is nil).
  public init(_ bounds: DatabaseSearchBounds) {
    precondition(bounds.diagnostic == nil, "the bounds of a search are checked before")
    self.bounds = bounds
    core = CoreSteps(relaxes: bounds.relaxes)
    start = DatabaseSearchState(state: core.firstState, budget: bounds.budget)
    replicate()
  }

  /// Distinct states visited so far.
  public var distinct: Int { met.count }
  /// Distinct states on the ways from those to a healthy cluster.
  public var distinctHealing: Int { healed.count }
  /// Whether nothing more can happen within the bounds.
  public var isComplete: Bool { counterexample == nil && level.isEmpty && nextLevel.isEmpty }

  /// Expands up to `limit` more states. Returns false when no state is left or a rule was broken.
  public mutating func advance(_ limit: Int) -> Bool {
    for _ in 0..<limit where counterexample == nil {
      if level.isEmpty, !nextLevel.isEmpty {
        swap(&level, &nextLevel)
        depth += 1
      }
      guard let (state, number) = level.popLast() else { return false }
      expand(state, number: number)
    }
    return counterexample == nil
  }

  mutating func violate(_ invariant: Invariant, _ text: String) {
    if violation == nil { violation = "\(invariant.rawValue): \(text)" }
  }

  private mutating func expand(_ state: DatabaseSearchState, number: UInt32) {
    if state.truth.excused != 0 { excusedStates += 1 }
    if let events = deadEnd(from: state) { return fail(after: path(to: number) + events) }
    for event in choices(in: state) {
      let next = apply(event, to: state)
      guard violation == nil else { return fail(after: path(to: number) + [event]) }
      guard met.insert(next.fingerprint) else { continue }
      nextLevel.append((next, UInt32(origins.count)))
      origins.append((number, event))
    }
  }

  /// Lets the cluster create the database on node 0 and replicate it, and then rest for a long time.
  private mutating func replicate() {
    var state = start
    var events: [Event] = []
    var next: Event? = .endFaults
    var jumps = 0
    while let event = next, violation == nil, events.count < 1_000 {
      state = apply(event, to: state)
      events.append(event)
      next = activities(in: state, firstOnly: true).first
      if next == nil, jumps < 2 {
        next = .jump(level: 3)
        jumps = jumps + 1
      }
    }
    if !isHealthy(state) { violate(.convergence, "the database is not replicated without any fault") }
    guard violation == nil else { return fail(after: events) }
    start = state
    start.budget = bounds.budget
    _ = met.insert(start.fingerprint)
    level = [(start, 0)]
    origins = [(0, .rest)]
  }

  private func path(to number: UInt32) -> [Event] {
    sequence(first: number) { origins[Int($0)].parent }.prefix { $0 != 0 }.map { origins[Int($0)].event }
      .reversed()
  }

  private mutating func fail(after events: [Event]) {
    counterexample = .init(violation: violation ?? "", steps: story(of: events, from: start))
  }
}

extension DatabaseSearchState {
  /// One 64-bit hash: among ten million states the probability of a collision is below 10⁻⁵.
  var fingerprint: Fingerprint { Fingerprint(high: 1, low: UInt64(truncatingIfNeeded: hashValue)) }
}
