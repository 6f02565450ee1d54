import Cluster
import Testing
import Timing
import WireFormat

@Suite("One-off containers")
struct StateOneOffTests {
  private var replica = Replica()

  init() {
    let settings = NetworkSettings()
    replica.accept(
      .raise(.current), .register(described("a")), .register(described("b")), .network(.enable(settings)),
      .network(.activate(settings)))
  }

  private mutating func add(_ change: OneOffChange) throws -> DesiredTask {
    replica.accept(.oneOff(change))
    return try #require(replica.state.oneOff(placedAt: replica.state.appliedIndex))
  }

  @Test("a container of a service without replicas has its networks and none of its ports")
  mutating func run() throws {
    replica.accept(.deploy(shop(template(published: 8080), replicas: 0)))
    let task = try add(.run(shopWeb, node: "b"))
    let state = replica.state
    let launch = try #require(state.launch(of: task, cluster: "c1"))
    #expect(launch.template.image == "web:1" && launch.template.ports.isEmpty && !launch.startsOnce)
    #expect(state.tasks.isEmpty && state.network?.attachments[task.id]?.networks == ["shop_default"])
    #expect(state.history.intents.last?.summary == "run a one-off container of shop/web on b")
    #expect(try State(decoding: state.encoded()) == state)
    #expect(WorkerProjection(state).state(for: "b").launch(of: task, cluster: "c1") == launch)
  }

  @Test("a container's revision outlasts later deploys")
  mutating func revision() throws {
    replica.accept(.deploy(shop(template(published: 8080), replicas: 0)))
    let task = try add(.run(shopWeb, node: "b"))
    replica.accept(.deploy(shop(template(published: 8081), replicas: 0)))
    replica.accept(.deploy(shop(template(published: 8082), replicas: 0)))
    replica.accept(.deploy(shop(template(published: 8083), replicas: 0)))
    replica.accept(.assign(remove: [], add: []))
    #expect(replica.state.launch(of: task, cluster: "c1") != nil)
  }

  @Test("an attached container sees the network's names, and keeps its address until it has ended")
  mutating func attach() throws {
    replica.accept(.deploy(shop()))
    let task = try add(.attach(node: "a", networks: ["shop_default"]))
    let plan = try #require(replica.state.networkPlan(for: "a") { _, _ in false })
    #expect(plan.tasks == [task.id] && plan.views.first?.records["web"]?.count == 1)
    replica.accept(.network(.release([task.id])))
    #expect(replica.state.network?.interface(of: task.id) != nil)
    replica.accept(.oneOff(.end([task.id])), .network(.release([task.id])))
    #expect(replica.state.network?.interface(of: task.id) == nil)
  }

  @Test("a service's first task is pinned to the data that a one-off container wrote")
  mutating func volume() throws {
    var stored = template()
    stored.mounts = [Mount(kind: .volume(driverOptions: []), source: "shop_data", target: "/data")]
    replica.accept(.deploy(shop(stored, replicas: 0)))
    #expect(replica.apply(.oneOff(.run(shopWeb, node: "b"))).isRefused, "the volume's search has not ended")
    replica.accept(
      .volume(.endSearches(replica.state.localVolumes.values.compactMap { $0.searchResult(nil) })))
    _ = try add(.run(shopWeb, node: "b"))
    replica.accept(.scale(shopWeb, replicas: 1))
    #expect(replica.state.oneOffNodes(for: shopWeb) == ["b"])
    let outcome = replica.apply(.oneOff(.run(shopWeb, node: "a")))
    #expect(outcome == .refused(reason: "the data of shop/web is on node b"))
  }

  @Test("an unknown service or node is refused, and so is a deployer")
  mutating func refusals() {
    replica.accept(.deploy(shop()))
    let other = ServiceName(stack: "shop", service: "none")
    let outcomes = [OneOffChange.run(other, node: "a"), .run(shopWeb, node: "x")].map {
      replica.apply(.oneOff($0))
    }
    #expect(
      outcomes == [.refused(reason: "there is no service shop/none"), .refused(reason: "there is no node x")])
    let policy = Policy(forOperator: "ci", Grant(.deployer, stacks: ["shop"]), in: replica.state)
    #expect(policy.verdict(on: .oneOff(.run(shopWeb, node: "a"))) != .allowed)
  }
}
