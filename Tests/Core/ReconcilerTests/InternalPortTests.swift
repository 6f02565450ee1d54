import Cluster
import Reconciler
import Testing
import Timing

/// Node a starts a task of a service without a published port, beside a task that serves on b.
@Suite("Ports behind a service address")
struct InternalPortTests {
  private typealias PartialPort = ServiceRouting.PartialPort
  private static let name = ServiceName(stack: "shop", service: "search")

  private var state = State(cluster: "c1")
  private var reconciler = Reconciler(node: "a", cluster: "c1")
  private var others: [Report] = []
  private var now = Instant.origin
  private var balancing = Balancing()
  private var network: NetworkPlan?

  private var partialPorts: [PartialPort]? { balancing.routing?.services.first?.partialPorts }
  private var servers: [String] { (balancing.routing?.services.first?.servers ?? []).map(\.name) }

  private static func report(of name: String) -> Report {
    var node = NodeDescription(name: name, zone: name, address: name == "a" ? "10.0.0.1" : "10.0.0.2")
    node.runsContainers = true
    node.runsBalancer = true
    return Report(description: node, process: 1, sequence: 1, appliedIndex: 0)
  }

  private mutating func commit(_ intent: Intent) throws {
    let proposal = Proposal(request: nil, origin: "operator/ana", wallClockMilliseconds: 0, intent: intent)
    let outcome = state.apply(proposal, at: state.appliedIndex + 1).outcome
    try #require(!outcome.isRefused, "\(intent.summary): \(outcome)")
  }

  private mutating func deploy(_ image: String, slot: Int, on node: String, labels: [Setting]) throws {
    var service = Service(name: "search", template: TaskTemplate(image: image), mode: .replicated(2))
    service.labels = labels
    try commit(.deploy(Stack(name: "shop", services: [service])))
    let revision = try #require(state.services[Self.name]?.revision)
    let assignment = Assignment(service: Self.name, slot: slot, node: node, revision: revision)
    try commit(.assign(remove: [], add: [assignment]))
  }

  /// - Parameter ports: of the task on b; nil if its node runs 0.6.0, which tells only that it listens.
  private mutating func start(beside ports: [Int]?, isUpdate: Bool = false, labels: [Setting] = []) throws {
    try commit(.raise(.current))
    for node in ["a", "b"] { try commit(.register(Self.report(of: node).description)) }
    try commit(.network(.enable(NetworkSettings())))
    try commit(.network(.encrypt(false)))
    try commit(.network(.activate(NetworkSettings())))
    try deploy("search:1", slot: 1, on: "b", labels: labels)
    let task = try #require(state.tasks(on: "b").first)
    var seen = TaskReport(task: task.id, name: task.containerName, phase: .serving)
    seen.identity = task.identity
    seen.listensOnPort = ports != []
    seen.listeningPorts = ports ?? []
    others = [Self.report(of: "b")]
    others[0].tasks = [seen]
    _ = reconciler.observe(.containers([]), at: now)
    run()
    try deploy(isUpdate ? "search:2" : "search:1", slot: 2, on: "a", labels: labels)
  }

  private mutating func listen(on ports: [Int], at address: String = "0.0.0.0") throws {
    let task = try #require(state.tasks(on: "a").first)
    let bound = try #require(IPAddress(address))
    var container = ContainerObservation(
      task: task.id, identity: task.identity, name: task.containerName, container: "c", condition: .running,
      health: .unchecked)
    container.address = state.network?.attachments[task.id]?.address.description
    container.listeners = ports.map { ListeningSocket(address: bound, port: $0) }
    _ = reconciler.observe(.containers([container]), at: now)
    run()
  }

  /// Runs passes, in which the load balancer and the network do as they are told.
  private mutating func run() {
    for _ in 0..<3 {
      for (id, action) in reconciler.reconcile(
        state, others: others, wasAway: false, isCatchingUp: false, at: now)
      {
        switch action {
        case .balance(let desired): balancing = desired
        case .network(let plan): network = plan
        default: continue
        }
        _ = reconciler.finish(id, .done, at: now)
      }
      _ = reconciler.observe(.balancer(BalancerObservation(serving: balancing.taskServers)), at: now)
    }
  }

  private mutating func report(after seconds: Int = 0) -> TaskReport {
    now = now + .seconds(seconds)
    run()
    var report = Self.report(of: "a")
    reconciler.fill(&report, state)
    return report.tasks[0]
  }

  @Test("a new task gets each port's traffic once it listens there, and is ready and named when it has all")
  mutating func scaling() throws {
    try start(beside: [8_000, 9_100])
    try listen(on: [])
    #expect(partialPorts == [PartialPort(port: 8_000, servers: []), PartialPort(port: 9_100, servers: [])])
    try listen(on: [9_100])
    let waiting = report()
    #expect(partialPorts == [PartialPort(port: 8_000, servers: [])])
    #expect(network?.partialPorts.map(\.port) == [8_000])
    #expect(waiting.phase == .healthy && waiting.missingPorts == [8_000])
    #expect(network?.views.first?.records["tasks.search"]?.count == 1)
    try listen(on: [8_000, 9_100])
    let ready = report()
    #expect(ready.phase == .serving && partialPorts == [] && network?.partialPorts == [])
    #expect(network?.views.first?.records["tasks.search"]?.count == 2)
  }

  @Test("while two versions differ, each gets the traffic of its own ports, also after the wait")
  mutating func movedPort() throws {
    try start(beside: [8_000], isUpdate: true)
    try listen(on: [9_000])
    let expected = [
      PartialPort(port: 8_000, servers: []), PartialPort(port: 9_000, servers: servers, closedPeers: ["b"]),
    ]
    #expect(partialPorts == expected)
    let last = report(after: 60)
    #expect(last.phase == .serving && partialPorts == expected)
  }

  private struct Case: Sendable {
    var former: [Int]?
    var open: [Int]
    var address = "0.0.0.0"
    var labels: [Setting] = []
    var servesAfter: Int
  }

  @Test("an update waits for the former version's ports, but not forever")
  func limits() throws {
    let cases = [
      Case(former: [], open: [], servesAfter: 0),
      Case(former: [8_000], open: [8_000, 9_000], servesAfter: 0),
      Case(former: [8_000], open: [], servesAfter: 120),
      Case(former: [8_000], open: [9_000], servesAfter: 60),
      Case(former: [8_000], open: [8_000], address: "127.0.0.1", servesAfter: 120),
      Case(former: [8_000, 41_000], open: [8_000, 42_000], servesAfter: 0),
      Case(former: [9_100, 50_051], open: [9_100], servesAfter: 60),
      Case(former: [8_000], open: [], labels: [Setting(Service.httpPortsLabel, "8000")], servesAfter: 300),
      Case(former: nil, open: [], servesAfter: 120), Case(former: nil, open: [9_000], servesAfter: 0),
    ]
    for each in cases {
      var test = Self()
      try test.start(beside: each.former, isUpdate: true, labels: each.labels)
      try test.listen(on: each.open, at: each.address)
      var seconds = 0
      while seconds < 400, test.report(after: seconds == 0 ? 0 : 10).phase != .serving { seconds += 10 }
      #expect(seconds == each.servesAfter, "\(each)")
    }
  }

  @Test("beside a task on a node of 0.6.0, a task that listens nowhere gets no port's traffic")
  mutating func previousRelease() throws {
    try start(beside: nil)
    try listen(on: [])
    #expect(partialPorts == [PartialPort(port: PartialPort.others, servers: [])])
    try listen(on: [8_000])
    #expect(partialPorts == [])
  }

  @Test("a successor goes on waiting through a restart of either manager")
  mutating func restarts() throws {
    try start(beside: [8_000], isUpdate: true)
    try listen(on: [])
    let heard = others
    others = []
    var seen = report(after: 20)
    #expect(seen.awaitsPorts && partialPorts == [PartialPort(port: 8_000, servers: [])])
    reconciler = Reconciler(node: "a", cluster: "c1")
    try listen(on: [])
    seen = report(after: 5)
    #expect(seen.awaitsPorts)
    others = heard
    seen = report(after: 30)
    #expect(seen.phase == .healthy && seen.missingPorts == [8_000])
  }

  @Test("a ready task stays ready when another opens a port, and after a restart of its manager")
  mutating func staysReady() throws {
    try start(beside: [])
    try listen(on: [])
    others[0].tasks[0].listensOnPort = true
    others[0].tasks[0].listeningPorts = [8_000]
    var seen = report(after: 1)
    #expect(seen.phase == .serving && partialPorts == [PartialPort(port: 8_000, servers: [])])
    reconciler = Reconciler(node: "a", cluster: "c1")
    try listen(on: [])
    seen = report(after: 1)
    #expect(seen.phase == .serving)
  }
}
