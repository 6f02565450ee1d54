import Cluster
import Manager
import ManagerSubject
import Testing
import Timing

@Suite("Images fetched in advance")
struct PrefetchTests {
  private static let digest = "sha256:" + String(repeating: "1", count: 64)
  private var subject: Subject

  init() {
    var node = Subject.described("a")
    node.runsContainers = true
    subject = Subject(managers: 3, node: node)
    subject.commit(.register(node))
    subject.step(.observed(.containers([])))
  }

  private static func service(_ name: String, _ pin: ImagePin?, onlyOn node: String? = nil) -> Service {
    var service = Service(name: name, template: TaskTemplate(image: "host:5000/\(name)"))
    service.template.imagePin = pin
    service.placement.constraints =
      node.map { [Constraint(attribute: .hostname, isEqual: true, value: $0)] } ?? []
    return service
  }

  /// Ends the pulls and copies with the result, and returns them. The engine has no image.
  private mutating func fetches(_ result: ActionResult? = .done) -> [ImageRequest] {
    var requests: [ImageRequest] = []
    while !subject.actions.isEmpty {
      for started in subject.takeActions() {
        guard case .fetchImage(let image) = started.action else { continue }
        if image.source != .local { requests.append(image) }
        if let result = image.source == .local ? .lacksImage : result { subject.finish(started.id, result) }
      }
    }
    return requests
  }

  private static let web = ImageRequest("host:5000/web", pin: ImagePin(digest: digest))
  private var sequence: UInt64 = 0

  /// Node b reports for so long that it holds `web`, or pulls it.
  private mutating func hear(forSeconds seconds: Int, holds: Bool = true, architecture: String = "x86_64") {
    var node = Subject.described("b")
    node.runsContainers = true
    node.architecture = architecture
    subject.commit(.register(node))
    for _ in 0..<seconds * 4 {
      sequence += 1
      var report = Report(
        description: node, process: 2, sequence: sequence, appliedIndex: subject.manager.state.appliedIndex)
      report.images = holds ? [ImageReport(image: Self.web.key, failure: nil)] : []
      report.pullingImages = holds ? [] : [Self.web.key]
      subject.receive(.report(report), from: 2)
      subject.pass(.milliseconds(250))
    }
  }

  private mutating func deploy(_ name: String = "shop", login: RegistryLogin? = nil) {
    var stack = Stack(name: name, services: [Self.service("web", Self.web.pin)])
    stack.images = login.map { StackImages(logins: [$0]) }
    subject.commit(.deploy(stack))
  }

  @Test(
    "every stack's login is tried, and then a node of the same architecture",
    arguments: ["x86_64", "aarch64"])
  mutating func sources(architecture: String) {
    hear(forSeconds: 1, architecture: architecture)
    for name in ["one", "two"] {
      deploy(name, login: RegistryLogin(registry: "host:5000", username: name, secret: "secret"))
    }
    let tried = fetches(.failed("denied"))
    #expect(tried.prefix(2).map(\.login?.username) == ["one", "two"])
    #expect(tried.dropFirst(2).map(\.source) == (architecture == "x86_64" ? [.node("b")] : []))
  }

  @Test("a manager keeps a pushed image that only one other machine may run", arguments: [true, false])
  mutating func reserve(isPushed: Bool) {
    hear(forSeconds: 1)
    let pin = ImagePin(ids: [Setting("b", Self.digest)], isPushed: isPushed)
    subject.commit(.deploy(Stack(name: "shop", services: [Self.service("web", pin, onlyOn: "b")])))
    #expect(fetches().map(\.source) == (isPushed ? [.node("b")] : []))
  }

  @Test("a copy overtakes a pull that hangs")
  mutating func hangingPull() {
    deploy()
    #expect(fetches(nil) == [Self.web])
    hear(forSeconds: 18)
    #expect(fetches() == [])
    hear(forSeconds: 4)
    #expect(fetches() == [Self.web.from(.node("b"))])
    #expect(subject.report?.holds(image: Self.web.key) == true)
  }

  @Test("a refused pull is not a failure while another node still pulls the image")
  mutating func expectedElsewhere() {
    hear(forSeconds: 1, holds: false)
    deploy()
    for _ in 1...30 {
      _ = fetches(.failed("denied"))
      hear(forSeconds: 1, holds: false)
    }
    #expect(subject.report?.images == [])
    hear(forSeconds: 2)
    #expect(fetches(.failed("denied")).contains(Self.web.from(.node("b"))))
    #expect(subject.report?.images.map(\.isThere) == [false])
  }

  @Test("an outage of the registry is a failure only after 15 s")
  mutating func outage() {
    deploy()
    for second in 0...17 {
      _ = fetches(.refused("no route"))
      #expect(subject.report?.images.isEmpty == (second < 15), "after \(second) s")
      subject.pass(.seconds(1))
    }
  }

  @Test("the image of a job that reroutes visitors is fetched although its tag was not resolved")
  mutating func provider() {
    var web = Self.service("web", nil)
    var route = Self.service("route", nil)
    web.template.ports = [Port(target: 80, published: 80)]
    route.job = Job()
    route.job?.runsAfterIngressMove = true
    var stack = Stack(name: "shop", services: [web, route])
    stack.ingress = Ingress()
    subject.commit(.deploy(stack))
    #expect(fetches() == [ImageRequest("host:5000/route")])
  }

  @Test(
    "a node without tasks fetches the resolved images of the services that fit it, with the stack's login")
  mutating func standby() {
    let login = RegistryLogin(registry: "host:5000", username: "ana", secret: "secret")
    var stack = Stack(
      name: "shop",
      services: [
        Self.service("web", ImagePin(digest: Self.digest)), Self.service("unresolved", nil),
        Self.service("elsewhere", ImagePin(digest: Self.digest), onlyOn: "b"),
        Self.service("built", ImagePin(ids: [Setting("b", Self.digest)])),
      ])
    stack.images = StackImages(logins: [login])
    subject.commit(.deploy(stack))
    let web = ImageRequest("host:5000/web", pin: ImagePin(digest: Self.digest), login: login)
    #expect(fetches(.failed("no route")) == [web])
    subject.pass(.seconds(2))
    #expect(subject.report?.images.contains(ImageReport(image: web.key, failure: "no route")) == true)
    #expect(fetches() == [web])
    subject.pass(.seconds(30))
    #expect(fetches() == [])
    #expect(subject.report?.problems.map(\.message) == [])
    // In case somebody has removed it.
    subject.pass(.seconds(40))
    #expect(fetches() == [web])
  }
}
