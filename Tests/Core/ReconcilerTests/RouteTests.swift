import Cluster
import Reconciler
import Testing
import Timing

@Suite("Routes in a node's load balancer")
struct RouteTests {
  private var state = State(cluster: "c1")
  private var reconciler = Reconciler(node: "a", cluster: "c1")
  private var node = NodeDescription(name: "a", zone: "a", address: "10.0.0.1")

  init() throws {
    node.runsContainers = true
    node.runsBalancer = true
    try commit(
      .raise(.current), .register(node), .network(.enable(NetworkSettings())),
      .network(.activate(NetworkSettings())), secret("crt", 1), secret("key", 1))
    try deploy(port: 80)
  }

  private func secret(_ name: String, _ byte: UInt8) -> Intent {
    let secret = SecretDefinition(SecretID(.secret, name), version: "\(byte)", content: SecretContent([byte]))
    return .secret(.create(secret, replaces: true))
  }

  private mutating func commit(_ intents: Intent...) throws {
    for intent in intents {
      let proposal = Proposal(request: nil, origin: "operator/ana", wallClockMilliseconds: 0, intent: intent)
      let outcome = state.apply(proposal, at: state.appliedIndex + 1).outcome
      try #require(outcome == .accepted)
    }
  }

  /// A new version, with one more running task.
  private mutating func deploy(port: Int) throws {
    var service = Service(name: "web", template: TaskTemplate(image: "web:\(port)"))
    var settings = RouteTLS()
    service.setRoutes(["b.test", "a.test"].map { HostRoute(host: $0, port: port) })
    settings.pair = ["crt", "key"]
    service.endpoint?.routeTLS = settings
    try commit(.deploy(Stack(name: "shop", services: [service])))
    let task = Assignment(service: state.services.keys[0], slot: 1, node: "a", revision: state.appliedIndex)
    try commit(.assign(remove: [], add: [task]))
    let containers = state.tasks.values.map {
      var container = ContainerObservation(
        task: $0.id, identity: $0.identity, name: $0.containerName, container: "c", condition: .running,
        health: .healthy)
      container.address = "10.1.0.2"
      return container
    }
    _ = reconciler.observe(.containers(containers), at: .origin)
  }

  private mutating func balance() throws -> Balancing {
    var result: Balancing?
    let actions = reconciler.reconcile(state, others: [], wasAway: false, isCatchingUp: false, at: .origin)
    for case (let id, .balance(let balancing)) in actions {
      _ = reconciler.finish(id, .done, at: .origin)
      result = balancing
    }
    return try #require(result)
  }

  private mutating func report(refusing names: [String] = []) -> Report {
    var seen = BalancerObservation(serving: [])
    seen.refusedCertificates = names.map { .init(name: $0, reason: "no PEM") }
    _ = reconciler.observe(.balancer(seen), at: .origin)
    var report = Report(description: node, process: 1, sequence: 1, appliedIndex: 0)
    reconciler.fill(&report, state)
    return report
  }

  @Test("each version serves at its own port, and port 80 is open for redirects")
  mutating func plan() throws {
    try deploy(port: 90)
    let balancing = try balance()
    #expect(balancing.frontends.map(\.port) == [0, 80])
    #expect(balancing.frontends[0].servers.map(\.port) == [80, 90])
    #expect(balancing.certificates.map(\.hosts) == [["a.test", "b.test"]])
  }

  @Test("only the label lets purges pass, and a published port that takes the purger's purges is HTTP")
  mutating func purges() throws {
    var template = TaskTemplate(image: "varnish")
    template.ports = [Port(target: 7_000, published: 7_000), Port(target: 7_001, published: 7_001)]
    let varnish = Service(
      name: "varnish", template: template, labels: [Setting("tercet.allow-purge", "true")])
    let purger = Purger(
      service: ProvidedService(name: "purger"), cache: "varnish", port: 7_000, sites: ["c.test"])
    try commit(.deploy(Stack(name: "blog", services: [varnish], purger: purger)))
    let frontends = try balance().frontends
    #expect(frontends.filter(\.allowsPurges).map(\.port) == [7_000, 7_001])
    #expect(frontends.suffix(2).map(\.applicationProtocol) == [.http, nil])
  }

  @Test("a renewal changes only the certificate, also while Docker is down")
  mutating func renewal() throws {
    var expected = try balance()
    _ = reconciler.observe(.unavailable(.containers, reason: "down"), at: .origin)
    try commit(secret("crt", 2))
    expected.certificates[0].chain = [2]
    let renewed = try balance()
    #expect(renewed == expected)
  }

  @Test("a host is reported once HAProxy has its present certificate")
  mutating func reports() throws {
    _ = try balance()
    try commit(secret("crt", 2))
    let hosts = state.certificates.routedHosts(of: state.services)
    let digests = hosts.compactMap { RouteDigests(state).digest(of: $0, in: state) }
    let outdated = report()
    _ = try balance()
    let current = report()
    let refused = report(refusing: ["a.test"])
    #expect(digests.count == 2 && current.routes == digests && !outdated.routes.contains(digests[0]))
    #expect(refused.routes.isEmpty && refused.problems.map(\.code) == [.certificateRefused])
  }
}
