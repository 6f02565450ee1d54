import APIDocuments
import Cluster
import Manager
import ServerSupport
import Testing
import Timing

@Suite("The routes that a node has not loaded")
struct RouteLoadingTests {
  private var view = ClusterView.stopped(node: "a")
  private var node = NodeDescription(name: "a", zone: "a", address: "10.0.0.1")

  /// The hosts a.test and b.test share a certificate, and c.test has another.
  init() {
    node.runsContainers = true
    node.runsBalancer = true
    var stack = Stack(
      name: "shop", services: [Self.service("one", ["a.test", "b.test"]), Self.service("two", ["c.test"])])
    stack.secrets = ["one_chain", "one_key", "two_chain", "two_key"].map {
      SecretDefinition(SecretID(.secret, $0), version: "1", content: SecretContent([1]))
    }
    commit(
      .raise(.current), .register(node), .network(.enable(NetworkSettings())),
      .network(.activate(NetworkSettings())), .deploy(stack))
  }

  private static func service(_ name: String, _ hosts: [String]) -> Service {
    var service = Service(name: name, template: TaskTemplate(image: "web"))
    var settings = RouteTLS()
    settings.pair = ["\(name)_chain", "\(name)_key"]
    service.setRoutes(hosts.map { HostRoute(host: $0, port: 80) })
    service.endpoint?.routeTLS = settings
    return service
  }

  private mutating func commit(_ intents: Intent...) {
    for intent in intents {
      let proposal = Proposal(request: nil, origin: "test", wallClockMilliseconds: 0, intent: intent)
      #expect(view.state.apply(proposal, at: view.state.appliedIndex + 1).outcome == .accepted)
    }
  }

  private func routes(problems: [Problem] = [], loaded: [String] = []) -> [RouteStatus] {
    let state = view.state
    var report = Report(description: node, process: 1, sequence: 1, appliedIndex: state.appliedIndex)
    report.problems = problems
    report.routes = state.certificates.routedHosts(of: state.services).filter { loaded.contains($0.host) }
      .compactMap { RouteDigests(state).digest(of: $0, in: state) }
    var view = view
    view.reports = [.init(report: report, age: .zero)]
    return ViewReader(view).progress(ofStack: "shop").routes ?? []
  }

  @Test("a node that only needs time has no obstacle, whatever else fails there")
  func slow() {
    let routes = routes(problems: [Problem(.containerFailed, "no image")], loaded: ["b.test"])
    #expect(routes.map(\.pendingNodes) == [["a"], [], ["a"]])
    #expect(routes.map(\.obstacle) == [nil, nil, nil])
  }

  @Test(
    "a fault of HAProxy or Docker is the obstacle of the hosts that are not loaded",
    arguments: [ProblemCode.balancerFailed, .dockerUnavailable])
  func fault(code: ProblemCode) {
    let routes = routes(problems: [Problem(code, "no answer")], loaded: ["b.test"])
    #expect(routes.map(\.obstacle) == ["node a: no answer", nil, "node a: no answer"])
  }

  @Test("a refused certificate is the obstacle of all its hosts, and of no other")
  func refusal() {
    let routes = routes(problems: [Problem(.certificateRefused, "too weak", subject: "a.test")])
    #expect(routes.map(\.obstacle) == ["too weak", "too weak", nil])
  }

  @Test("a node that the leader does not reach gets no new routes")
  mutating func lost() {
    commit(.health(node: "a", .lost))
    #expect(routes().first?.obstacle == "node a is lost")
  }
}
