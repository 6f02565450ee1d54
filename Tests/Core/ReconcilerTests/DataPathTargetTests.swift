import Cluster
import Reconciler
import Testing
import Timing

@Suite("The targets of the data path probe")
struct DataPathTargetTests {
  private var state = State(cluster: "c1")
  private var reconciler = Reconciler(node: "a", cluster: "c1")
  private var settings = DriverSettings()
  /// Node b, which has the service's task and the database's primary.
  private var peer = Report(description: Self.node("b"), process: 1, sequence: 1, appliedIndex: 0)

  private static func node(_ name: String) -> NodeDescription {
    var node = NodeDescription(name: name, zone: name, address: name == "a" ? "10.0.0.1" : "10.0.0.2")
    node.runsContainers = true
    node.runsBalancer = true
    node.runsDatabases = name == "b"
    return node
  }

  init() throws {
    try commit(.raise(.current))
    for name in ["a", "b"] { try commit(.register(Self.node(name))) }
    try commit(.network(.enable(NetworkSettings())))
    try commit(.network(.encrypt(false)))
    try commit(.network(.activate(NetworkSettings())))
    var stack = Stack(name: "shop", services: [Service(name: "web", template: TaskTemplate(image: "web:1"))])
    stack.databases = [
      DatabaseSpecification(name: "shop", zones: ["b"], port: 5432, owner: "shop", password: "shop")
    ]
    stack.databases[0].service = ProvidedService(name: "db")
    try commit(.deploy(stack))
    let web = ServiceName(stack: "shop", service: "web")
    try commit(
      .assign(remove: [], add: [Assignment(service: web, slot: 1, node: "b", revision: state.appliedIndex)]))
    for mode in [Database.Mode.initializing(primary: "b"), .solo(primary: "b")] {
      let epoch = try #require(state.databases["shop"]?.epoch)
      try commit(.database(DatabaseStep(database: "shop", expectedEpoch: epoch, mode: mode)))
    }
    peer.tasks = state.tasks.values.map { TaskReport(task: $0.id, name: $0.containerName, phase: .serving) }
    peer.databases = [
      DatabaseObservation(
        database: "shop", data: .absent,
        server: .primary(position: LSN(0), synchronousStandby: nil, standbys: []), epoch: 0)
    ]
    peer.network = NetworkReport()
    peer.network?.settings = NetworkSettings()
    peer.network?.dataPath = DataPathReport()
    _ = reconciler.observe(.containers([]), at: .origin)
  }

  private mutating func commit(_ intent: Intent) throws {
    let proposal = Proposal(request: nil, origin: "operator/ana", wallClockMilliseconds: 0, intent: intent)
    let outcome = state.apply(proposal, at: state.appliedIndex + 1).outcome
    try #require(outcome == .accepted, "\(intent.summary)")
  }

  /// After all actions have succeeded.
  private mutating func targets(hearing others: [Report]) -> [DataPathStep: [String]] {
    for _ in 0..<2 {
      for (id, _) in reconciler.reconcile(
        state, others: others, wasAway: false, isCatchingUp: false, at: .origin)
      {
        _ = reconciler.finish(id, .done, at: .origin)
      }
    }
    settings = reconciler.changedDriverSettings(state) ?? settings
    var result: [DataPathStep: [String]] = [:]
    for (step, addresses) in settings.dataPath?.addresses ?? SortedMap() {
      result[step] = addresses.map(\.description)
    }
    return result
  }

  private mutating func target(_ step: DataPathStep, when change: (inout Report) -> Void) -> [String]? {
    var report = peer
    change(&report)
    return targets(hearing: [report])[step]
  }

  @Test("a peer is probed at a task that serves, or else at its own probe")
  mutating func peers() {
    let found = [
      target(.peer("b")) { _ in }, target(.peer("b")) { $0.tasks[0].phase = .starting },
      target(.peer("b")) { $0.lacksEngine = true },
    ]
    #expect(found == [["172.16.8.2"], ["172.16.8.0"], ["172.16.8.0"]])
  }

  @Test("a peer that is silent, without a probe or changing its tunnel is not probed")
  mutating func absentPeers() {
    let alone = targets(hearing: [])
    #expect(alone == [.name: ["172.16.0.1"], .service: ["172.16.0.1"]])
    let found = [
      target(.peer("b")) { $0.network?.dataPath = nil },
      target(.peer("b")) { $0.network?.isEncrypted = true },
      target(.peer("b")) { $0.network?.dataPath?.error = "no veth" },
    ]
    #expect(found == [nil, nil, nil])
  }

  @Test("a database is probed only while its primary takes connections")
  mutating func databases() {
    let changes: [(inout DatabaseObservation) -> Void] = [
      { _ in }, { $0.server = .stopped }, { $0.server = .busy(.stopping) }, { $0.primary?.isFenced = true },
    ]
    var isProbed: [Bool] = []
    for change in changes { isProbed.append(target(.database("shop")) { change(&$0.databases[0]) } != nil) }
    #expect(isProbed == [true, false, false, false])
  }

  @Test("a peer's fault leaves the report when the peer falls silent, and does not return with it")
  mutating func staleFaults() {
    _ = targets(hearing: [peer])
    let seen = DataPathReport(passed: [.name], faults: [.init(.peer("b"), .dropped)])
    _ = reconciler.observe(.network(.dataPath(seen)), at: .origin)
    var reported: [DataPathReport?] = []
    for others in [[peer], [], [peer]] {
      _ = targets(hearing: others)
      var report = Report(description: Self.node("a"), process: 1, sequence: 1, appliedIndex: 0)
      reconciler.fill(&report, state)
      reported.append(report.network?.dataPath)
    }
    #expect(reported == [seen, DataPathReport(passed: [.name]), DataPathReport(passed: [.name])])
  }
}
