import Cluster
import Testing
import Timing

@Suite("The rollback of a stack's last deploy")
struct StackRollbackTests {
  private var replica = Replica(withRolesAt: .current)
  private let names = ["cache", "web", "worker"].map { ServiceName(stack: "shop", service: $0) }

  private var images: [String] {
    names.compactMap { replica.state.services[$0]?.specification.template.image }
  }

  private mutating func deploy(_ images: String..., change: (inout Stack) -> Void = { _ in }) {
    var stack = Stack(
      name: "shop", services: zip(names, images).map { Service(name: $0.service, template: template($1)) })
    change(&stack)
    #expect(!replica.apply(.deploy(stack)).isRefused)
    finish()
  }

  private mutating func finish() {
    for (name, service) in replica.state.services where service.isUpdating {
      replica.accept(.rollout(name, revision: service.revision, .completed))
    }
  }

  private mutating func rollBack(by author: String = "ci") -> String {
    let before = replica.state.services
    guard let reason = replica.apply(.rollBackStack("shop"), by: author).refusalText else { return "" }
    #expect(replica.state.services == before)
    return reason
  }

  @Test("it covers the services that the last deploy updated, and a second one undoes it")
  mutating func lastDeploy() {
    deploy("cache:1", "app:1", "app:1")
    deploy("cache:2", "app:1", "app:1")
    deploy("cache:2", "app:2", "app:2")
    deploy("cache:2", "app:2", "app:2")
    replica.accept(.restart(names[0]), .restart(shopWeb))
    finish()
    #expect(rollBack() == "" && images == ["cache:2", "app:1", "app:1"])
    #expect(replica.apply(.rollBackStack("shop")) == .unchanged)
    finish()
    #expect(rollBack() == "" && images == ["cache:2", "app:2", "app:2"])
  }

  @Test("a service that has returned stays, and so does a new one")
  mutating func partly() {
    deploy("cache:1", "app:1")
    deploy("cache:2", "app:2", "app:2")
    replica.accept(.rollBack(shopWeb))
    finish()
    #expect(rollBack() == "" && images == ["cache:1", "app:1", "app:2"])
  }

  @Test("a deploy that only retries a paused update continues the last one", arguments: ["app:2", "app:3"])
  mutating func retry(image: String) throws {
    deploy("cache:1", "app:1")
    let services = zip(names, ["cache:2", "app:2"]).map { Service(name: $0.service, template: template($1)) }
    replica.accept(.deploy(Stack(name: "shop", services: services)))
    let revision = try #require(replica.state.services[shopWeb]?.revision)
    replica.accept(.rollout(names[0], revision: revision, .completed))
    replica.accept(.rollout(shopWeb, revision: revision, .paused(reason: "exit code 1")))
    deploy("cache:2", image)
    #expect(rollBack() == "" && images == ["cache:1", "app:1"])
  }

  @Test("none is rolled back if one is refused")
  mutating func refusal() {
    deploy("cache:1", "app:1", "app:1") { $0.services[2].template.ports = [Port(target: 80, published: 81)] }
    deploy("cache:2", "app:2", "app:2")
    replica.accept(.deploy(Stack(name: "blog", services: shop(template(published: 81)).services)))
    #expect(rollBack().hasPrefix("no service was rolled back: shop/worker cannot roll back"))
  }

  @Test("a port that one service has taken from another returns, whatever their order")
  mutating func movedPort() {
    deploy("cache:1", "app:1", "app:1") { $0.services[1].template.ports = [Port(target: 80, published: 81)] }
    deploy("cache:1", "app:2", "app:2") { $0.services[2].template.ports = [Port(target: 80, published: 81)] }
    #expect(rollBack() == "" && images == ["cache:1", "app:1", "app:1"])
  }

  @Test("a service that has changed again would not return to the same version as the others")
  mutating func changedAgain() {
    deploy("cache:1", "app:1", "app:1")
    deploy("cache:1", "app:2", "app:2")
    let change = Edit.Change.service(
      Service(name: "web", template: template("app:3")), stack: "shop", login: nil, restarts: false)
    replica.accept(.edit(Edit(change, version: replica.state.version(ofService: shopWeb), document: "{}")))
    #expect(rollBack().contains("shop/web has changed again"))
  }

  @Test("a missing stack and a first deploy are refused")
  mutating func nothing() {
    #expect(rollBack().contains("there is no stack shop"))
    deploy("cache:1", "app:1")
    #expect(rollBack().contains("roll a service back by its name"))
  }

  @Test("a plain deployer cannot bring a privilege back, nor roll back another stack")
  mutating func policy() {
    deploy("cache:1", "app:1", "app:1") { $0.services[2].template.addedCapabilities = ["SYS_ADMIN"] }
    deploy("cache:1", "app:2", "app:2")
    #expect(rollBack().contains("privileged deployer"))
    #expect("\(replica.apply(.rollBackStack("blog"), by: "root"))".contains("may not change stack blog"))
    #expect(rollBack(by: "root") == "")
  }
}
