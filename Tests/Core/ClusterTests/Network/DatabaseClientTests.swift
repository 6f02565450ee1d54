import Testing

@testable import Cluster

@Suite("State: who may connect to a database")
final class DatabaseClientTests {
  private static let privateNetworks = ["10.0.0.0/8", "172.16.0.0/12"]
  private var replica = Replica()

  init() { replica.accept(.raise(.current), .register(described("a")), .register(described("b"))) }

  private func enableNetwork() {
    let settings = NetworkSettings(range: "172.16.0.0/18")
    replica.accept(.network(.enable(settings)), .network(.activate(settings)))
  }

  @discardableResult
  private func deploy(_ scope: ClientScope?, clients: [String] = privateNetworks) -> Outcome {
    var database = DatabaseSpecification(name: "plone", zones: ["a"], owner: "plone", clientNetworks: clients)
    database.clientScope = scope
    return replica.apply(.deploy(Stack(name: "shop", services: [web], databases: [database])))
  }

  private let web = Service(name: "web", template: TaskTemplate(image: "web"), mode: .replicated(1))

  private var stored: DatabaseSpecification? { replica.state.databases["plone"]?.specification }

  /// Starts a task of the database's stack and one of another. Returns the stacks of those that may connect.
  private func admittedStacks() throws -> [String] {
    replica.accept(.deploy(Stack(name: "blog", services: [web], databases: [])))
    for stack in ["shop", "blog"] {
      let name = ServiceName(stack: stack, service: "web")
      var new = task(1, on: "b", revision: try #require(replica.state.services[name]).revision)
      new.service = name
      replica.accept(.assign(remove: [], add: [new]))
    }
    let plan = try #require(replica.state.networkPlan(for: "b") { _, _ in true })
    let attachments = try #require(replica.state.network).attachments.values
    return attachments.filter { attachment in
      plan.databaseGates.allSatisfy { $0.clients.contains(attachment.address) }
    }.map(\.service.stack)
  }

  @Test("without `clients`, a new one admits no other machine and no other stack")
  func new() throws {
    enableNetwork()
    deploy(.unstated)
    #expect(stored?.clientNetworks == [] && deploy(.unstated) == .unchanged)
    #expect(try admittedStacks() == ["shop"])
  }

  @Test(
    "a list admits other stacks only if it has their addresses",
    arguments: [("192.0.2.7/32", ["shop"]), ("172.16.0.0/12", ["shop", "blog"])])
  func listed(network: String, stacks: [String]) throws {
    enableNetwork()
    deploy(.ownNetworks, clients: [network])
    #expect(try admittedStacks() == stacks)
  }

  @Test("an existing one keeps its clients until the list changes", arguments: ClientScope.allCases)
  func existing(scope: ClientScope) throws {
    enableNetwork()
    deploy(nil)
    #expect(deploy(scope) == .unchanged && stored?.clientNetworks == Self.privateNetworks)
    #expect(try admittedStacks() == ["shop", "blog"])
    deploy(.ownNetworks, clients: [])
    #expect(stored?.clientScope == .ownNetworks && stored?.clientNetworks == [])
  }

  @Test("a list that leaves the file does not open the private networks")
  func removedList() {
    enableNetwork()
    deploy(nil, clients: ["192.0.2.7/32"])
    deploy(.unstated)
    #expect(stored?.clientNetworks == [])
  }

  @Test("without the cluster network, containers connect from Docker's private networks")
  func withoutNetwork() {
    deploy(.unstated)
    #expect(stored?.clientNetworks == Self.privateNetworks && stored?.clientScope == nil)
  }
}
