import Cluster
import Control
import Reconciler
import Timing

/// Runs the production `State.apply`, `Controllers` and `Reconciler` for a search. Each distinct value is stored once under
/// a handle, and each step is computed once.
struct CoreSteps: Sendable {
  /// Values by handle. Of values with equal keys, the first stands for all.
  struct Table<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    private var values: [Value] = []
    private var handles: [Key: Handle] = [:]

    var count: Int { values.count }
    subscript(handle: Handle) -> Value { values[Int(handle) - 1] }

    mutating func handle(of key: Key, _ value: @autoclosure () -> Value) -> Handle {
      if let known = handles[key] { return known }
      values.append(value())
      handles[key] = Handle(values.count)
      return Handle(values.count)
    }
  }

  /// A running manager's reconciler, with its own clock.
  struct Process: Sendable {
    var node: Int
    var reconciler: Reconciler
    var now = CoreSteps.beginning
    /// The steps under way, oldest first.
    var steps: [(id: ActionID, action: DatabaseAction)] = []
    var report: Handle = 0
  }

  /// A leader's controllers, with their own clock.
  struct Leader: Sendable {
    var controllers = Controllers()
    var since = CoreSteps.beginning
    var now = CoreSteps.beginning
  }

  /// The last report that a node has of another, and the number of jumps that its silence has reached.
  struct Heard: Hashable, Sendable {
    var report: Handle = 0
    var silence: UInt8 = 0
  }

  enum Stimulus: Hashable, Sendable {
    case none
    case observed(view: Handle)
    /// The oldest step has ended, after the driver reported this view.
    case finished(StepResult, view: Handle)
    case jump(level: UInt8)
  }

  enum StepResult: Hashable, Sendable {
    case done, failed, refused
  }

  struct NodeInput: Hashable, Sendable {
    var process: Handle
    /// The state's handle, which is 0 until the manager's state has been current.
    var state: Handle
    var heard: Trio<Heard>
    var stimulus: Stimulus
  }

  struct LeaderInput: Hashable, Sendable {
    var leader: Handle
    var node: UInt8
    var state: Handle
    var heard: Trio<Heard>
  }

  struct Decision: Sendable {
    var leader: Handle
    var state: Handle
    var intents: [Intent]
    var failedAssertion: String?
  }

  /// The state without its histories, which no decision reads but for the last transition.
  private struct StateKey: Hashable, Sendable {
    var nodes: SortedMap<String, Node>
    var database: Database?
  }

  static let names = ["a", "b", "c"]
  static let database = "shop"
  private static let cluster = "searched"
  private static let beginning = Instant.origin + .seconds(10_000)
  private static let descriptions = names.enumerated().map { place, name in
    var node = NodeDescription(name: name, zone: name, address: "10.0.0.\(place + 1)")
    node.runsDatabases = place < 2
    node.runsContainers = false
    node.runsBalancer = false
    return node
  }

  private var states = Table<StateKey, State>()
  /// The databases, by the handle of the state, less one.
  private var databases: [Database] = []
  private(set) var processes = Table<[Int], Process>()
  private(set) var leaders = Table<[Int], Leader>()
  private(set) var reports = Table<Report, Report>()
  private var views = Table<ServerView, ServerView>()
  private var standbyNames = Table<String, String>()
  private var keys = TimelessKeys()
  private var nodeSteps: [NodeInput: Handle] = [:]
  private var decisions: [LeaderInput: Decision] = [:]
  private var leaderJumps: [[Handle]: Handle] = [:]
  /// The summaries, by the handle of the process, less one.
  private var summaries: [(report: Handle, hasStep: Bool)] = []
  private(set) var newProcesses = Trio<Handle>(repeating: 0)
  private(set) var newLeader: Handle = 0
  /// The database is deployed, and no node is chosen yet.
  private(set) var firstState: Handle = 0

  init(relaxes: Bool) {
    var state = State(cluster: Self.cluster)
    for intent in Self.descriptions.map(Intent.register) + [
      .raise(.current), Self.deployment(relaxes: relaxes),
    ] {
      let outcome = Self.apply(intent, to: &state)
      precondition(outcome == .accepted, "the search's cluster can be set up")
    }
    firstState = handle(of: state)
    newLeader = handle(of: Leader())
    for node in 0..<3 {
      let process = Process(node: node, reconciler: Reconciler(node: Self.names[node], cluster: Self.cluster))
      let input = NodeInput(
        process: handle(of: process), state: 0, heard: Trio(repeating: Heard()), stimulus: .none)
      newProcesses[node] = step(input)
    }
  }

  // MARK: The log

  func database(in state: Handle) -> Database { databases[Int(state) - 1] }

  static func deployment(relaxes: Bool) -> Intent {
    let specification = DatabaseSpecification(
      name: database, zones: ["a", "b"], owner: "shop", relaxAfter: relaxes ? .seconds(2) : nil)
    return .deploy(Stack(name: "example", services: [], databases: [specification]))
  }

  /// An operator's request; nil if it is refused.
  mutating func submit(_ intent: Intent, to handle: Handle) -> Handle? {
    var state = states[handle]
    return Self.apply(intent, to: &state) == .accepted ? self.handle(of: state) : nil
  }

  private static func apply(_ intent: Intent, to state: inout State) -> Outcome {
    let proposal = Proposal(request: nil, origin: "controller/", wallClockMilliseconds: 0, intent: intent)
    return state.apply(proposal, at: state.appliedIndex + 1).outcome
  }

  private mutating func handle(of state: State) -> Handle {
    guard var database = state.databases[Self.database] else {
      preconditionFailure("nothing removes the search's database")
    }
    database.transitions = database.transitions.suffix(1)
    for place in database.transitions.indices { database.transitions[place].index = 0 }
    let handle = states.handle(of: StateKey(nodes: state.nodes, database: database), state)
    if handle > databases.count { databases.append(database) }
    return handle
  }

  // MARK: The leader

  /// One pass of the controllers, whose intents are committed at once.
  mutating func decide(_ input: LeaderInput) -> Decision {
    if let known = decisions[input] { return known }
    var leader = leaders[input.leader]
    var state = states[input.state]
    var last = SortedMap<String, Report>()
    var heard = SortedMap<String, Instant>()
    var listeningSince = Instant.origin
    for (node, name) in Self.names.enumerated() {
      let since = leader.now + Duration(nanoseconds: -Self.jump(input.heard[node].silence).nanoseconds)
      if input.heard[node].report == 0 {
        listeningSince = since
      } else {
        last[name] = reports[input.heard[node].report]
        heard[name] = since
      }
    }
    var pass = ControllerInput(
      state: state, reports: last, heard: heard, listeningSince: listeningSince, leadingSince: leader.since,
      now: leader.now)
    pass.leader = Self.names[Int(input.node)]
    pass.checksAssertions = true
    let intents = leader.controllers.decide(pass)
    for intent in intents { _ = Self.apply(intent, to: &state) }
    let decision = Decision(
      leader: handle(of: leader), state: intents.isEmpty ? input.state : handle(of: state), intents: intents,
      failedAssertion: leader.controllers.failedAssertion)
    decisions[input] = decision
    return decision
  }

  mutating func leader(_ handle: Handle, afterJump level: UInt8) -> Handle {
    if let known = leaderJumps[[handle, Handle(level)]] { return known }
    var leader = leaders[handle]
    leader.now = leader.now + Self.jump(level)
    let later = self.handle(of: leader)
    leaderJumps[[handle, Handle(level)]] = later
    return later
  }

  private mutating func handle(of leader: Leader) -> Handle {
    // Only the delay of a failover counts from the election.
    let key = [keys.key(of: leader.controllers, at: leader.now), leader.now > leader.since ? 1 : 0]
    return leaders.handle(of: key, leader)
  }

  static func jump(_ level: UInt8) -> Duration {
    level == 0 ? .zero : DatabaseSearchBounds.jumps[Int(level) - 1]
  }

  // MARK: Nodes

  func report(of process: Handle) -> Handle { summaries[Int(process) - 1].report }
  func hasStep(_ process: Handle) -> Bool { summaries[Int(process) - 1].hasStep }

  mutating func handle(of view: ServerView) -> Handle { views.handle(of: view, view) }
  mutating func handle(ofStandby name: String?) -> Handle {
    name.map { standbyNames.handle(of: $0, $0) } ?? 0
  }

  /// One input of a manager, with the reconcile pass and the report that follow it.
  mutating func step(_ input: NodeInput) -> Handle {
    if let known = nodeSteps[input] { return known }
    var process = processes[input.process]
    take(input.stimulus, &process)
    let state = states[input.state == 0 ? firstState : input.state]
    if input.state != 0 { reconcile(&process, state, input.heard) }
    var report = Report(
      description: Self.descriptions[process.node], process: 1, sequence: 1, appliedIndex: 0)
    process.reconciler.fill(&report, state)
    // The problems count attempts, and only the leader's name a remedy.
    report.problems = []
    process.report = reports.handle(of: report, report)
    let next = handle(of: process)
    nodeSteps[input] = next
    return next
  }

  private func take(_ stimulus: Stimulus, _ process: inout Process) {
    func observe(_ view: Handle) {
      let seen = views[view].observation(
        of: Self.database, upstream: Self.descriptions[1 - process.node].address
      ) { $0 == 0 ? "" : standbyNames[$0] }
      _ = process.reconciler.observe(.database(seen), at: process.now)
    }
    switch stimulus {
    case .none: break
    case .observed(let view): observe(view)
    case .finished(let result, let view):
      observe(view)
      let answer: ActionResult =
        switch result {
        case .done: .done
        case .failed: .failed("it failed")
        case .refused: .refused("its data cannot follow")
        }
      _ = process.reconciler.finish(process.steps.removeFirst().id, answer, at: process.now)
    case .jump(let level): process.now = process.now + Self.jump(level)
    }
  }

  private func reconcile(_ process: inout Process, _ state: State, _ heard: Trio<Heard>) {
    // The shortest jump outlasts `ControlSettings.nodeHeardWithin`.
    let others = (0..<3).filter { $0 != process.node && heard[$0].report != 0 && heard[$0].silence == 0 }
      .map { reports[heard[$0].report] }
    for report in others { _ = process.reconciler.hear(report, state) }
    let actions = process.reconciler.reconcile(
      state, others: others, wasAway: false, isCatchingUp: false, at: process.now)
    for (id, action) in actions {
      if case .database(let step) = action, step.step.background == nil {
        process.steps.append((id, step))
      } else {
        _ = process.reconciler.finish(id, .done, at: process.now)
      }
    }
  }

  private mutating func handle(of process: Process) -> Handle {
    let memory = Mirror(reflecting: process.reconciler).descendant("databases") ?? process.reconciler
    let key = [process.node, Int(process.report), keys.key(of: memory, at: process.now)]
    let handle = processes.handle(of: key, process)
    if handle > summaries.count { summaries.append((process.report, !process.steps.isEmpty)) }
    return handle
  }
}
