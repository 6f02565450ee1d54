import Cluster
import Reconciler
import Testing
import Timing

/// Node a runs the task of slot 1, whose check takes 8 s to fail.
@Suite("A node drains a busy task, stops a hung one, and keeps a successor from starting too early")
struct TaskStopTests {
  private static let web = ServiceName(stack: "shop", service: "web")

  private var state = State(cluster: "c1")
  private var reconciler = Reconciler(node: "a", cluster: "c1")
  private var now = Instant.origin
  private var service = Service(name: "web", template: TaskTemplate(image: "web:1"), mode: .replicated(2))
  /// The tasks that node b reports.
  private var elsewhere: [TaskReport] = []
  private var balancing = Balancing()
  /// These actions end only when a test ends them.
  private var drains: [(id: ActionID, limit: Duration)] = []
  private var removals: [ActionID] = []
  private var launches: [TaskID] = []

  private static func report(of name: String) -> Report {
    var node = NodeDescription(name: name, zone: name, address: name == "a" ? "10.0.0.1" : "10.0.0.2")
    node.runsContainers = true
    node.runsBalancer = true
    return Report(description: node, process: 1, sequence: 1, appliedIndex: 0)
  }

  private mutating func commit(_ intents: Intent...) throws {
    for intent in intents {
      let proposal = Proposal(request: nil, origin: "operator/ana", wallClockMilliseconds: 0, intent: intent)
      let outcome = state.apply(proposal, at: state.appliedIndex + 1).outcome
      try #require(outcome == .accepted, "\(intent.summary): \(outcome)")
    }
  }

  private mutating func deploy(_ change: (inout Service) -> Void) throws {
    change(&service)
    try commit(.deploy(Stack(name: "shop", services: [service])))
  }

  private mutating func assign(slot: Int = 1, to node: String, removing old: [TaskID] = []) throws
    -> DesiredTask
  {
    let revision = try #require(state.services[Self.web]?.revision)
    try commit(
      .assign(remove: old, add: [Assignment(service: Self.web, slot: slot, node: node, revision: revision)]))
    return try #require(state.tasks.values.last)
  }

  private mutating func serve(_ change: (inout Service) -> Void = { _ in }) throws -> DesiredTask {
    try commit(.raise(.current))
    for name in ["a", "b"] { try commit(.register(Self.report(of: name).description)) }
    service.template.ports = [Port(target: 8080, published: 80)]
    try deploy(change)
    let task = try assign(to: "a")
    see(task, .healthy)
    return task
  }

  private mutating func see(
    _ task: DesiredTask, _ health: ContainerObservation.Health, stall: Duration? = nil,
    condition: ContainerObservation.Condition = .running
  ) {
    var container = ContainerObservation(
      task: task.id, identity: task.identity, name: task.containerName, container: "c", condition: condition,
      health: health)
    container.address = "172.17.0.2"
    container.wasHealthy = health == .unhealthy
    container.checkTime = .seconds(8)
    container.stall = stall
    _ = reconciler.observe(.containers([container]), at: now)
    run()
  }

  private mutating func seeExit(of task: DesiredTask) {
    see(task, .unchecked, condition: .exited(code: 137, outOfMemory: false, message: ""))
  }

  /// A successor serves on node b, and the log removes the task.
  private mutating func replace(_ task: DesiredTask) throws {
    let successor = try assign(to: "b", removing: [task.id])
    elsewhere = [TaskReport(task: successor.id, name: successor.containerName, phase: .serving)]
    elsewhere[0].identity = successor.identity
    run()
  }

  /// Runs passes until nothing follows from them.
  private mutating func run(after time: Duration = .zero, wasAway: Bool = false) {
    now = now + time
    var peer = Self.report(of: "b")
    peer.appliedIndex = state.appliedIndex
    peer.tasks = elsewhere
    for _ in 1...4 {
      for (id, action) in reconciler.reconcile(
        state, others: [peer], wasAway: wasAway, isCatchingUp: false, at: now)
      {
        switch action {
        case .drainTask(_, _, let limit): drains.append((id, limit))
        case .removeTask: removals.append(id)
        case .runTask(let launch): launches.append(launch.task.id)
        default:
          if case .balance(let next) = action { balancing = next }
          _ = reconciler.finish(id, .done, at: now)
        }
      }
      _ = reconciler.observe(.balancer(BalancerObservation(serving: balancing.taskServers)), at: now)
    }
  }

  private mutating func report(of task: DesiredTask) throws -> TaskReport {
    var report = Self.report(of: "a")
    reconciler.fill(&report, state)
    return try #require(report.tasks.first { $0.task == task.id })
  }

  // MARK: Busy or hung

  @Test(
    "a task is reported as hung once it has shown no progress for as long as its check takes",
    arguments: [(nil, false), (7_999, false), (8_000, true)] as [(Int?, Bool)])
  mutating func reported(milliseconds: Int?, isHung: Bool) throws {
    let task = try serve()
    see(task, .unhealthy, stall: milliseconds.map { .milliseconds($0) })
    let asTask = try report(of: task)
    try replace(task)
    let asOrphan = try report(of: task)
    #expect([asTask.isHung, asOrphan.isHung] == [isHung, isHung])
    #expect([asTask.identity, asOrphan.identity] == [task.identity, task.identity])
    #expect([asTask.container, asOrphan.container] == ["c", ""])
  }

  @Test("a hung orphan leaves the load balancer, and is removed without a drain")
  mutating func hung() throws {
    let task = try serve()
    see(task, .unhealthy, stall: .seconds(8))
    #expect(balancing.contains(task.id) && removals.isEmpty, "only the leader gives a task up")
    try replace(task)
    #expect(!balancing.contains(task.id))
    #expect(drains.isEmpty && removals.count == 1)
  }

  @Test(
    "an orphan that makes progress, or whose progress cannot be seen, is drained for up to 120 s",
    arguments: [Duration.seconds(7), nil])
  mutating func busy(stall: Duration?) throws {
    let task = try serve()
    see(task, .unhealthy, stall: stall)
    try replace(task)
    run(after: .seconds(119))
    #expect(drains.map(\.limit) == [.seconds(120)] && removals.isEmpty)
    run(after: .seconds(1))
    #expect(removals.count == 1)
  }

  enum Change: CaseIterable { case turnsOutHung, successorGoes, stopFirstUpdate, nodeIsDrained }

  @Test(
    "a long drain is cut short when its reason ends, and its late result is ignored",
    arguments: Change.allCases)
  mutating func cutShort(change: Change) throws {
    let task = try serve()
    see(task, .unhealthy)
    try replace(task)
    run(after: .seconds(15))
    try #require(drains.count == 1 && removals.isEmpty)
    switch change {
    case .turnsOutHung: see(task, .unhealthy, stall: .seconds(8))
    case .successorGoes: elsewhere = []
    case .stopFirstUpdate: try deploy { $0.template.image = "web:2" }
    case .nodeIsDrained: try commit(.drain(node: "a"))
    }
    run()
    #expect(removals.count == 1)
    _ = reconciler.finish(drains[0].id, .failed("the container is gone"), at: now)
    run(after: .seconds(1))
    #expect(drains.count == 1 && removals.count == 1)
  }

  @Test("a start-first update does not cut a drain short")
  mutating func startFirstUpdate() throws {
    let task = try serve { $0.update.order = .startFirst }
    see(task, .unhealthy)
    try replace(task)
    try deploy { $0.template.image = "web:2" }
    run(after: .seconds(60))
    #expect(drains.count == 1 && removals.isEmpty)
  }

  // MARK: Successors

  @Test("a launch waits until the unhealthy task of its own slot has exited", arguments: [1, 2])
  mutating func predecessor(slot: Int) throws {
    let task = try serve { $0.update.order = .startFirst }
    see(task, .unhealthy, stall: .seconds(8))
    let next = try assign(slot: slot, to: "a", removing: [task.id])
    run()
    #expect(launches == (slot == 1 ? [] : [next.id]))
    seeExit(of: task)
    #expect(launches == [next.id])
  }

  @Test("an unhealthy task that the engine cannot stop does not keep the service down")
  mutating func unstoppable() throws {
    let task = try serve()
    see(task, .unhealthy, stall: .seconds(8))
    let next = try assign(to: "a", removing: [task.id])
    run()
    try #require(removals.count == 1 && launches.isEmpty)
    _ = reconciler.finish(removals[0], .failed("the container did not exit"), at: now)
    run()
    #expect(launches == [next.id])
  }

  @Test(
    "a single replica that must not run twice also waits for a healthy predecessor",
    arguments: [(false, false, true), (true, true, true), (true, false, false)])
  mutating func singleReplica(hasPort: Bool, isStopFirstWritten: Bool, waits: Bool) throws {
    let task = try serve {
      $0.mode = .replicated(1)
      $0.update.isStopFirstWritten = isStopFirstWritten
      if !hasPort { $0.template.ports = [] }
    }
    let next = try assign(to: "a", removing: [task.id])
    run()
    #expect(launches == (waits ? [] : [next.id]))
    seeExit(of: task)
    #expect(launches == [next.id])
  }

  // MARK: Retained orphans

  @Test("after a restart an orphan keeps its former port, however many deploys it has missed")
  mutating func formerPort() throws {
    let task = try serve { $0.update.order = .startFirst }
    try commit(.assign(remove: [task.id], add: []))
    for port in 9_001...9_005 { try deploy { $0.template.ports[0].target = port } }
    let servers = [TaskServer(task: task.id, published: 80, target: 8080)]
    reconciler = Reconciler(node: "a", cluster: "c1")
    balancing = Balancing()
    _ = reconciler.observe(.balancer(BalancerObservation(serving: servers)), at: now)
    see(task, .healthy)
    run(after: .seconds(60))
    #expect(balancing.taskServers == servers && drains.isEmpty)
  }

  @Test(
    "another node's container takes an orphan's place only once that node reports it as an orphan",
    arguments: [false, true])
  mutating func orphanElsewhere(isReportedAsTask: Bool) throws {
    let task = try serve {
      $0.mode = .replicated(1)
      $0.update.order = .startFirst
    }
    let newer = try assign(to: "b")
    try commit(.assign(remove: [task.id, newer.id], add: []))
    elsewhere = [TaskReport(task: newer.id, name: newer.containerName, phase: .serving)]
    if isReportedAsTask { elsewhere[0].container = "d" }
    run(wasAway: true)
    #expect(balancing.contains(task.id) == isReportedAsTask)
  }
}
