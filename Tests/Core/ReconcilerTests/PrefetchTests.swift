import Cluster
import Manager
import ManagerSubject
import Raft
import Testing

@Suite("Images fetched in advance")
struct PrefetchTests {
  private static let digest = "sha256:" + String(repeating: "1", count: 64)
  private var subject: Subject

  init() {
    var node = Subject.described("a")
    node.runsContainers = true
    subject = Subject(managers: 3, node: node, understanding: .current)
    subject.commit(.raise(.current), .register(node))
    subject.step(.observed(.containers([])))
  }

  private static func service(_ name: String, _ pin: ImagePin?, onlyOn node: String? = nil) -> Service {
    var service = Service(name: name, template: TaskTemplate(image: "host:5000/\(name)"))
    service.template.imagePin = pin
    service.placement.constraints =
      node.map { [Constraint(attribute: .hostname, isEqual: true, value: $0)] } ?? []
    return service
  }

  private mutating func fetches(_ result: ActionResult = .done) -> [ImageRequest] {
    subject.takeActions().compactMap { started in
      guard case .fetchImage(let image) = started.action else { return nil }
      subject.finish(started.id, result)
      return image
    }
  }

  @Test("the image of a job that reroutes visitors is fetched although its tag was not resolved")
  mutating func provider() {
    var (web, route) = (Self.service("web", nil), Self.service("route", nil))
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
    #expect(subject.report?.problems.map(\.message.encoded).contains { $0.contains("no route") } == true)
    #expect(fetches() == [web])
    subject.pass(.seconds(30))
    #expect(fetches() == [])
    #expect(subject.report?.problems.map(\.message) == [])
    // In case somebody has removed it.
    subject.pass(.seconds(600))
    #expect(fetches() == [web])
  }
}
