import Cluster
import Reconciler
import Testing
import Timing

@Suite("Faults of a node's kernel state and of its links")
struct HostStateTests {
  private static let node = NodeDescription(name: "a", zone: "a", address: "10.0.0.1")
  private static let route = HostFault(.network, "the route is missing")

  private var state = State(cluster: "c1")
  private var reconciler = Reconciler(node: "a", cluster: "c1")
  private var now = Instant.origin + .seconds(100)
  private var others: [Report] = []

  init() {
    var node = Self.node
    node.runsContainers = true
    node.runsBalancer = true
    for intent in [Intent.raise(.current), .register(node), .network(.enable(NetworkSettings()))] {
      let proposal = Proposal(request: nil, origin: "", wallClockMilliseconds: 0, intent: intent)
      _ = state.apply(proposal, at: state.appliedIndex + 1)
    }
    _ = reconciler.observe(.containers([]), at: now)
    pass()
  }

  /// Returns how often the network's plan was carried out.
  @discardableResult
  private mutating func pass(after delay: Duration = .zero, seeing faults: [HostFault]? = nil) -> Int {
    now = now + delay
    if let faults { _ = reconciler.observe(.network(.host(faults)), at: now) }
    let actions = reconciler.reconcile(state, others: others, wasAway: false, isCatchingUp: false, at: now)
    for (id, _) in actions { _ = reconciler.finish(id, .done, at: now) }
    return actions.count { if case .network = $0.1 { true } else { false } }
  }

  private var problems: [ProblemCode] {
    var report = Report(description: Self.node, process: 1, sequence: 1, appliedIndex: 0)
    var reconciler = reconciler
    reconciler.fill(&report, state)
    return report.problems.map(\.code)
  }

  @Test("a fault that the plan restores is repaired once and logged, and is no problem")
  mutating func repair() {
    let repairs = [
      pass(seeing: [Self.route]), pass(after: .seconds(1)), pass(after: .seconds(9), seeing: []),
    ]
    #expect(repairs == [1, 0, 0])
    let events = reconciler.takeEvents()
    #expect(events.map(\.reason) == ["the route is missing; restoring it"])
    #expect(problems == [])
  }

  @Test("a fault that keeps returning is repaired with a delay, and reported until it has stayed away")
  mutating func recurrence() {
    for _ in 0..<4 {
      #expect(problems == [])
      let repairs = pass(after: .seconds(5), seeing: [Self.route])
      #expect(repairs == 1)
    }
    #expect(problems == [.hostKeepsChanging])
    let repairs = [pass(after: .seconds(1), seeing: [Self.route]), pass(after: .seconds(10))]
    #expect(repairs == [0, 1])
    pass(after: .seconds(90), seeing: [])
    #expect(problems == [])
  }

  @Test("a fault that only an operator can repair is reported once it has lasted, and changes nothing")
  mutating func reported() {
    let faults = [
      HostFault(.dockerRules, "rules"), HostFault(.address, "address"), HostFault(.unfit, "route"),
    ]
    let repairs = pass(seeing: faults) + pass(after: .seconds(4), seeing: faults)
    #expect(repairs == 0 && problems == [])
    pass(after: .seconds(1))
    #expect(problems == [.dockerNetworkMissing, .nodeAddressMissing, .hostUnfit])
    pass(seeing: [])
    #expect(problems == [])
  }

  @Test("Docker's bridge may be missing while no task runs, and its rules while it is down")
  mutating func docker() {
    pass(seeing: [HostFault(.dockerBridge, "bridge")])
    pass(after: .seconds(10))
    #expect(problems == [])
    _ = reconciler.observe(.unavailable(.containers, reason: "it is stopped"), at: now)
    pass(seeing: [HostFault(.dockerRules, "rules")])
    pass(after: .seconds(10))
    #expect(problems == [.dockerUnavailable])
  }

  @Test("rules that were missing while Docker started are a problem only if a later inspection misses them")
  mutating func boot() {
    let missing = [HostFault(.dockerRules, "rules")]
    _ = reconciler.observe(.unavailable(.containers, reason: "it starts"), at: now)
    pass(seeing: missing)
    pass(after: .seconds(10), seeing: missing)
    _ = reconciler.observe(.containers([]), at: now)
    pass(after: .seconds(1))
    #expect(problems == [])
    // This inspection may have read the rules before Docker wrote them.
    pass(after: .seconds(1), seeing: missing)
    pass(after: .seconds(9))
    #expect(problems == [])
    pass(after: .seconds(1), seeing: missing)
    #expect(problems == [.dockerNetworkMissing])
  }

  @Test("a rejected link is a problem only while its node is not heard")
  mutating func links() {
    let faults = [Problem(.nodeRejected, "", subject: "b"), Problem(.packetsDropped, "", subject: "b")]
    _ = reconciler.observe(.network(.links(faults)), at: now)
    pass()
    #expect(problems == [.nodeRejected, .packetsDropped])
    let other = NodeDescription(name: "b", zone: "b", address: "10.0.0.2")
    others = [Report(description: other, process: 1, sequence: 1, appliedIndex: 0)]
    pass()
    #expect(problems == [.packetsDropped])
  }
}
