import Cluster
import Reconciler
import Testing
import Timing

/// Node a runs a task whose container has just started.
@Suite("Health checks ahead of the engine's interval")
struct EarlyCheckTests {
  private static let web = ServiceName(stack: "shop", service: "web")

  private var state = State(cluster: "c1")
  private var reconciler = Reconciler(node: "a", cluster: "c1")
  private var now = Instant.origin
  private var containers: [ContainerObservation] = []

  private static var blankReport: Report {
    var node = NodeDescription(name: "a", zone: "a", address: "10.0.0.1")
    node.runsContainers = true
    return Report(description: node, process: 1, sequence: 1, appliedIndex: 0)
  }

  private mutating func commit(_ intent: Intent) throws {
    let proposal = Proposal(request: nil, origin: "operator/ana", wallClockMilliseconds: 0, intent: intent)
    let outcome = state.apply(proposal, at: state.appliedIndex + 1).outcome
    try #require(outcome == .accepted, "\(intent.summary): \(outcome)")
  }

  private mutating func start(level: FeatureLevel = .current, isUpdate: Bool = false) throws {
    try commit(.raise(level))
    try commit(.register(Self.blankReport.description))
    for image in isUpdate ? ["web:1", "web:2"] : ["web:1"] {
      let service = Service(name: "web", template: TaskTemplate(image: image), mode: .replicated(1))
      try commit(.deploy(Stack(name: "shop", services: [service])))
    }
    let assignment = Assignment(service: Self.web, slot: 1, node: "a", revision: state.appliedIndex)
    try commit(.assign(remove: [], add: [assignment]))
    let task = try #require(state.tasks(on: "a").first)
    containers = [
      ContainerObservation(
        task: task.id, identity: task.identity, name: task.containerName, container: "c", condition: .running,
        health: .starting)
    ]
    see { $0.earlyCheck = .pending }
  }

  private mutating func see(_ change: (inout ContainerObservation) -> Void) {
    change(&containers[0])
    _ = reconciler.observe(.containers(containers), at: now)
  }

  private mutating func actions(afterMilliseconds time: Int = 0) -> [(ActionID, Action)] {
    now = now + .milliseconds(time)
    return reconciler.reconcile(state, others: [], wasAway: false, isCatchingUp: false, at: now)
  }

  /// The check that a pass starts.
  private mutating func check(afterMilliseconds time: Int = 0) -> ActionID? {
    for case (let id, .checkTask) in actions(afterMilliseconds: time) { return id }
    return nil
  }

  /// Runs a check 2 s later, which is the tolerance, and returns the task's phase after it.
  private mutating func phase(after result: ActionResult) throws -> TaskReport.Phase {
    let started = check(afterMilliseconds: 2_000)
    let id = try #require(started)
    _ = reconciler.finish(id, result, at: now)
    _ = actions()
    return report().tasks[0].phase
  }

  private mutating func report() -> Report {
    var report = Self.blankReport
    reconciler.fill(&report, state)
    return report
  }

  @Test(
    "checks run one at a time, with a pause at least as long as the last one took",
    arguments: [(10, 100), (700, 700), (20_000, 20_000)])
  mutating func pace(took: Int, pause: Int) throws {
    try start()
    let started = check()
    let first = try #require(started)
    #expect(check(afterMilliseconds: took) == nil)
    let ending = reconciler.finish(first, .failedCheck, at: now)
    #expect(ending.event == nil)
    #expect(check(afterMilliseconds: pause - 1) == nil)
    #expect(reconciler.nextPass == now + .milliseconds(1))
    #expect(check(afterMilliseconds: 1) != nil)
    let seen = report()
    #expect(seen.tasks[0].phase == .starting)
    #expect(!seen.problems.contains { $0.code == .containerFailed })
  }

  @Test("a task serves from its first pass, and awaits the engine's own check")
  mutating func pass() throws {
    try start()
    see { $0.failedCheckMilliseconds = 1_000 }
    let started = check()
    let first = try #require(started)
    _ = reconciler.finish(first, .done, at: now)
    // The driver's observation may be older than the pass.
    see { _ in }
    #expect(check(afterMilliseconds: 10_000) == nil)
    var task = report().tasks[0]
    #expect(task.phase == .serving && task.awaitsOwnCheck)

    see { $0.failedCheckMilliseconds = 2_000 }
    task = report().tasks[0]
    #expect(task.phase == .starting && task.awaitsOwnCheck)

    see { $0.health = .healthy }
    task = report().tasks[0]
    #expect(task.phase == .serving && !task.awaitsOwnCheck)
  }

  @Test("an update's task is checked on, and is unhealthy after failing for twice the tolerance")
  mutating func watch() throws {
    try start(isUpdate: true)
    let steps: [(ActionResult, TaskReport.Phase)] = [
      (.done, .serving), (.failed("the engine does not answer"), .serving), (.failedCheck, .starting),
      (.failedCheck, .starting), (.done, .serving), (.failedCheck, .starting), (.failedCheck, .starting),
      (.failedCheck, .unhealthy),
    ]
    for (result, expected) in steps {
      let found = try phase(after: result)
      #expect(found == expected)
    }
    #expect(report().tasks[0].awaitsOwnCheck)
  }

  @Test(
    "failures after a pass respect `retries` and `start_period`",
    arguments: [(6, 0, 6), (3, 8, 6), (1, 0, 3)])
  mutating func rules(retries: Int, startSeconds: Int, failures: Int) throws {
    try start(isUpdate: true)
    see {
      $0.checkRules.retries = retries
      $0.checkRules.startPeriod = .seconds(startSeconds)
    }
    _ = try phase(after: .done)
    for count in 1...failures {
      let found = try phase(after: .failedCheck)
      #expect(found == (count < failures ? .starting : .unhealthy))
    }
  }

  @Test("a restarted process keeps the driver's pass, and a task that then turns unhealthy may be busy")
  mutating func restart() throws {
    try start()
    reconciler = Reconciler(node: "a", cluster: "c1")
    see { $0.earlyCheck = .passed }
    #expect(check() == nil)
    var task = report().tasks[0]
    #expect(task.phase == .serving && task.awaitsOwnCheck)
    see { $0.health = .unhealthy }
    task = report().tasks[0]
    #expect(task.phase == .unhealthy && task.wasHealthy && task.awaitsOwnCheck)
  }

  @Test(
    "a task that has passed early hangs within its start period only while it listens and shows no progress",
    arguments: [("0.0.0.0", 6, true), ("0.0.0.0", 5, false), ("127.0.0.1", 6, false)])
  mutating func hang(address: String, stallSeconds: Int, isHung: Bool) throws {
    try start()
    let listener = ListeningSocket(address: try #require(IPAddress(address)), port: 8_080)
    _ = try phase(after: .done)
    see {
      $0.checkRules.startPeriod = .seconds(600)
      $0.checkTime = .seconds(6)
      $0.listeners = [listener]
      $0.failedCheckMilliseconds = 1_000
      $0.stall = .seconds(stallSeconds)
    }
    let task = report().tasks[0]
    #expect(task.phase == (isHung ? .unhealthy : .starting))
    #expect(task.isHung == isHung && task.wasHealthy == isHung)
  }

  @Test("a running check does not delay the container's removal")
  mutating func removal() throws {
    try start()
    #expect(check() != nil)
    try commit(.assign(remove: [containers[0].task], add: []))
    let removals = actions().filter { if case .removeTask = $0.1 { true } else { false } }
    #expect(removals.count == 1)
  }

  @Test("no check runs while a leader of the previous release could take an early pass for the engine's")
  mutating func previousRelease() throws {
    try start(level: .minimum)
    #expect(check() == nil)
  }
}
