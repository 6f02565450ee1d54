import Cluster
import Testing

@Suite("Names that Docker's clients use")
struct SwarmNameTests {
  private static func deploy(_ stack: String, _ service: String, network: String? = nil) -> Intent {
    var template = TaskTemplate(image: "web:1")
    template.networks = network.map { [$0] } ?? []
    return .deploy(Stack(name: stack, services: [Service(name: service, template: template)]))
  }

  private static func edit(_ stack: String, _ service: String, network: String? = nil) -> Intent {
    var template = TaskTemplate(image: "web:1")
    template.networks = network.map { [$0] } ?? []
    let change = Edit.Change.service(
      Service(name: service, template: template), stack: stack, login: nil, restarts: false)
    return .edit(Edit(change))
  }

  @Test(
    "a service cannot take another's name, by a stack or by an edit",
    arguments: [("shop", "old_web"), ("shop", "OLD_web"), ("docker-services", "shop_old_web")])
  func taken(stack: String, service: String) {
    var replica = Replica(withRolesAt: .current)
    replica.accept(Self.deploy("shop_old", "web"))
    for intent in [Self.deploy(stack, service), Self.edit(stack, service)] {
      let outcome = replica.apply(intent)
      #expect("\(outcome)".contains("like shop_old/web"))
    }
  }

  @Test("a database's service has such a name too")
  func provided() {
    var database = DatabaseSpecification(name: "shop", zones: ["a"], owner: "shop")
    database.service = ProvidedService(name: "db")
    var replica = Replica(withRolesAt: .current)
    replica.accept(
      .network(.enable(NetworkSettings())), .network(.activate(NetworkSettings())),
      .deploy(Stack(name: "shop", databases: [database])))
    let outcome = replica.apply(Self.edit("docker-services", "shop_db"))
    #expect("\(outcome)".contains("like shop/db"))
  }

  @Test("a plain deployer cannot take a name that another stack has yet to use")
  func reserved() {
    var replica = Replica(withRolesAt: .current)
    replica.accept(Self.deploy("shop_old", "web"))
    let outcomes = ["old_api", "older_api"].map { replica.apply(Self.deploy("shop", $0), by: "ci") }
    #expect("\(outcomes[0])".contains("a name of stack shop_old") && outcomes[1] == .accepted)
  }

  @Test("a network's name is checked, however the network comes about")
  func networks() {
    var replica = Replica(withRolesAt: .current)
    let intents = [
      Self.deploy("shop", "web", network: "a b"), Self.edit("shop", "web", network: "a b"),
      .edit(Edit(.network("a b", labels: []))),
    ]
    for intent in intents {
      let outcome = replica.apply(intent)
      #expect("\(outcome)".contains("a network"))
    }
  }

  @Test("names from an earlier release stay deployable")
  func earlier() {
    var replica = Replica(withRolesAt: FeatureLevel(rawValue: 8))
    let intents = [Self.deploy("shop_old", "web"), Self.deploy("shop", "old_web", network: "a b")]
    replica.accept(intents[0], intents[1], .raise(.current))
    let outcomes = intents.map { replica.apply($0) }
    #expect(outcomes == [.unchanged, .unchanged])
  }
}
