import Cluster
import Testing
import Timing
import WireFormat

@Suite("Certificates in the state")
struct StateCertificateTests {
  private static let directory = "https://issuer.test/dir"
  private static let day: Int64 = 86_400_000
  private let chain = SecretID(.secret, "shop_site.crt")

  private func stack(
    _ name: String = "shop", image: String = "web:1",
    _ change: (inout CertificateSpecification) -> Void = { _ in }
  ) -> Stack {
    var site = CertificateSpecification(
      name: "site", domains: ["www.shop.test"], email: "a@shop.test", directory: Self.directory)
    change(&site)
    var stack = shop(template(image))
    stack.name = name
    stack.certificates = [site]
    stack.services[0].template.secrets = site.files(inStack: name).map {
      SecretMount($0, target: "/\($0.name)")
    }
    return stack
  }

  private func bundle(_ serial: Int) -> CertificateBundle {
    let leaf = LeafCertificate(
      domains: ["www.shop.test"], directory: serial == 0 ? nil : Self.directory, serial: "\(serial)",
      issuedMilliseconds: 1_000, notAfterMilliseconds: 1_000 + 90 * Self.day)
    return CertificateBundle(
      chain: SecretContent(Array("chain \(serial)".utf8)), key: SecretContent(Array("key \(serial)".utf8)),
      leaf: leaf)
  }

  private var prepare: Intent {
    let keys = CertificateKeys(
      accountKey: SecretContent(Array("account".utf8)), thumbprint: "t", bundle: bundle(0))
    return .certificate("shop/site", .prepare(keys))
  }

  private func issue(_ serial: Int, in replica: inout Replica) {
    replica.accept(.certificate("shop/site", .begin(node: "a")))
    replica.accept(.certificate("shop/site", .issue(order: replica.state.appliedIndex, bundle(serial))))
  }

  private func issued() -> Replica {
    var replica = Replica(withRolesAt: .current)
    replica.accept(.deploy(stack()), prepare)
    issue(1, in: &replica)
    return replica
  }

  private func mounted(_ state: State) -> [String?] {
    state.services[shopWeb].map { state.secrets.files(of: $0.specification.template).map(\.content.text) }
      ?? []
  }

  private func reason(_ outcome: Outcome) -> String {
    outcome.refusalText ?? ""
  }

  @Test("tasks wait for the self-signed pair, which never replaces an issued one")
  func selfSigned() {
    var replica = Replica(withRolesAt: .current)
    replica.accept(.deploy(stack()))
    #expect(replica.state.secrets.awaitsCertificate(stack().services[0].template))
    replica.accept(prepare)
    #expect(mounted(replica.state) == ["chain 0", "key 0"])
    issue(1, in: &replica)
    #expect(replica.apply(prepare) == .unchanged)
    #expect(mounted(replica.state) == ["chain 1", "key 1"])
  }

  @Test("neither a deploy nor a rollback brings an earlier certificate back")
  func movesForward() throws {
    var replica = issued()
    #expect(replica.apply(.deploy(stack())) == .unchanged)
    replica.accept(.deploy(stack(image: "web:2")))
    issue(2, in: &replica)
    replica.accept(.rollBack(shopWeb))
    #expect(replica.state.services[shopWeb]?.specification.template.image == "web:1")
    #expect(mounted(replica.state) == ["chain 2", "key 2"])
    #expect(replica.state.secrets[chain]?.versions.count == 1)
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
    #expect(!replica.log.contains { $0.intent.summary.contains("key 2") })
  }

  @Test("a stack's own files serve until the first is issued, and a rollback can follow a removal")
  func conversion() {
    var own = stack()
    own.secrets = own.certificateFiles.map {
      SecretDefinition($0, version: "v", content: SecretContent([120]))
    }
    own.certificates = nil
    var replica = Replica(withRolesAt: .current)
    replica.accept(.deploy(own))
    let revision = replica.state.services[shopWeb]?.revision
    replica.accept(.deploy(stack()), prepare)
    #expect(mounted(replica.state) == ["x", "x"] && replica.state.services[shopWeb]?.revision == revision)
    issue(1, in: &replica)
    replica.accept(.deploy(shop()), .rollBack(shopWeb))
    #expect(mounted(replica.state) == ["chain 1", "key 1"] && replica.state.certificates.isEmpty)
  }

  @Test("renewal is due after two thirds of the lifetime, and failures back off")
  func schedule() throws {
    var replica = issued()
    #expect(
      replica.state.certificates["shop/site"]?.nextOrderMilliseconds(at: 2_000) == 1_000 + 60 * Self.day)
    var delays: [Int64] = []
    for _ in 0..<7 {
      replica.accept(.certificate("shop/site", .begin(node: "a")))
      let order = replica.state.appliedIndex
      replica.accept(.certificate("shop/site", .fail(order: order, reason: "down")))
      #expect(replica.apply(.certificate("shop/site", .issue(order: order, bundle(9)))).isRefused)
      let next = try #require(replica.state.certificates["shop/site"]?.nextOrderMilliseconds(at: 1_000))
      delays.append((next - 1_000) / 1_000)
    }
    #expect(delays == [30, 120, 480, 1_920, 7_680, 14_400, 14_400])
    #expect(replica.apply(.deploy(stack())) == .unchanged)
    #expect(mounted(replica.state) == ["chain 1", "key 1"])
  }

  @Test("a short lifetime shortens the delays only at its own issuer")
  func shortLifetime() throws {
    var certificate = try #require(issued().state.certificates["shop/site"])
    certificate.leaf?.notAfterMilliseconds = 61_000
    certificate.failures = 3
    #expect(certificate.retryDelayMilliseconds == 5_000)
    certificate.specification.directory = "https://other.test/dir"
    #expect(certificate.retryDelayMilliseconds == 480_000)
  }

  @Test("another stack gets neither the domain nor port 80, and commands cannot change the secrets")
  func conflicts() {
    var replica = issued()
    let wildcard = stack("blog") {
      $0.domains = ["*.shop.test"]
      $0.dns = DNSChallenge(provider: "pdns")
    }
    var host = Stack(name: "blog", services: shop().services)
    host.services[0].template.ports = [Port(target: 80, published: 80, mode: .host)]
    let forged = SecretDefinition(chain, version: "v", content: SecretContent([1]))
    let cases: [(Intent, String)] = [
      (.deploy(stack("blog")), "belongs to certificate shop/site"),
      (.deploy(wildcard), "belongs to certificate shop/site"), (.deploy(host), "needs HTTP on port 80"),
      (.secret(.create(forged, replaces: true)), "belongs to certificate"),
      (.secret(.remove(chain)), "belongs to certificate"),
      (.deploy(stack { $0.authority = "missing" }), "config missing does not exist"),
      (.deploy(stack { $0.dns = DNSChallenge(provider: "exec") }), "exec is not allowed"),
      (.deploy(stack { $0.domains = ["a.test\n  bind :1"] }), "is not allowed"),
      (.deploy(stack { $0.email = "../a@shop.test" }), "is not allowed"),
    ]
    let before = replica.state
    for (intent, text) in cases { #expect(reason(replica.apply(intent)).contains(text), "\(intent.summary)") }
    #expect(replica.state.certificates == before.certificates && replica.state.stacks == ["shop"])
  }

  @Test("a plain deployer may keep and renew a certificate, and only an admin may import keys")
  func policy() throws {
    var replica = issued()
    #expect(replica.apply(.deploy(stack(image: "web:2")), by: "ci") == .accepted)
    #expect(replica.apply(.certificate("shop/site", .renew), by: "ci") == .accepted)
    #expect(reason(replica.apply(prepare, by: "root")).contains("needs an admin"))
    let wider = Intent.deploy(stack { $0.domains.append("www.bank.test") })
    #expect(reason(replica.apply(wider, by: "ci")).contains("privileged deployer"))
    #expect(replica.apply(wider, by: "root") == .accepted)

    let certificate = try #require(replica.state.certificates["shop/site"])
    let keys = replica.state.tls.keys(of: certificate)
    let exported = Intent.deploy(stack { $0.keys = keys })
    var other = Replica(withRolesAt: .current)
    #expect(reason(other.apply(exported, by: "root")).contains("an admin has to import"))
    other.accept(exported)
    #expect(mounted(other.state) == ["chain 1", "key 1"])
    #expect(other.state.certificates["shop/site"]?.isAsSpecified == true)
    #expect(other.apply(exported) == .unchanged)
  }

  @Test("a worker gets the challenges, the pair only for a task, and never the account's key")
  func workers() throws {
    var replica = issued()
    let revision = try #require(replica.state.services[shopWeb]?.revision)
    replica.accept(.assign(remove: [], add: [task(1, on: "a", revision: revision)]))
    let projection = WorkerProjection(replica.state)
    let busy = projection.state(for: "a")
    let idle = projection.state(for: "w")
    #expect(mounted(busy) == ["chain 1", "key 1"] && idle.secrets.isEmpty)
    #expect(idle.certificates.httpChallenges == [HTTPChallenge(domains: ["www.shop.test"], thumbprint: "t")])
    #expect(
      try State(decoding: idle.encoded()).certificates.httpChallenges == idle.certificates.httpChallenges)
    #expect(busy.certificates["shop/site"]?.accountKey == nil)
  }
}
