import Cluster
import Testing
import Timing
import WireFormat

@Suite("Routes in the state")
struct RouteTests {
  private static let directory = "https://issuer.test/dir"
  private var replica = Self.cluster()
  private var state: State { replica.state }

  private static func cluster(at level: FeatureLevel = .current) -> Replica {
    var replica = Replica()
    var node = described("a")
    node.runsBalancer = true
    replica.accept(
      .raise(level), .register(node), .register(described("b")), .network(.enable(NetworkSettings())),
      .network(.activate(NetworkSettings())),
      .access(.grant(operator: "ci", Grant(.deployer, stacks: ["shop"]), key: nil)))
    return replica
  }

  private func site(
    _ name: String = "shop", hosts: [String] = ["www.a.test"], port: Int = 80, image: String = "web:1",
    pair: [String] = [], covering domain: String? = nil
  ) -> Stack {
    var stack = shop(template(image))
    var settings = RouteTLS()
    stack.name = name
    settings.directory = Self.directory
    settings.pair = pair
    stack.services[0].setRoutes(hosts.map { HostRoute(host: $0, port: port) })
    stack.services[0].endpoint?.routeTLS = settings
    if let domain {
      stack.certificates = [
        .init(name: "all", domains: [domain], email: "a@a.test", directory: Self.directory)
      ]
      stack.certificates?[0].dns = DNSChallenge(provider: "pdns")
    }
    return stack
  }

  private func content(_ text: String) -> SecretContent { SecretContent(Array(text.utf8)) }

  private mutating func create(_ name: String, _ text: String) {
    let secret = SecretDefinition(SecretID(.secret, name), version: text, content: content(text))
    replica.accept(.secret(.create(secret, replaces: true)))
  }

  /// Serial 0 is the self-signed one.
  private mutating func issue(_ serial: Int, as name: String = "shop/www.a.test") {
    let domains = state.certificates[name]?.specification.domains ?? []
    let bundles = [0, serial].map { serial in
      CertificateBundle(
        chain: content("chain \(serial)"), key: content("key \(serial)"),
        leaf: LeafCertificate(
          domains: domains, directory: serial == 0 ? nil : Self.directory, serial: "\(serial)",
          issuedMilliseconds: 0, notAfterMilliseconds: 9_000))
    }
    let keys = CertificateKeys(accountKey: content("the account"), thumbprint: "t", bundle: bundles[0])
    replica.apply(.certificate(name, .prepare(keys)))
    guard serial > 0 else { return }
    replica.accept(.certificate(name, .begin(node: "a")))
    replica.accept(.certificate(name, .issue(order: state.appliedIndex, bundles[1])))
  }

  private var firstKeys: [FirstKeys] {
    state.certificates.values.enumerated().map { number, certificate in
      let leaf = LeafCertificate(
        domains: certificate.specification.domains, directory: nil, serial: "0", issuedMilliseconds: 0,
        notAfterMilliseconds: 9_000)
      let bundle = CertificateBundle(chain: content(certificate.name), key: content("key"), leaf: leaf)
      let keys = CertificateKeys(accountKey: content("account"), thumbprint: "t\(number)", bundle: bundle)
      return FirstKeys(certificate: certificate.name, keys: keys)
    }
  }

  @Test(
    "the first keys of many hosts share entries, once all managers can read those",
    arguments: [(FeatureLevel.current, 2), (FeatureLevel.minimum, 202)])
  mutating func firstKeysTogether(level: FeatureLevel, entries: Int) throws {
    replica = Self.cluster(at: level)
    replica.accept(.deploy(site(hosts: (100..<302).map { "h\($0).a.test" })))
    let intents = state.intents(storing: firstKeys)
    #expect(intents.count == entries && intents.allSatisfy { $0.understoodFrom <= level })
    for intent in intents { replica.accept(try Intent(decoding: intent.encoded())) }
    #expect(served == state.certificates.keys)
    #expect(Set(state.certificates.values.map(\.thumbprint)).count == 1)
  }

  @Test("a host that was removed meanwhile does not cost the others their first keys")
  mutating func firstKeysOfRemovedHost() {
    replica.accept(.deploy(site(hosts: ["a.test", "b.test"])))
    let intent = Intent.prepareCertificates(firstKeys)
    replica.accept(.deploy(site(hosts: ["b.test"])), intent)
    #expect(served == ["shop/b.test"])
  }

  /// The chain of each host. A worker must come to the same.
  private var served: [String?] {
    let chains = [state, WorkerProjection(state).state(for: "a")].map { state in
      state.certificates.routedHosts(of: state.services).map {
        state.certificates.pair(from: $0.source, in: state.secrets)?.chain.text
      }
    }
    #expect(chains[0] == chains[1])
    return chains[0]
  }

  /// Empty if the intent would be accepted.
  private func refusal(_ intent: Intent, by name: String = "ana") -> String {
    var copy = replica
    let proposal = Proposal(
      request: nil, origin: "operator/\(name)", wallClockMilliseconds: 1, intent: intent)
    guard let reason = copy.apply(proposal).outcome.refusalText else { return "" }
    #expect(copy.state.services == state.services && copy.state.certificates == state.certificates)
    return reason
  }

  private func edit(_ stack: Stack) -> Intent {
    .edit(Edit(.service(stack.services[0], stack: stack.name, login: nil, restarts: false), document: "{}"))
  }

  @Test("each host gets a certificate of its own, which is no secret and goes with its stack")
  mutating func ordered() {
    replica.accept(.deploy(site(hosts: ["a.test", "www.a.test"])))
    issue(1)
    #expect(served == [nil, "chain 1"] && state.secrets.isEmpty)
    replica.accept(.deploy(site()))
    #expect(served == ["chain 1"] && state.certificates.keys == ["shop/www.a.test"])
    #expect(replica.apply(.deploy(site())) == .unchanged)
    #expect(state.services[shopWeb]?.revisions.count == 1)
    for removal in [Intent.remove(stack: "shop"), .edit(Edit(.removeService(shopWeb)))] {
      var copy = replica
      copy.accept(removal)
      #expect(copy.state.certificates.isEmpty)
    }
  }

  @Test("a route that returns needs no order, unless another stack has had the host")
  mutating func returning() {
    replica.accept(.deploy(site()))
    issue(1)
    #expect(refusal(.deploy(shop()), by: "ci") == "")
    replica.accept(.deploy(shop()))
    #expect(
      state.certificates.httpChallenges.isEmpty
        && state.certificates.values[0].nextOrderMilliseconds(at: 8_000) == nil)
    replica.accept(.deploy(site()))
    #expect(served == ["chain 1"] && state.certificates.values[0].nextOrderMilliseconds(at: 1_000) == 6_000)
    replica.accept(.deploy(shop()), .deploy(site("blog")))
    #expect(state.certificates.keys == ["blog/www.a.test"] && state.certificates.values[0].leaf == nil)
  }

  @Test("a host keeps its certificate in another stack, for an hour after its removal", arguments: [59, 61])
  mutating func spare(minutes: Int64) {
    replica.accept(.deploy(site()))
    issue(1)
    replica.accept(.remove(stack: "shop"))
    let intent = Intent.deploy(site("blog", hosts: ["a.test", "www.a.test"]))
    _ = replica.apply(
      Proposal(request: nil, origin: "test", wallClockMilliseconds: minutes * 60_000, intent: intent))
    #expect(served == [nil, minutes < 60 ? "chain 1" : nil])
    issue(2, as: "blog/www.a.test")
    #expect(served[1] == "chain 2" && !state.encoded().contains(content("key 1").bytes))
  }

  @Test("visitors never get a self-signed certificate while its origin changes")
  mutating func origins() {
    create("crt", "own")
    create("key", "own key")
    replica.accept(.deploy(site(pair: ["crt", "key"])))
    create("crt", "renewed")
    #expect(served == ["renewed"] && state.certificates.isEmpty)
    #expect(refusal(.secret(.remove(SecretID(.secret, "key")))).contains("the routes of shop/web"))
    let steps = [(nil, "shop/www.a.test"), ("*.a.test", "shop/all"), (nil, "shop/www.a.test")]
    for (number, (domain, name)) in steps.enumerated() {
      let before = served
      replica.accept(.deploy(site(covering: domain)))
      issue(0, as: name)
      #expect(replica.apply(.deploy(site(covering: domain))) == .unchanged)
      #expect(served == before && state.certificates.httpChallenges.count == (domain == nil ? 1 : 0))
      issue(number + 1, as: name)
      #expect(served == ["chain \(number + 1)"] && state.certificates.keys == [name])
    }
  }

  @Test("a conflict names both owners, in either order and from either client")
  mutating func conflicts() {
    let publishers = [80, 443].map {
      Stack(name: "blog", services: [Service(name: "web", template: template(published: $0))])
    }
    let certified = ["www.a.test", "*.a.test"].map { site("blog", hosts: [], covering: $0) }
    for rival in [site("blog")] + publishers + certified {
      for (first, second) in [(site(), rival), (rival, site())] {
        replica = Self.cluster()
        replica.accept(.deploy(first))
        for intent in [.deploy(second)] + (second.certificates == nil ? [edit(second)] : []) {
          let reason = refusal(intent)
          #expect(reason.contains("shop/web") && reason.contains("blog/"), "\(intent.summary): \(reason)")
        }
      }
    }
  }

  @Test("services of one stack share a host by paths")
  mutating func paths() {
    replica.accept(edit(site()))
    var other = site()
    other.services[0].name = "api"
    #expect(refusal(edit(other)).contains("both shop/api and shop/web"))
    other.services[0].setRoutes([HostRoute(host: "www.a.test", path: "/api", port: 80)])
    replica.accept(edit(other), .edit(Edit(.removeService(shopWeb))))
    #expect(state.certificates.keys == ["shop/www.a.test"])
  }

  @Test("a route may name another stack's certificate, which then stays")
  mutating func shared() {
    replica.accept(
      .deploy(site("edge", hosts: [], covering: "*.a.test")),
      .deploy(site(pair: ["edge_all.crt", "edge_all.key"])))
    issue(1, as: "edge/all")
    #expect(served == ["chain 1"] && refusal(.remove(stack: "edge")).contains("used by shop/web"))
  }

  @Test("the log checks what a client sends, and keeps the network")
  mutating func invalid() {
    for stack in [site(hosts: ["a.test\n bind"]), site(hosts: ["A.test"]), site(port: 0)] {
      #expect(refusal(.deploy(stack)).contains("is invalid") && refusal(edit(stack)).contains("is invalid"))
    }
    #expect(refusal(.deploy(site(pair: ["crt", "key"]))).contains("crt does not exist"))
    #expect(refusal(.deploy(site(hosts: (0...1_000).map { "h\($0).test" }))).contains("at most 1000"))
    replica.accept(.deploy(site()))
    #expect(refusal(.network(.disable)).contains("routes of shop/web"))
    replica.accept(.remove(stack: "shop"), .network(.disable))
    #expect(refusal(.deploy(site())).contains("tercet network enable"))
  }

  @Test("an earlier revision keeps its port, and a rollback restores the port but not the hosts")
  mutating func rollback() {
    replica.accept(.deploy(site(hosts: ["a.test", "b.test"])))
    let old = state.appliedIndex
    replica.accept(.deploy(site(hosts: ["b.test", "c.test"], port: 90, image: "web:2")))
    #expect(
      WorkerProjection(state).state(for: "a").services[shopWeb]?.balancedPorts(of: old).map(\.target) == [80])
    replica.accept(.deploy(site("blog", hosts: ["a.test"])), .rollBack(shopWeb))
    #expect(state.services[shopWeb]?.specification == site(hosts: ["b.test", "c.test"]).services[0])
  }

  @Test("a change of a port alone is rolled out, and each route can return to its own")
  mutating func portChange() {
    var first = site()
    first.services[0].setRoutes([.init(host: "a.test", port: 80), .init(host: "b.test", port: 90)])
    replica.accept(.deploy(first), .deploy(site(hosts: ["a.test", "b.test"])), .rollBack(shopWeb))
    #expect(state.services[shopWeb]?.specification == first.services[0])
  }

  @Test("a service that has replaced port 80 by a route can roll back")
  mutating func migration() {
    let published = shop(template(published: 80))
    replica.accept(.deploy(published), .deploy(site()))
    #expect(state.services[shopWeb]?.balancedPorts(of: state.appliedIndex - 1).map(\.target) == [80])
    replica.accept(.rollBack(shopWeb))
    #expect(state.services[shopWeb]?.specification == published.services[0] && state.certificates.isEmpty)
  }

  @Test("a rollback does not take port 443 from the routes")
  mutating func rollbackToPort() {
    replica.accept(.deploy(shop(template(published: 443))), .deploy(shop()), .deploy(site("blog")))
    #expect(refusal(.rollBack(shopWeb)).contains("port 443 is used by the routes of blog/web"))
  }

  @Test("a plain deployer keeps its hosts, and gains neither a host, an order nor an admin's key")
  mutating func policy() {
    replica.accept(.deploy(site(covering: "*.a.test")))
    #expect(refusal(.deploy(site(port: 90, image: "web:2", covering: "*.a.test")), by: "ci") == "")
    for stack in [site(hosts: ["new.a.test"], covering: "*.a.test"), site()] {
      #expect(refusal(.deploy(stack), by: "ci").contains("privileged deployer"))
    }
    replica.accept(.deploy(site()))
    #expect(refusal(.deploy(site(image: "web:2")), by: "ci") == "")
    for name in ["shop_crt", "shop_key"] { create(name, "own") }
    var own = site(pair: ["shop_crt", "shop_key"])
    #expect(refusal(.deploy(own), by: "ci").contains("privileged deployer"))
    replica.accept(.deploy(own))
    #expect(refusal(.deploy(own), by: "ci") == "")
    own.services[0].template.secrets = [SecretMount(SecretID(.secret, "shop_key"), target: "/key")]
    #expect(refusal(.deploy(own), by: "ci").contains("an admin has to deploy"))
  }

  @Test("a trusted host redirects only once its canonical host is trusted too, also on a worker")
  mutating func canonicalHost() {
    var stack = site(hosts: ["a.test", "www.a.test"])
    var options = RouteOptions()
    options.canonicalHost = "www.a.test"
    stack.services[0].endpoint?.routeOptions = options
    replica.accept(.deploy(stack))
    for (serial, host, redirects) in [(0, "www.a.test", true), (1, "a.test", false), (2, "www.a.test", true)]
    {
      issue(serial, as: "shop/\(host)")
      for part in [state, WorkerProjection(state).state(for: "a")] {
        #expect((RouteTable(servedIn: part).options(at: "a.test").canonicalHost != nil) == redirects)
      }
    }
  }

  @Test("an import brings the issued certificate, and only an admin's does")
  mutating func imported() {
    replica.accept(.deploy(site()))
    issue(1)
    var stack = site()
    stack.certificates = state.certificates.values.map(\.specification)
    stack.certificates?[0].keys = state.tls.keys(of: state.certificates.values[0])
    replica = Self.cluster()
    #expect(refusal(.deploy(stack), by: "ci").contains("an admin has to import"))
    replica.accept(.deploy(stack))
    #expect(served == ["chain 1"] && state.certificates.values[0].isAsSpecified)
  }

  @Test("only a worker with a load balancer gets the key, and none the account")
  mutating func workers() {
    replica.accept(.deploy(site()))
    issue(1)
    let parts = ["a", "b"].map { WorkerProjection(state).state(for: $0).encoded() }
    #expect(parts.map { $0.contains(content("key 1").bytes) } == [true, false])
    #expect(!parts[0].contains(content("the account").bytes))
  }

  @Test("an earlier release's entry with the label makes no route, and keeps its refusal")
  mutating func earlierRelease() {
    replica = Self.cluster(at: FeatureLevel(rawValue: 9))
    var stack = shop(template(published: 443))
    stack.services[0].labels = [Setting("tercet.route", "a.test:80")]
    #expect(
      refusal(.deploy(stack), by: "ci").hasSuffix(
        "the unknown label tercet.route needs a privileged deployer"))
    replica.accept(.deploy(stack), .raise(.current))
    #expect(state.certificates.routedHosts(of: state.services).isEmpty && state.certificates.isEmpty)
  }
}
