import Cluster
import Testing
import Timing

@Suite("Judging which nodes can serve")
struct ServingJudgeTests {
  private var replica = Replica()
  /// By node: the managers that it does not hear.
  private var unheard: [String: [String]] = [:]
  private var withoutOutside: Set<String> = []

  /// A proxy's stack with the ingress, and a site on its network whose primary is on a.
  init() {
    replica.accept(.raise(.current))
    for name in ["a", "b", "c"] {
      var node = NodeDescription(name: name, zone: name, address: "10.0.0.1")
      node.runsBalancer = name != "c"
      node.runsContainers = name != "c"
      node.runsDatabases = name != "c"
      replica.accept(.register(node))
    }
    var proxy = template(published: 443)
    proxy.networks = ["public"]
    var edge = Stack(name: "edge", services: [Service(name: "proxy", template: proxy)])
    edge.ingress = Ingress(addresses: ["10.0.0.9/24"])
    replica.accept(.deploy(edge))
    addSite("shop", network: "public", port: 5433, primary: "a")
  }

  private mutating func addSite(_ name: String, network: String, port: Int, primary: String) {
    var backend = TaskTemplate(image: "backend:1")
    backend.networks = [network]
    let database = DatabaseSpecification(name: name, zones: ["a", "b"], port: port, owner: name)
    replica.accept(
      .deploy(
        Stack(name: name, services: [Service(name: "backend", template: backend)], databases: [database])))
    for mode in [Database.Mode.initializing(primary: primary), .solo(primary: primary)] {
      let epoch = replica.state.databases[name]?.epoch ?? 0
      replica.accept(.database(DatabaseStep(database: name, expectedEpoch: epoch, mode: mode)))
    }
  }

  private func report(of node: Node) -> Report {
    var report = Report(description: node.description, process: 1, sequence: 1, appliedIndex: 1)
    report.unheard = unheard[node.name] ?? []
    report.outside = OutsideReport(
      isReachable: !withoutOutside.contains(node.name), detectionTime: .seconds(3))
    var seen = IngressReport(stack: "edge", generation: 0)
    seen.isSettled = true
    report.ingresses = [seen]
    return report
  }

  private func judge(on viewer: String, ingress: String? = nil) -> ServingJudge {
    let evidence = replica.state.nodes.values.map { node in
      ServingJudge.Evidence(
        report(of: node), silence: unheard[viewer]?.contains(node.name) == true ? .seconds(3) : .zero)
    }
    return ServingJudge(replica.state, evidence, maximumAge: .seconds(2), ingress: ingress)
  }

  private func withdrawn(on viewer: String) -> [String] {
    ["a", "b"].filter { judge(on: viewer).withdrawal(of: $0) != nil }
  }

  private var holders: [ServingFitness] {
    replica.state.ingressNodes(ofStack: "edge").map {
      judge(on: "c", ingress: "edge").fitness(asHolder: $0, report: report(of: $0))
    }
  }

  @Test("the ingress and every node agree that a node which is cut off from the primary cannot serve")
  mutating func cutLink() {
    #expect(holders == [.fit, .fit] && withdrawn(on: "c") == [])
    unheard = ["a": ["b"], "b": ["a"]]
    #expect(holders.map(\.summary) == ["is fit", "does not reach database shop"])
    for viewer in ["a", "b", "c"] { #expect(withdrawn(on: viewer) == ["b"], "on \(viewer)") }
  }

  @Test("either end's word is enough", arguments: [("a", "b"), ("b", "a")])
  mutating func oneDirection(node: String, silent: String) {
    unheard = [node: [silent]]
    #expect(holders.map(\.grade) == [.fit, .degraded])
  }

  @Test("a manager that nobody hears counts against no other node")
  mutating func deadManager() {
    unheard = ["b": ["a"], "c": ["a"]]
    #expect(withdrawn(on: "b") == ["a"] && withdrawn(on: "c") == ["a"])
  }

  @Test("the database of a site that shares no network with the proxy does not count")
  mutating func unrelatedSite() {
    addSite("blog", network: "private", port: 5434, primary: "b")
    unheard = ["a": ["b"], "b": ["a"]]
    #expect(holders.map(\.grade) == [.fit, .degraded])
  }

  @Test("nodes that are equally affected all keep their visitors")
  mutating func equals() {
    withoutOutside = ["a"]
    #expect(withdrawn(on: "a") == ["a"])
    withoutOutside = ["a", "b"]
    #expect(withdrawn(on: "a") == [])
    addSite("blog", network: "public", port: 5434, primary: "b")
    withoutOutside = []
    unheard = ["a": ["b"], "b": ["a"]]
    for viewer in ["a", "b", "c"] { #expect(withdrawn(on: viewer) == [], "on \(viewer)") }
  }
}
