import Cluster
import Testing
import WireFormat

@Suite("Pinned images, logins, rollback, restart and node labels")
struct StateImageTests {
  private var replica = Replica()
  private var web: ServiceState { replica.state.services[shopWeb]! }

  private static func pin(_ digit: Character) -> ImagePin {
    ImagePin(digest: "sha256:" + String(repeating: digit, count: 64))
  }

  private static func build(_ digit: Character?, of image: String = "web") -> Stack {
    var template = template(image)
    template.imagePin = digit.map(pin)
    return shop(template)
  }

  /// Deploys and completes the rollout.
  private mutating func release(_ digit: Character) {
    replica.accept(.deploy(Self.build(digit)))
    complete()
  }

  private mutating func complete() {
    if web.rollout != nil { replica.accept(.rollout(shopWeb, revision: web.revision, .completed)) }
    // Forgets the revisions that nothing needs.
    replica.accept(.assign(remove: [], add: []))
  }

  @Test(
    "a name is taken apart as Docker does",
    arguments: [
      ("nginx", "nginx:latest", ImageName.defaultRegistry),
      ("docker.io/library/nginx:1", "nginx:1", ImageName.defaultRegistry),
      ("index.docker.io/a/b", "a/b:latest", ImageName.defaultRegistry),
      ("host:5000/library/b", "host:5000/library/b:latest", "host:5000"),
      ("localhost/b:1@sha256:ab", "localhost/b@sha256:ab", "localhost"),
    ])
  func names(text: String, canonical: String, registry: String) {
    #expect(ImageName(text).canonical == canonical)
    #expect(ImageName(text).registry == registry)
  }

  @Test("a new build under one tag is a new revision; the same build, or a client without pins, is none")
  mutating func builds() {
    release("1")
    #expect(replica.apply(.deploy(Self.build("1"))) == .unchanged)
    #expect(replica.apply(.deploy(Self.build(nil))) == .unchanged)
    let first = web.revision
    release("2")
    #expect(web.rollout?.from == first)
    #expect(replica.apply(.deploy(Self.build("x"))).isRefused)
  }

  @Test(
    "a restart uses the Unicode spelling of the last pinned deploy",
    arguments: [FeatureLevel.minimum, .current])
  mutating func spelling(level: FeatureLevel) {
    replica.accept(.raise(level))
    for word in ["cafe\u{301}", "caf\u{e9}"] {
      var stack = Self.build("1")
      stack.services[0].template.environment = [Setting("WORD", word)]
      replica.apply(.deploy(stack))
    }
    replica.accept(.restart(shopWeb))
    let word = web.template(of: web.revision)?.environment["WORD"] ?? ""
    #expect(Array(word.utf8) == Array("caf\u{e9}".utf8))
  }

  @Test("an adopted pin starts no rollout, unless the revision has changed meanwhile")
  mutating func adoption() {
    replica.accept(.deploy(Self.build(nil)))
    for (digit, rollsOut) in [("1", false), ("2", true)] as [(Character, Bool)] {
      var stack = Self.build(digit)
      stack.images = StackImages(adoptions: [
        .init(service: "web", image: "web", replacing: nil, pin: Self.pin(digit))
      ])
      #expect(replica.apply(.deploy(stack)) == (rollsOut ? .accepted : .unchanged))
      #expect((web.rollout != nil) == rollsOut)
      #expect(web.template(of: web.revision)?.imagePin == Self.pin(digit))
    }
  }

  @Test("a login stays with its stack until the stack is removed, survives a snapshot, and is never printed")
  mutating func logins() throws {
    let login = RegistryLogin(registry: "host:5000", username: "ana", secret: "hunter22")
    var stack = Self.build("1", of: "host:5000/web")
    replica.accept(.deploy(stack))
    stack.images = StackImages(logins: [login, RegistryLogin(registry: "unused", username: "a", secret: "b")])
    replica.accept(.deploy(stack), .deploy(Self.build("2", of: "host:5000/web")))
    let restored = try State(decoding: replica.state.encoded())
    #expect(restored.imageRequest(of: shopWeb)?.login == login)
    #expect(restored.login(forImage: "host:5000/web", ofStack: "other") == nil)
    #expect(restored.login(forImage: "web", ofStack: "shop") == nil)
    #expect(!"\(Intent.deploy(stack)) \(String(reflecting: restored))".contains("hunter22"))
    stack.images?.logins[0].secret = String(repeating: "x", count: RegistryLogin.maximumBytes)
    #expect(replica.apply(.deploy(stack)).isRefused)
    replica.accept(.remove(stack: "shop"))
    #expect(replica.state.login(forImage: "host:5000/web", ofStack: "shop") == nil)
  }

  @Test("a rollback skips restarts, ends as completed, and is undone by the next; only its image is retained")
  mutating func rollback() {
    release("1")
    #expect(replica.apply(.rollBack(shopWeb)).isRefused)
    release("2")
    release("3")
    for _ in 0..<2 {
      let before = web.revision
      replica.accept(.restart(shopWeb))
      #expect(web.revision > before)
      complete()
    }
    #expect(Set(replica.state.services.retainedImages.map(\.image.pin)) == [Self.pin("2"), Self.pin("3")])
    for digit: Character in ["2", "3"] {
      replica.accept(.rollBack(shopWeb))
      #expect(replica.apply(.rollBack(shopWeb)) == .unchanged)
      complete()
      #expect(web.specification.template.imagePin == Self.pin(digit))
      #expect(web.rollout?.phase == .completed)
    }
  }

  @Test("a rollback of a paused update keeps the old tasks, and nothing returns to the failed version")
  mutating func rollbackOfPausedUpdate() {
    release("1")
    let good = web.revision
    replica.accept(.deploy(Self.build("2")))
    replica.accept(.rollout(shopWeb, revision: web.revision, .paused(reason: "it fails")), .rollBack(shopWeb))
    #expect(web.revision == good)
    complete()
    #expect(replica.apply(.rollBack(shopWeb)).isRefused)
  }

  @Test("a rollback to a port that another service has taken is refused")
  mutating func rollbackToTakenPort() {
    replica.accept(.deploy(shop(template(published: 80))), .deploy(shop()))
    replica.accept(
      .deploy(Stack(name: "blog", services: [Service(name: "web", template: template(published: 80))])))
    #expect(
      replica.apply(.rollBack(shopWeb))
        == .refused(reason: "shop/web cannot roll back: port 80 is used by blog/web"))
  }

  @Test("labels set by command override the configuration's and survive a new registration")
  mutating func labels() {
    var node = described("a")
    node.labels = [Setting("disk", "hdd")]
    let change = LabelChange(node: "a", set: [Setting("rack", "1"), Setting("disk", "ssd")])
    replica.accept(.register(node), .label(change))
    #expect(replica.apply(.label(change)) == .unchanged)
    node.version = "2"
    replica.accept(.register(node))
    let onSSD = [Constraint(attribute: .label("disk"), isEqual: true, value: "ssd")]
    #expect(replica.state.nodes["a"]?.satisfies(onSSD) == true)
    replica.accept(.label(LabelChange(node: "a", remove: ["disk"])))
    #expect(replica.state.nodes["a"]?.labels == [Setting("disk", "hdd"), Setting("rack", "1")])
    for bad in [
      LabelChange(node: "a", remove: ["disk"]), LabelChange(node: "b", remove: ["x"]),
      LabelChange(node: "a", set: [Setting("a b", "1")]), LabelChange(node: "a", set: [Setting("a", "\n")]),
      LabelChange(node: "a", set: (0..<100).map { Setting("n\($0)", "") }),
    ] { #expect(replica.apply(.label(bad)).isRefused) }
  }
}
