import Cluster
import Testing
import Timing
import WireFormat

@Suite("Passwords and allowed networks of routes")
struct RouteProtectionTests {
  private static let staff = SecretID(.secret, "shop_staff")
  private var replica = Replica()
  private var state: State { replica.state }

  init() {
    var node = described("a")
    node.runsBalancer = true
    replica.accept(
      .raise(.current), .register(node), .register(described("b")), .network(.enable(NetworkSettings())),
      .network(.activate(NetworkSettings())),
      .access(.grant(operator: "ci", Grant(.deployer, stacks: ["shop"]), key: nil)))
  }

  private func secret(_ text: String) -> SecretDefinition {
    SecretDefinition(Self.staff, version: text, content: SecretContent(Array(text.utf8)))
  }

  private func service(_ name: String, _ paths: String..., locked: Bool = false, allow: String? = nil)
    -> Service
  {
    var service = Service(name: name, template: TaskTemplate(image: "web"))
    var options = RouteOptions()
    service.setRoutes(paths.map { HostRoute(host: "a.test", path: $0, port: 80) })
    options.password = locked ? Self.staff.name : nil
    options.allowedNetworks = allow.map { [$0] }
    if options.isProtected { service.endpoint?.routeOptions = options }
    return service
  }

  private func deploy(_ services: Service..., logins: String? = "user:first") -> Intent {
    var stack = Stack(name: "shop", services: services.sorted { $0.name < $1.name })
    stack.secrets = logins.map { [secret($0)] }
    return .deploy(stack)
  }

  private func edit(_ service: Service) -> Intent {
    let version = state.version(ofService: ServiceName(stack: "shop", service: service.name))
    return .edit(
      Edit(.service(service, stack: "shop", login: nil, restarts: false), version: version, document: "{}"))
  }

  /// Empty if the intent would be accepted.
  private func refusal(_ intent: Intent, by name: String = "ana") -> String {
    var copy = replica
    let proposal = Proposal(
      request: nil, origin: "operator/\(name)", wallClockMilliseconds: 1, intent: intent)
    guard let reason = copy.apply(proposal).outcome.refusalText else { return "" }
    #expect(copy.state.services == state.services && copy.state.secrets == state.secrets)
    return reason
  }

  /// As a worker derives them.
  private func rules(_ path: String) -> RouteRules? {
    let part = WorkerProjection(state).state(for: "a")
    let route = HostRoute(host: "a.test", path: path, port: 80)
    return RouteTable(part.services).rules(of: [route], secrets: part.secrets).first?.rules
  }

  @Test("a longer path inherits the password and the networks that it does not set itself")
  mutating func inheritance() {
    replica.accept(
      deploy(
        service("web", ""), service("admin", "/a", locked: true, allow: "10.0.0.0/8"),
        service("api", "/a/b", "/ab"),
        service("hook", "/a/b/c", allow: "0.0.0.0/0")))
    #expect(rules("") == nil && rules("/ab") == nil && rules("/a/b") == rules("/a"))
    #expect(rules("/a/b/c")?.logins?.map(\.text) == ["user:first"])
    #expect(rules("/a/b/c")?.networks?.map(\.description) == ["0.0.0.0/0"])
    #expect(!WorkerProjection(state).state(for: "b").encoded().contains(Array("user:first".utf8)))
  }

  @Test("no command of a plain deployer opens a protected path")
  mutating func policy() {
    let web = service("web", "")
    let admin = service("admin", "/a", locked: true, allow: "10.0.0.0/8")
    let name = ServiceName(stack: "shop", service: "admin")
    var published = admin
    var decoy = admin
    var proxy = service("proxy")
    published.template.ports = [Port(target: 80, published: 8_080)]
    decoy.name = "decoy"
    proxy.template = published.template
    replica.accept(deploy(web, published), deploy(web, admin))
    let attempts: [Intent] = [
      deploy(web), deploy(web, service("admin", "/a", locked: true)),
      deploy(web, service("admin", "/a", allow: "10.0.0.0/8")), deploy(web, admin, logins: "user:second"),
      deploy(web, admin, service("api", "/a/b", allow: "0.0.0.0/0")),
      deploy(web, decoy, service("admin", "/open")),
      deploy(web, published), deploy(web, admin, proxy), .rollBack(name), edit(service("admin", "/a")),
      .edit(Edit(.removeService(name))),
      .edit(
        Edit(
          .secret(secret("user:second"), stack: "shop", labels: []),
          version: state.version(ofSecret: Self.staff))),
    ]
    for (number, intent) in attempts.enumerated() {
      #expect(refusal(intent, by: "ci").hasSuffix("needs a privileged deployer"), "attempt \(number)")
      #expect(refusal(intent) == "", "attempt \(number)")
    }
    var updated = admin
    updated.template.image = "web:2"
    updated.endpoint?.routeOptions?.compresses = true
    for intent in [deploy(web, updated, service("api", "/a/b")), deploy(web, decoy), .remove(stack: "shop")] {
      #expect(refusal(intent, by: "ci") == "")
    }
    replica.accept(.remove(stack: "shop"))
    #expect(refusal(deploy(service("admin", "/a")), by: "ci").contains("a new host"))
  }

  @Test("in a handover, the former service keeps its protection and gains that of its successor")
  mutating func handover() {
    replica.accept(deploy(service("old", "", locked: true)), deploy(service("new", "", allow: "10.0.0.0/8")))
    #expect(rules("")?.logins?.count == 1 && rules("")?.networks?.count == 1)
    replica.accept(deploy(service("new", ""), logins: nil))
    #expect(rules("")?.logins == [])
    #expect(refusal(deploy(service("new", ""), logins: "ci:own"), by: "ci").contains("a route's password"))
    let old = ServiceName(stack: "shop", service: "old")
    replica.accept(.handOver(old, state.services[old]?.keptRoutes ?? []))
    #expect(rules("") == nil)
  }

  @Test("a password's secret must exist and stay usable, and a deployer cannot mount an admin's")
  mutating func external() {
    var web = service("web", "", locked: true)
    #expect(refusal(deploy(web, logins: nil)).contains("does not exist"))
    #expect(refusal(deploy(web, logins: "word")).contains("line 1"))
    replica.accept(.secret(.create(secret("user:first"), replaces: false)), deploy(web, logins: nil))
    #expect(refusal(.secret(.remove(Self.staff))).contains("the routes of shop/web"))
    #expect(refusal(.secret(.create(secret("word"), replaces: true))).contains("line 1"))
    let digest = RouteDigests(state).digest(of: "a.test", chain: [])
    replica.accept(.secret(.create(secret("user:second"), replaces: true)))
    #expect(RouteDigests(state).digest(of: "a.test", chain: []) != digest)
    web.template.secrets = [SecretMount(Self.staff, target: "/staff")]
    #expect(refusal(deploy(web, logins: nil), by: "ci").contains("an admin has to deploy"))
  }

  @Test("a client that sends the label without its field is refused")
  func earlierClient() {
    var web = service("web", "")
    web.labels.append(Setting("tercet.route.password", "staff"))
    #expect(refusal(deploy(web)).hasSuffix("upgrade `tercet`"))
  }

  @Test("a rollback to a version that publishes port 80 counts as opening the site")
  mutating func rollbackToPort() {
    var web = service("web")
    web.template.ports = [Port(target: 80, published: 80)]
    replica.accept(deploy(web), deploy(service("web", "", locked: true)))
    let before = state
    let intent = Intent.rollBack(ServiceName(stack: "shop", service: "web"))
    #expect(refusal(intent, by: "ci").contains("publishing port 80"))
    replica.accept(intent)
    #expect(ProtectionChange(from: before, to: state).openedLocations == ["a.test"])
  }

  @Test("logins are read as editors save them")
  func logins() {
    let logins = RouteLogins(SecretContent(Array("\u{FEFF}a:b:c d \r\n\r\n# Guests\r\n ü:$#".utf8)))
    #expect(logins.credentials.map(\.text) == ["a:b:c d", "ü:$#"] && logins.error == nil)
  }

  @Test(
    "one bad line admits nobody, and is not quoted",
    arguments: [
      ("a:b\nxyz", "line 2"), ("xyz:", "not USER"), (":xyz", "not USER"), ("a: xyz", "space"),
      ("# xyz", "1 to 100"),
      ("a:$apr1$xyz", "hash"), ("a:$$2y$$05$$xyz", "hash"), ("a:b\rc:xyz", "control"), ("a\0:\0xyz", "UTF-8"),
    ])
  func badLogins(text: String, reason: String) throws {
    let logins = RouteLogins(SecretContent(Array(text.utf8)))
    let error = try #require(logins.error)
    #expect(logins.credentials.isEmpty && error.contains(reason) && !error.contains("xyz"))
  }
}
