import Cluster
import Reconciler
import Testing
import Timing

/// Node a runs a task that publishes the ports 80 and 90 as 8080 and 8090.
@Suite("Published ports on which nothing listens")
struct ClosedPortTests {
  private static let web = ServiceName(stack: "shop", service: "web")

  private var state = State(cluster: "c1")
  private var reconciler = Reconciler(node: "a", cluster: "c1")
  private var others: [Report] = []
  private var now = Instant.origin
  private var task = TaskID(0)

  private static func report(of name: String) -> Report {
    var node = NodeDescription(name: name, zone: name, address: name == "a" ? "10.0.0.1" : "10.0.0.2")
    node.runsContainers = true
    node.runsBalancer = true
    return Report(description: node, process: 1, sequence: 1, appliedIndex: 0)
  }

  private mutating func commit(_ intent: Intent) throws {
    let proposal = Proposal(request: nil, origin: "operator/ana", wallClockMilliseconds: 0, intent: intent)
    let outcome = state.apply(proposal, at: state.appliedIndex + 1).outcome
    try #require(outcome == .accepted, "\(intent.summary): \(outcome)")
  }

  private mutating func deploy(_ image: String, slot: Int, on node: String) throws -> DesiredTask {
    var service = Service(name: "web", template: TaskTemplate(image: image), mode: .replicated(2))
    service.template.ports = [80, 90].map { Port(target: $0, published: 8_000 + $0) }
    try commit(.deploy(Stack(name: "shop", services: [service])))
    let assignment = Assignment(service: Self.web, slot: slot, node: node, revision: state.appliedIndex)
    try commit(.assign(remove: [], add: [assignment]))
    return try #require(state.tasks(on: node).first)
  }

  /// - Parameter predecessor: the closed ports of a task of the previous revision that serves on b; nil if there is none.
  private mutating func start(health: ContainerObservation.Health, predecessor: [Int]? = nil) throws {
    try commit(.raise(.current))
    for name in ["a", "b"] { try commit(.register(Self.report(of: name).description)) }
    if let predecessor {
      let old = try deploy("web:1", slot: 2, on: "b")
      others = [Self.report(of: "b")]
      others[0].tasks = [TaskReport(task: old.id, name: old.containerName, phase: .serving)]
      others[0].tasks[0].closedPorts = predecessor
    }
    let new = try deploy("web:2", slot: 1, on: "a")
    task = new.id
    let container = ContainerObservation(
      task: task, identity: new.identity, name: new.containerName, container: "c", condition: .running,
      health: health)
    _ = reconciler.observe(.containers([container]), at: now)
  }

  private mutating func see(open: [Int] = [], closed: [Int] = []) {
    func server(_ port: Int) -> TaskServer { TaskServer(task: task, published: 8_000 + port, target: port) }
    let seen = BalancerObservation(serving: open.map(server), closed: closed.map(server))
    _ = reconciler.observe(.balancer(seen), at: now)
    _ = report(after: 0)
  }

  private mutating func report(after seconds: Int) -> TaskReport {
    now = now + .seconds(seconds)
    _ = reconciler.reconcile(state, others: others, wasAway: false, isCatchingUp: false, at: now)
    var report = Self.report(of: "a")
    reconciler.fill(&report, state)
    return report.tasks[0]
  }

  private mutating func listen(on sockets: [(address: String, port: Int)]) throws {
    let desired = try #require(state.tasks[task])
    var container = ContainerObservation(
      task: task, identity: desired.identity, name: desired.containerName, container: "c",
      condition: .running, health: .healthy)
    container.listeners = try sockets.map {
      ListeningSocket(address: try #require(IPAddress($0.address)), port: $0.port)
    }
    _ = reconciler.observe(.containers([container]), at: now)
    _ = report(after: 0)
  }

  @Test(
    "a task that listens elsewhere for long says so, also after its predecessor has stopped",
    arguments: [
      ("127.0.0.1", 80, "127.0.0.1:80"), ("::1", 80, "[::1]:80"), ("0.0.0.0", 3_000, "0.0.0.0:3000"),
    ], [[], [90]])
  mutating func elsewhere(socket: (address: String, port: Int, text: String), open: [Int]) throws {
    try start(health: .healthy, predecessor: [])
    see()
    others = []
    see(open: open, closed: [80, 90].filter { !open.contains($0) })
    try listen(on: [(socket.address, socket.port)] + open.map { ("0.0.0.0", $0) })
    #expect(!report(after: socket.port == 80 && open.isEmpty ? 9 : 59).listensElsewhere)
    let last = report(after: 1)
    #expect(last.phase == .healthy && last.listensElsewhere && last.strayListeners == [socket.text])
  }

  @Test(
    "a slow starter is not suspected before it listens, nor when it has bound its port and accepts nothing yet"
  )
  mutating func slowStarter() throws {
    try start(health: .healthy, predecessor: [])
    see()
    see(closed: [80, 90])
    #expect(!report(after: 300).listensElsewhere)
    try listen(on: [("0.0.0.0", 9_100)])
    #expect(!report(after: 59).listensElsewhere)
    try listen(on: [("::", 80), ("::", 90), ("0.0.0.0", 9_100)])
    #expect(!report(after: 200).listensElsewhere)
  }

  @Test(
    "a slow starter may first open ephemeral ports, and those that its predecessor had beside its main one")
  mutating func sidePorts() throws {
    try start(health: .healthy)
    see(open: [80, 90])
    try listen(on: [80, 90, 9_100].map { ("0.0.0.0", $0) })
    let former = task
    _ = try deploy("web:3", slot: 2, on: "a")
    _ = report(after: 0)
    try commit(.assign(remove: [former], add: []))
    task = try #require(state.tasks(on: "a").first).id
    try listen(on: [("0.0.0.0", 9_100), ("::", 41_234)])
    see(closed: [80, 90])
    let waiting = report(after: 300)
    #expect(waiting.phase == .healthy && !waiting.listensElsewhere)
    try listen(on: [("0.0.0.0", 3_000), ("0.0.0.0", 9_100)])
    #expect(report(after: 60).listensElsewhere)
  }

  @Test("ports that the predecessor did not use either do not hold an update up")
  mutating func unused() throws {
    try start(health: .healthy, predecessor: [8080, 8090])
    see()
    others = []
    see(closed: [80, 90])
    try listen(on: [("0.0.0.0", 3_000)])
    #expect(report(after: 60).phase == .serving)
  }

  private struct Case: Sendable {
    var open: [Int]
    var health = ContainerObservation.Health.healthy
    var predecessor: [Int]?
    /// Nil for never.
    var servesAfter: Int?
  }

  @Test("a task waits for a closed port for a time that depends on what an update would lose")
  func patience() throws {
    let cases = [
      Case(open: [80], servesAfter: 10), Case(open: [80], health: .unchecked, servesAfter: 10),
      Case(open: [80], predecessor: [8090], servesAfter: 10),
      Case(open: [80], predecessor: [], servesAfter: 60),
      Case(open: [], servesAfter: 60), Case(open: [], predecessor: [8080, 8090], servesAfter: 60),
      Case(open: [], health: .unchecked), Case(open: [], predecessor: [8090]),
    ]
    for each in cases {
      var test = Self()
      let closed = [80, 90].filter { !each.open.contains($0) }
      try test.start(health: each.health, predecessor: each.predecessor)
      test.see()
      test.see(open: each.open, closed: closed)
      let reports = (1...100).map { _ in test.report(after: 1) }
      #expect(reports.firstIndex { $0.phase == .serving }.map { $0 + 1 } == each.servesAfter, "\(each)")
      #expect(reports[8].closedPorts == [] && reports[9].closedPorts == closed.map { 8_000 + $0 }, "\(each)")
    }
  }

  @Test(
    "neither a restart of the manager nor a reload begins the wait again, and it ends when the port opens")
  mutating func restart() throws {
    try start(health: .healthy)
    see(open: [80], closed: [90])
    #expect(report(after: 0).phase == .serving)
    see(open: [80])
    #expect(report(after: 0).phase == .serving)
    see(open: [80, 90])
    #expect(report(after: 0).closedPorts == [])
    see(open: [80], closed: [90])
    #expect(report(after: 9).phase == .healthy)
  }

  @Test("a port that the load balancer does not have is not taken for a closed one")
  mutating func missing() throws {
    try start(health: .healthy)
    see(open: [80])
    let report = report(after: 100)
    #expect(report.phase == .healthy && report.closedPorts == [])
  }
}
