import Cluster
import Foundation
import Testing
import Timing
import WireFormat

@Suite("Secrets and configs")
struct StateSecretTests {
  private let token = SecretID(.secret, "token")
  private var replica = Replica()

  init() { replica.accept(.raise(.current), .register(described("a"))) }

  private func definition(_ text: String, _ id: SecretID? = nil) -> SecretDefinition {
    SecretDefinition(id ?? token, version: "v-\(text)", content: SecretContent(Array(text.utf8)))
  }

  /// With `text` the stack defines the secret; without it the secret is external.
  private func stack(_ text: String?) -> Stack {
    var template = template()
    template.secrets = [SecretMount(token, target: "/run/secrets/token")]
    var stack = shop(template)
    stack.secrets = text.map { [definition($0)] }
    return stack
  }

  private var mounted: [String?] {
    replica.state.services[shopWeb].map { replica.state.secrets.files(of: $0.specification.template) }?
      .map(\.content.text) ?? []
  }

  private var revision: UInt64 { replica.state.services[shopWeb]?.revision ?? 0 }

  @Test("changed content is rolled out, unchanged content is not, and a rollback restores the old content")
  mutating func rollout() throws {
    replica.accept(.deploy(stack("one")))
    #expect(replica.apply(.deploy(stack("one"))) == .unchanged)
    replica.accept(.deploy(stack("two")))
    #expect(mounted == ["two"] && replica.state.services[shopWeb]?.rollout?.isMoving == true)
    replica.accept(.rollout(shopWeb, revision: revision, .rollBack(reason: "it fails")))
    #expect(mounted == ["one"])
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
  }

  @Test("a version is dropped with the last revision that mounts it, and a secret with its stack")
  mutating func cleanUp() {
    for text in ["one", "two", "three"] {
      replica.accept(.deploy(stack(text)))
      replica.apply(.rollout(shopWeb, revision: revision, .completed))
    }
    replica.accept(.assign(remove: [], add: [task(1, on: "a", revision: revision)]))
    #expect(replica.state.secrets[token]?.versions.map(\.version) == ["v-two", "v-three"])
    replica.accept(.remove(stack: "shop"))
    #expect(replica.state.secrets.isEmpty)
  }

  @Test("an external secret must exist, is replaced only on request, and cannot be removed while in use")
  mutating func external() {
    #expect(replica.apply(.deploy(stack(nil))).isRefused && replica.state.stacks.isEmpty)
    replica.accept(.secret(.create(definition("one"), replaces: false)), .deploy(stack(nil)))
    #expect(replica.apply(.secret(.create(definition("one"), replaces: false))) == .unchanged)
    #expect(replica.apply(.secret(.create(definition("two"), replaces: false))).isRefused)
    #expect(replica.apply(.deploy(stack("two"))).isRefused && mounted == ["one"])
    replica.accept(.secret(.create(definition("two"), replaces: true)))
    #expect(mounted == ["two"] && revision == replica.state.appliedIndex)
    #expect(replica.apply(.secret(.remove(token))) == .refused(reason: "secret token is used by shop/web"))
    replica.accept(.remove(stack: "shop"), .secret(.remove(token)))
    #expect(replica.state.secrets.isEmpty)
  }

  @Test("a stack's secret outlives the stack while another stack uses it")
  mutating func shared() {
    var other = stack(nil)
    other.name = "blog"
    replica.accept(.deploy(stack("one")), .deploy(other))
    #expect(replica.apply(.secret(.create(definition("two"), replaces: true))).isRefused)
    replica.accept(.remove(stack: "shop"))
    #expect(replica.state.secrets[token]?.current == "v-one" && replica.state.secrets[token]?.stack == nil)
  }

  @Test("a stack's changed secret reaches the other stacks that use it")
  mutating func otherStacks() {
    var other = stack("one")
    other.name = "vault"
    other.services = []
    replica.accept(.deploy(other), .deploy(stack(nil)))
    other.secrets = [definition("two")]
    replica.accept(.deploy(other))
    #expect(mounted == ["two"])
  }

  @Test("replacing again after a rollback rolls the content out again")
  mutating func retry() {
    let replace = Intent.secret(.create(definition("two"), replaces: true))
    replica.accept(.secret(.create(definition("one"), replaces: false)), .deploy(stack(nil)), replace)
    #expect(replica.apply(replace) == .unchanged)
    replica.accept(.rollout(shopWeb, revision: revision, .rollBack(reason: "it fails")), replace)
    #expect(mounted == ["two"])
  }

  @Test("a one-off job runs when it gets its first replica, and not again for a replaced secret")
  mutating func job() {
    var job = stack(nil)
    job.services[0].job = Job(runsOnDeploy: true)
    job.services[0].mode = .replicated(0)
    replica.accept(.secret(.create(definition("one"), replaces: false)), .deploy(job))
    #expect(replica.state.jobs[shopWeb]?.runs.count == 0)
    job.services[0].mode = .replicated(1)
    replica.accept(.deploy(job), .secret(.create(definition("two"), replaces: true)))
    #expect(replica.state.jobs[shopWeb]?.runs.count == 1 && mounted == ["two"])
  }

  @Test("a refused deploy stores no secret")
  mutating func refused() {
    var invalid = stack("one")
    invalid.services[0].mode = .replicated(-1)
    #expect(replica.apply(.deploy(invalid)).isRefused && replica.state.secrets.isEmpty)
  }

  @Test("a database's password follows its secret, without the line break at its end")
  mutating func password() {
    var database = DatabaseSpecification(name: "db", zones: ["a"], owner: "shop")
    database.passwordSecret = "token"
    replica.accept(
      .secret(.create(definition("one\n"), replaces: false)),
      .deploy(Stack(name: "shop", databases: [database])))
    #expect(replica.state.databases["db"]?.specification.password == "one")
    replica.accept(.secret(.create(definition("two"), replaces: true)))
    #expect(replica.apply(.secret(.create(definition("a\0b"), replaces: true))).isRefused)
    #expect(replica.state.databases["db"]?.specification.password == "two")
    #expect(replica.state.secrets[token]?.current == "v-two")
  }

  @Test("a staged version serves a deploy without content, and expires if none follows")
  mutating func staging() {
    var slim = stack("one")
    slim.secrets?[0].content = nil
    #expect(replica.apply(.deploy(slim)).isRefused)
    let unused = SecretID(.config, "unused")
    replica.accept(
      .secret(.stage(definition("one"))), .secret(.stage(definition("x", unused))), .deploy(slim))
    #expect(mounted == ["one"] && replica.state.secrets.has(unused))
    _ = replica.apply(
      Proposal(request: nil, origin: "", wallClockMilliseconds: 3_601_000, intent: .drain(node: "a")))
    #expect(replica.state.secrets.keys == [token])
  }

  @Test("one secret holds at most 1 MiB, and all together 32 MiB")
  mutating func limits() {
    func create(_ name: String, bytes: Int) -> Intent {
      let content = SecretContent([UInt8](repeating: 1, count: bytes))
      return .secret(.create(.init(SecretID(.secret, name), version: "1", content: content), replaces: false))
    }
    for intent in [create("a", bytes: 0), create("a", bytes: 1 << 20 + 1), create("a b", bytes: 1)] {
      #expect(replica.apply(intent).isRefused)
    }
    for number in 1...32 { replica.accept(create("s\(number)", bytes: 1 << 20)) }
    #expect(replica.apply(create("more", bytes: 1)).isRefused)
  }

  @Test("the secrets of one deploy share the room that is left, and a stored version takes none")
  mutating func roomInDeploy() {
    let large = SecretContent([UInt8](repeating: 1, count: 1 << 20))
    let all = (1...33).map { SecretDefinition(SecretID(.secret, "s\($0)"), version: "1", content: large) }
    var stack = Stack(name: "vault")
    stack.secrets = Array(all.prefix(31))
    replica.accept(.deploy(stack))
    stack.secrets = all
    let refusal = replica.apply(.deploy(stack)).refusalText
    #expect(refusal == "secret s33: secrets and configs are limited to 32 MiB in all; remove some")
    stack.secrets = Array(all.prefix(32))
    replica.accept(.deploy(stack))
  }

  @Test("content is Base64 in JSON, and is in no description")
  func json() throws {
    for count in 0..<40 {
      let content = SecretContent((0..<count).map { UInt8(truncatingIfNeeded: $0 * 37 + 250) })
      let json = try JSONEncoder().encode(content)
      #expect(try JSONDecoder().decode(String.self, from: json) == Data(content.bytes).base64EncodedString())
      #expect(try JSONDecoder().decode(SecretContent.self, from: json) == content)
    }
    #expect(throws: DecodingError.self) {
      try JSONDecoder().decode(SecretContent.self, from: Data(#""a*b=""#.utf8))
    }
    #expect("\(definition("hunter2").content as Any)" == "Optional((7 bytes))")
  }
}
