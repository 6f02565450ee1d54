import Cluster
import Reconciler
import Testing
import Timing

@Suite("Unhealthy tasks that were once healthy get traffic while no other task serves")
struct LastResortTests {
  private static let web = ServiceName(stack: "shop", service: "web")

  private var state = State(cluster: "c1")
  private var reconciler = Reconciler(node: "a", cluster: "c1")
  private var now = Instant.origin
  private var service = Service(name: "web", template: TaskTemplate(image: "web:1"), mode: .replicated(2))
  /// The report of node b, which has slot 2; nil while it is silent.
  private var peer: Report?
  private var balancing = Balancing()
  private var network: NetworkPlan?
  private var drainLimits: [Duration] = []

  private static func node(_ name: String) -> NodeDescription {
    var node = NodeDescription(name: name, zone: name, address: name == "a" ? "10.0.0.1" : "10.0.0.2")
    node.runsContainers = true
    node.runsBalancer = true
    return node
  }

  init() throws {
    service.template.ports = [Port(target: 8080, published: 80)]
    try commit(.raise(.current), .register(Self.node("a")), .register(Self.node("b")))
    try commit(
      .network(.enable(NetworkSettings())), .network(.encrypt(false)), .network(.activate(NetworkSettings())))
    try commit(.deploy(Stack(name: "shop", services: [service])))
    try assign(slot: 1, to: "a")
    try assign(slot: 2, to: "b")
    hear(.serving)
    see(.healthy)
  }

  private mutating func commit(_ intents: Intent...) throws {
    for intent in intents {
      let proposal = Proposal(request: nil, origin: "operator/ana", wallClockMilliseconds: 0, intent: intent)
      let outcome = state.apply(proposal, at: state.appliedIndex + 1).outcome
      try #require(outcome == .accepted, "\(intent.summary)")
    }
  }

  private mutating func assign(slot: Int, to node: String) throws {
    let revision = try #require(state.services[Self.web]?.revision)
    try commit(
      .assign(remove: [], add: [Assignment(service: Self.web, slot: slot, node: node, revision: revision)]))
  }

  private mutating func hear(_ phase: TaskReport.Phase) {
    var report = Report(
      description: Self.node("b"), process: 1, sequence: 1, appliedIndex: state.appliedIndex)
    report.tasks = state.tasks(on: "b").map { TaskReport(task: $0.id, name: $0.containerName, phase: phase) }
    report.tasks[0].isLastResort = phase == .unhealthy
    peer = report
  }

  /// The health of node a's tasks, by age.
  private mutating func see(_ health: ContainerObservation.Health..., wasHealthy: Bool = true) {
    let containers = zip(state.tasks(on: "a"), health).map { task, health in
      var container = ContainerObservation(
        task: task.id, identity: task.identity, name: task.containerName, container: "\(task.id)",
        condition: .running, health: health)
      container.address = state.network?.attachments[task.id]?.address.description
      container.wasHealthy = wasHealthy && health == .unhealthy
      return container
    }
    _ = reconciler.observe(.containers(containers), at: now)
    run()
  }

  /// Runs passes, whose actions succeed, until nothing follows from them.
  private mutating func run(after time: Duration = .zero) {
    now = now + time
    for _ in 1...4 {
      let others = peer.map { [$0] } ?? []
      for (id, action) in reconciler.reconcile(
        state, others: others, wasAway: false, isCatchingUp: false, at: now)
      {
        if case .balance(let next) = action { balancing = next }
        if case .network(let plan) = action { network = plan }
        if case .drainTask(_, _, let limit) = action { drainLimits.append(limit) }
        _ = reconciler.finish(id, .done, at: now)
      }
      _ = reconciler.observe(.balancer(BalancerObservation(serving: servers)), at: now)
    }
  }

  private var servers: [TaskServer] { balancing.taskServers }

  private var resolved: [IPAddress] { network?.views.first?.records["tasks.web"] ?? [] }

  /// Checks the published port, the service address, the names and the report for node a's oldest task.
  private mutating func expectTraffic(_ expected: Bool, at location: SourceLocation = #_sourceLocation) {
    let task = state.tasks(on: "a")[0].id
    var report = Report(description: Self.node("a"), process: 1, sequence: 1, appliedIndex: 0)
    reconciler.fill(&report, state)
    let found = [
      servers.contains(TaskServer(task: task, published: 80, target: 8080)),
      servers.contains(TaskServer(behindServiceAddress: task)),
      resolved.contains { $0 == state.network?.attachments[task]?.address }, report.tasks[0].getsTraffic,
    ]
    #expect(found == [expected, expected, expected, expected], sourceLocation: location)
  }

  @Test("replicas that fail together keep their traffic without a gap")
  mutating func together() {
    see(.unhealthy)
    expectTraffic(true)
    run(after: .milliseconds(900))
    expectTraffic(true)
    hear(.unhealthy)
    run(after: .seconds(60))
    expectTraffic(true)
    #expect(resolved.count == 2)
  }

  @Test(
    "it is avoided while another node's task serves, and returns when that does not",
    arguments: [TaskReport.Phase.unhealthy, .starting, .ended(succeeded: false, message: ""), nil])
  mutating func inTurn(phase: TaskReport.Phase?) {
    see(.unhealthy)
    run(after: .seconds(1))
    expectTraffic(false)
    if let phase { hear(phase) } else { peer = nil }
    run()
    expectTraffic(true)
  }

  @Test("it is avoided at once when a task on its own node serves")
  mutating func replacedHere() throws {
    hear(.unhealthy)
    try assign(slot: 1, to: "a")
    see(.unhealthy, .starting)
    expectTraffic(true)
    see(.unhealthy, .healthy)
    expectTraffic(false)
  }

  @Test("a restarted manager decides alike", arguments: [false, true], [false, true])
  mutating func restart(wasHealthy: Bool, otherServes: Bool) {
    reconciler = Reconciler(node: "a", cluster: "c1")
    hear(otherServes ? .serving : .unhealthy)
    see(.unhealthy, wasHealthy: wasHealthy)
    expectTraffic(wasHealthy && !otherServes)
  }

  enum Removal: CaseIterable { case busy, healthy, awaited, scaledDown, drained, hostPort }

  @Test(
    "only a replaced busy task that nothing waits for gets more time for its requests",
    arguments: Removal.allCases)
  mutating func drain(removal: Removal) throws {
    see(removal == .healthy ? .healthy : .unhealthy)
    if removal != .scaledDown { try assign(slot: 1, to: "b") }
    hear(removal == .awaited ? .preparing : .serving)
    if removal == .drained { try commit(.drain(node: "a")) }
    if removal == .hostPort {
      service.template.ports[0].mode = .host
      try commit(.deploy(Stack(name: "shop", services: [service])))
    }
    try commit(.assign(remove: state.tasks(on: "a").map(\.id), add: []))
    run()
    #expect(drainLimits == [.seconds(removal == .busy ? 120 : 10)])
  }
}
