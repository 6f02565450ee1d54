import Testing
import WireFormat

@testable import Cluster

@Suite("Secrets and addresses that a plain deployer does not get")
struct WithholdingTests {
  private static let id = SecretID(.secret, "shop_dns")
  private static let create = Intent.secret(
    .create(SecretDefinition(id, version: "1", content: SecretContent([120])), replaces: false))

  private static func deploy(_ name: String = "shop", mounts: Bool = false, label: Setting? = nil) -> Stack {
    var service = Service(name: "web", template: template(), labels: label.map { [$0] } ?? [])
    if mounts { service.template.secrets = [SecretMount(id, target: "/key")] }
    return Stack(name: name, services: [service])
  }

  private static var uses: [Stack] {
    var certified = deploy()
    var certificate = CertificateSpecification(
      name: "site", domains: ["shop.example"], email: "a@shop.example")
    certificate.dns = DNSChallenge(provider: "pdns")
    certificate.dns?.secrets = [Setting("PDNS_API_KEY", id.name)]
    certified.certificates = [certificate]
    return [
      certified, deploy(label: Setting("tercet.uptime.home.push-secret", id.name)),
      deploy("blog", mounts: true), withProviderJob(id),
    ]
  }

  /// As the files of `deploy/providers` make it.
  private static func withProviderJob(_ token: SecretID, script: UInt8 = 1) -> Stack {
    let code = SecretID(.config, "shop_main")
    var job = Service(name: "provider", template: template())
    job.job = Job()
    job.job?.runsAfterIngressMove = true
    job.template.secrets = [SecretMount(code, target: "/main.py"), SecretMount(token, target: "/token")]
    job.template.imagePin = ImagePin(digest: digest("a"))
    var stack = deploy()
    stack.services[0].template.ports = [Port(target: 80, published: 8080)]
    stack.services.insert(job, at: 0)
    stack.secrets = [SecretDefinition(code, version: "\(script)", content: SecretContent([script]))]
    stack.ingress = Ingress()
    return stack
  }

  private static func digest(_ digit: Character) -> String { "sha256:" + String(repeating: digit, count: 64) }

  @Test("a provider's token reaches only the job that an admin deployed", arguments: ["cloudflare", id.name])
  func providerToken(name: String) {
    let token = SecretID(.secret, name)
    func outcome(by author: String = "ci", at level: FeatureLevel = .current, _ edit: (inout Stack) -> Void)
      -> Outcome
    {
      var replica = Replica(withRolesAt: level)
      var stack = Self.withProviderJob(token)
      let secret = SecretDefinition(token, version: "1", content: SecretContent([120]))
      replica.accept(.secret(.create(secret, replaces: false)), .deploy(stack))
      let mayRead = Ownership(Grant(.deployer, stacks: ["shop"]), in: replica.state).mayRead(token)
      #expect(mayRead == (level < .lendsSecrets))
      edit(&stack)
      return replica.apply(.deploy(stack), by: author)
    }
    let otherUses: [(inout Stack) -> Void] = [
      { $0.services[1].template.secrets = [SecretMount(token, target: "/token")] },
      { $0.services[0].job = nil },
      { $0.services[0].template.secrets?[1].version = "1" },
    ]
    let otherJobs: [(inout Stack) -> Void] = [
      { $0.services[0].template.command = ["cat", "/token"] },
      { $0.services[0].template.environment = [Setting("INGRESS_API_URL", "http://web")] },
      { $0.services[0].template.imagePin = ImagePin(ids: [Setting("a", Self.digest("c"))]) },
      { $0 = Self.withProviderJob(token, script: 2) },
    ]
    for edit in otherUses + otherJobs {
      #expect("\(outcome(edit))".contains("is only for the job that follows the ingress"))
      #expect(!outcome(at: .remembersWithheldSecrets, edit).isRefused)
    }
    for edit in otherUses { #expect(outcome(by: "root", edit).isRefused) }
    for edit in otherJobs { #expect(outcome(by: "root", edit) == .accepted) }
    let release = outcome {
      $0.services[0].template.imagePin = ImagePin(digest: Self.digest("b"))
      $0.services[1].template.image = "web:2"
    }
    #expect(release == .accepted)
  }

  @Test("an admin's secret stays withheld when its use ends, also after a snapshot", arguments: uses)
  func afterUse(stack: Stack) throws {
    var replica = Replica(withRolesAt: .current)
    replica.accept(Self.create, .deploy(stack))
    let removal = replica.apply(.remove(stack: stack.name), by: stack.name == "shop" ? "ci" : "ana")
    let mount = replica.apply(.deploy(Self.deploy(mounts: true)), by: "ci")
    #expect(removal == .accepted && "\(mount)".contains("an admin has to deploy any other use"))
    let restored = try State(decoding: replica.state.encoded())
    #expect(!Ownership(Grant(.deployer, stacks: ["shop"]), in: restored).mayRead(Self.id))
  }

  @Test("a use from an earlier release counts from the upgrade on")
  func upgrade() {
    var replica = Replica(withRolesAt: FeatureLevel(rawValue: 8))
    replica.accept(Self.create, .deploy(Self.uses[0]), .raise(.current), .remove(stack: "shop"))
    let mount = replica.apply(.deploy(Self.deploy(mounts: true)), by: "ci")
    #expect(mount.isRefused)
  }

  @Test("an import withholds a secret before it exists, and may be repeated")
  func imported() {
    let withhold = Intent.secret(
      .withhold(SecretDefinition(Self.id, version: "1", content: SecretContent([120]))))
    var replica = Replica(withRolesAt: .current)
    let byDeployer = replica.apply(withhold, by: "ci")
    replica.accept(withhold, Self.create)
    let again = replica.apply(withhold)
    let mount = replica.apply(.deploy(Self.deploy(mounts: true)), by: "ci")
    #expect(byDeployer.isRefused && again == .unchanged)
    #expect("\(mount)".contains("an admin has to deploy any other use"))
  }

  @Test("a certificate's credential is not a template")
  func notTemplate() {
    let version = "2" + SecretDefinition.templateSuffix
    let change = Intent.secret(
      .create(SecretDefinition(Self.id, version: version, content: SecretContent([121])), replaces: true))
    var before = Replica(withRolesAt: .current)
    var after = Replica(withRolesAt: .current)
    before.accept(change)
    after.accept(Self.create, .deploy(Self.uses[0]))
    let outcomes = [before.apply(.deploy(Self.uses[0])), after.apply(change)]
    #expect(outcomes.allSatisfy { "\($0)".contains("cannot be a template") })
  }

  @Test("an admin hands it over by mounting it, or by creating it anew")
  func handOver() {
    var replica = Replica(withRolesAt: .current)
    replica.accept(Self.create, .deploy(Self.uses[0]), .deploy(Self.deploy(mounts: true)))
    let kept = replica.apply(.deploy(Self.deploy(mounts: true)), by: "ci")
    replica.accept(.remove(stack: "shop"), .secret(.remove(Self.id)), Self.create)
    let outcomes = [true, false, true].map { replica.apply(.deploy(Self.deploy(mounts: $0)), by: "ci") }
    #expect(kept == .unchanged && outcomes == [.accepted, .accepted, .accepted])
  }

  @Test(
    "only an admin or a privileged deployer adds a check of a local address",
    arguments: ["url", "push"],
    [
      "http://127.0.0.1:7480/", "https://LocalHost", "http://[::1]:80/", "http://169.254.0.7?a",
      "http://0.0.0.0",
    ])
  func localTargets(key: String, url: String) {
    let intent = Intent.deploy(Self.deploy(label: Setting("tercet.uptime.home.\(key)", url)))
    var replica = Replica(withRolesAt: .current)
    let outcomes = ["ci", "root", "ci"].map { replica.apply(intent, by: $0) }
    #expect("\(outcomes[0])".contains("loopback or link-local"))
    #expect(outcomes[1] == .accepted && outcomes[2] == .unchanged)
  }

  @Test("local addresses are known in both IP versions")
  func addresses() {
    let local = [
      "127.8.0.1", "0.0.0.0", "169.254.3.4", "::", "::1", "fe80::1", "febf::1", "::ffff:127.0.0.1",
    ]
    let others = ["10.0.0.1", "126.0.0.1", "169.253.0.1", "2001:db8::1", "::ffff:10.0.0.1", "fd00::7f00:1"]
    #expect(local.allSatisfy { IPAddress($0)?.isLocalTarget == true })
    #expect(others.allSatisfy { IPAddress($0)?.isLocalTarget == false })
    #expect(!namesLocalHost(url: "https://localhost.example/127.0.0.1"))
  }
}
