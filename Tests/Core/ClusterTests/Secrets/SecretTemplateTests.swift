import Cluster
import Testing

@Suite("Secrets and configs that are templates")
struct SecretTemplateTests {
  private static let page = SecretID(.config, "page")
  private static let key = SecretID(.secret, "key")
  private var replica = Replica(withRolesAt: .current)

  private static func create(_ id: SecretID, _ bytes: [UInt8], isTemplate: Bool) -> Intent {
    let version = "v\(bytes.count)" + (isTemplate ? SecretDefinition.templateSuffix : "")
    return .secret(
      .create(SecretDefinition(id, version: version, content: SecretContent(bytes)), replaces: true))
  }

  private mutating func deploy(page text: String, key: String = "{{ .Task.ID }}") -> Outcome {
    var web = template()
    web.environment = [Setting("WHERE", "{{.Node.Hostname}}")]
    web.secrets = [SecretMount(Self.page, target: "/page"), SecretMount(Self.key, target: "/run/secrets/pw")]
    replica.accept(
      Self.create(Self.page, Array(text.utf8), isTemplate: true),
      Self.create(Self.key, Array(key.utf8), isTemplate: false))
    return replica.apply(.deploy(shop(web)))
  }

  @Test("a task gets placeholders, variables and other files filled in, on a worker too")
  mutating func rendered() throws {
    let long = "{{ .Task.ID }}" + String(repeating: "k", count: 5_000)
    let outcome = deploy(
      page: #"{{.Service.Name}}.{{.Task.Slot}} {{env "WHERE"}}{{env "NO"}} {{secret "pw"}}"#, key: long)
    #expect(outcome == .accepted)
    replica.accept(.assign(remove: [], add: [task(2, on: "a", revision: replica.state.appliedIndex)]))
    let placed = replica.state.tasks(of: shopWeb)[0]
    for state in [replica.state, WorkerProjection(replica.state).state(for: "a")] {
      let launch = try #require(state.launch(of: placed, cluster: "c1"))
      #expect(launch.secrets.map(\.content.text) == ["shop_web.2 a " + long, long])
    }
  }

  @Test(
    "an action that would fail is refused with its line, and not quoted",
    arguments: [#"{{ secret "hunter2" }}"#, #"{{ config "pw" }}"#, "{{ range .hunter2 }}", "{{ if true }}"])
  func refused(action: String) {
    var tests = self
    let outcome = "\(tests.deploy(page: "first\n" + action))"
    #expect(
      outcome.contains("config page: cannot evaluate the action in line 2") && !outcome.contains("hunter2"))
  }

  @Test("an arm that is not chosen may name a secret that the service lacks")
  mutating func optionalSecret() {
    let outcome = deploy(page: #"{{ if eq (env "MAIL") "1" }}{{ secret "mail" }}{{ end }}"#)
    let chosen = Array(#"{{ if env "WHERE" }}{{ secret "mail" }}{{ end }}"#.utf8)
    let refusal = replica.apply(Self.create(Self.page, chosen, isTemplate: true))
    #expect(outcome == .accepted && refusal.isRefused)
  }

  @Test("a deployer cannot make a template of a config that another stack mounts")
  mutating func shared() {
    func shop(_ text: String, version: String) -> Intent {
      var stack = Stack(name: "shop", services: [Service(name: "web", template: template())])
      stack.secrets = [
        SecretDefinition(
          SecretID(.config, "shop_page"), version: version, content: SecretContent(Array(text.utf8)))
      ]
      return .deploy(stack)
    }
    var blog = template()
    blog.secrets = [SecretMount(SecretID(.config, "shop_page"), target: "/page")]
    replica.accept(
      shop("plain", version: "1"),
      .deploy(Stack(name: "blog", services: [Service(name: "web", template: blog)])))
    for text in [#"{{ env "PASSWORD" }}"#, #"{{ secret "missing" }}"#] {
      let outcome = replica.apply(shop(text, version: "2" + SecretDefinition.templateSuffix), by: "ci")
      #expect("\(outcome)".contains("an admin has to deploy it as a template"))
    }
    let plain = replica.apply(shop("new", version: "3"), by: "ci")
    #expect(plain == .accepted)
  }

  @Test("new content that a mounted template cannot use is refused")
  mutating func rotation() {
    let first = deploy(page: #"{{ secret "/run/secrets/pw" }}"#)
    let outcomes = [
      Self.create(Self.key, [0xff], isTemplate: false),
      Self.create(Self.page, Array("{{ .Colour }}".utf8), isTemplate: true),
    ].map { replica.apply($0) }
    #expect(first == .accepted && outcomes.allSatisfy { $0.isRefused })
  }
}
