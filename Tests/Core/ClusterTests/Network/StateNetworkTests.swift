import Testing
import WireFormat

@testable import Cluster

@Suite("State: cluster network")
final class StateNetworkTests {
  private static let small = NetworkSettings(range: "172.16.0.0/18")
  private var replica = Replica()

  init() {
    replica.accept(.raise(FeatureLevel(rawValue: 7)), .register(described("a")), .register(described("b")))
  }

  private var network: ClusterNetwork { replica.state.network! }

  private func activate() { replica.accept(.network(.enable(Self.small)), .network(.activate(Self.small))) }

  private func run(_ count: Int = 1, on node: String = "a") -> Outcome {
    let revision = replica.state.services[shopWeb]!.revision
    return replica.apply(.assign(remove: [], add: (1...count).map { task($0, on: node, revision: revision) }))
  }

  private func withDatabase(_ stack: Stack) -> Stack {
    var database = DatabaseSpecification(name: "plone", zones: ["a", "b"], owner: "plone")
    database.service = ProvidedService(name: "db")
    return Stack(name: stack.name, services: stack.services, databases: [database])
  }

  @Test("a new network is encrypted from level 10 on, and an existing one keeps its setting")
  func defaultEncryption() {
    activate()
    replica.accept(.raise(.encryptsNewNetworks), .network(.enable(NetworkSettings())))
    #expect(network.encryption == .off && !replica.state.confinesTraffic)
    replica.accept(.network(.disable), .network(.enable(NetworkSettings())))
    #expect(network.encryption == .on && replica.state.confinesTraffic)
  }

  @Test("database connections take the tunnel once the network is encrypted")
  func tunnelledDatabases() throws {
    activate()
    let b = try #require(replica.state.nodes["b"])
    #expect(replica.state.databaseAddress(of: b, from: "a") == b.description.address)
    replica.accept(.network(.encrypt(true)), .network(.startEncryption))
    #expect(replica.state.databaseAddress(of: b, from: "a") == "172.16.2.1")
    #expect(replica.state.databaseAddress(of: b, from: "b") == b.description.address)
  }

  @Test("every node may log in to a database, until it is removed")
  func ownNetworks() throws {
    activate()
    let address = try #require(IPPrefix("192.0.2.13/32"))
    replica.accept(.raise(.current), .register(NodeDescription(name: "d", zone: "b", address: address.host)))
    #expect(replica.state.ownNetworks.contains(address) && replica.state.ownNetworks.contains(network.range))
    replica.accept(.managerStep(.release(node: "d")))
    #expect(!replica.state.ownNetworks.contains(address))
  }

  @Test("from level 9 the MTU alone can change under running tasks, which keep their addresses")
  func otherMTU() {
    activate()
    replica.accept(.deploy(shop()))
    #expect(run(2) == .accepted)
    let before = network
    let narrow = NetworkSettings(range: Self.small.range, mtu: 1350)
    #expect(replica.apply(.network(.enable(narrow))).isRefused)
    replica.accept(.raise(.changesMTU), .network(.enable(narrow)))
    #expect(network.settings == narrow && network.isActive && network.attachments == before.attachments)
    for other in [
      NetworkSettings(range: narrow.range, port: 7500), NetworkSettings(range: narrow.range, mtu: 500),
    ] {
      #expect(replica.apply(.network(.enable(other))).isRefused)
    }
  }

  @Test(
    "an unusable range is refused",
    arguments: [
      "", "172.16.0.0", "172.16.0.1/16", "172.016.0.0/16", "172.16.0.0/24", "172.16.0.0/99", "127.0.0.0/16",
      "192.168.0.0/14", "10.0.0.0/16",
    ])
  func badRange(range: String) {
    #expect(replica.apply(.network(.enable(NetworkSettings(range: range)))).isRefused)
    #expect(replica.state.network == nil)
  }

  @Test("a task's address is not reused until it is released, and a full subnet refuses more")
  func exhaustion() {
    activate()
    replica.accept(.deploy(shop()))
    #expect(run(253) == .accepted)
    #expect(network.attachments.values.map { "\($0.address)" } == (2...254).map { "172.16.1.\($0)" })
    let gone = replica.state.tasks.keys[5]
    let running = replica.state.tasks.keys[0]
    replica.accept(.assign(remove: [gone], add: []))
    #expect(run() == .refused(reason: "node a has used all 253 addresses of its subnet"))
    replica.accept(.network(.release([gone, running])))
    #expect(run() == .accepted)
    #expect(network.attachments.values.last?.address == IPAddress(ipv4: "172.16.1.7"))
    #expect(replica.apply(.network(.disable)).isRefused)
    #expect(replica.apply(.network(.enable(NetworkSettings()))).isRefused)
  }

  @Test("a managed database replaces a service only once that is scaled to 0, and keeps its address")
  func replacement() {
    let managed = withDatabase(shop())
    #expect("\(replica.apply(.deploy(managed)))".contains("tercet network enable"))
    activate()
    replica.accept(.deploy(shop(name: "db")))
    let name = ServiceName(stack: "shop", service: "db")
    let address = network.serviceAddresses[name]
    #expect("\(replica.apply(.deploy(managed)))".contains("pg_dump"))
    replica.accept(.scale(name, replicas: 0), .deploy(managed))
    #expect(network.serviceAddresses[name] == address)
    #expect(network.serviceAddresses.keys.map(\.service) == ["db", "db-replica", "web"])
    #expect(replica.apply(.deploy(shop(name: "db"))).isRefused)
  }

  @Test("tasks placed beside older ones are transitional, until a second round replaces them")
  func join() {
    replica.accept(.deploy(shop()))
    #expect(run() == .accepted)
    activate()
    #expect("\(replica.apply(.deploy(withDatabase(shop()))))".contains("tercet network join"))
    for isTransitional in [true, false] {
      #expect(replica.state.servicesOutsideNetwork == [shopWeb])
      let old = replica.state.tasks.keys
      replica.accept(.network(.join))
      #expect(run() == .accepted)
      #expect(network.attachments.values.last?.isTransitional == isTransitional)
      replica.accept(
        .assign(remove: old, add: []),
        .rollout(shopWeb, revision: replica.state.services[shopWeb]!.revision, .completed))
    }
    #expect(replica.apply(.network(.join)) == .unchanged)
  }

  @Test("names list healthy tasks, UDP prefers the own zone, and a draining task keeps its access")
  func plan() throws {
    activate()
    replica.accept(.deploy(withDatabase(shop())))
    #expect(run(on: "a") == .accepted && run(on: "b") == .accepted)
    let near = IPAddress(ipv4: "172.16.1.2")!
    let far = IPAddress(ipv4: "172.16.2.2")!
    let healthy = try #require(replica.state.networkPlan(for: "a") { _, _ in true })
    #expect(healthy.views[0].records["tasks.shop_web"] == [near, far])
    #expect(healthy.services[0].datagramTargets == [near])

    replica.accept(.assign(remove: [replica.state.tasks.keys[0]], add: []))
    let draining = try #require(replica.state.networkPlan(for: "a") { $1.node == "b" })
    #expect(draining.views[0].records["tasks.web"] == [far])
    #expect(draining.services[0].datagramTargets == [far])
    #expect(draining.services.map(\.clients) == [[near], [near], [near]])
  }

  @Test("name tables that are kept between plans give the names of new ones")
  func keptNames() throws {
    activate()
    var stack = shop()
    stack.services[0].template.hostname = "Shared"
    replica.accept(.deploy(stack))
    var kept = NameTables()
    for round in 0..<12 {
      #expect(run(1 + round % 2, on: round % 3 == 1 ? "b" : "a") == .accepted)
      if round % 3 == 2 {
        let gone = replica.state.tasks.keys[round / 3]
        replica.accept(.assign(remove: [gone], add: []))
        if round % 2 == 0 { replica.accept(.network(.release([gone]))) }
      }
      var planner = try #require(NetworkPlanner(for: "a", in: replica.state))
      planner.health = network.attachments.keys.indices.map { ($0 + round) % 3 == 0 ? .down : .healthy }
      var fresh = NameTables()
      let plan = planner.plan(reusing: &kept)
      let expected = planner.plan(reusing: &fresh)
      #expect(plan == expected)
      let view = try #require(plan?.views.first)
      let addresses = replica.state.tasks.keys.compactMap { network.attachments[$0]?.address }
      #expect(view.records["shared"] == addresses)
      #expect(view.pointers.keys == addresses.sorted())
    }
  }

  @Test("the network's fields survive the log and a snapshot")
  func coding() throws {
    var stack = withDatabase(shop())
    var endpoint = ServiceEndpoint()
    endpoint.aliases = [NetworkAlias(name: "www", network: "shop_default")]
    endpoint.resolvesToTasks = true
    endpoint.httpPorts = [80]
    endpoint.tcpPorts = [443]
    stack.services[0].endpoint = endpoint
    stack.purger = Purger(
      service: .init(name: "purger", networks: ["n"]), cache: "web", port: 80, sites: ["example.org"])
    activate()
    replica.accept(.deploy(stack), .network(.release([TaskID(9)])))
    #expect(run(2) == .accepted)
    for proposal in replica.log { #expect(try Proposal(decoding: proposal.encoded()) == proposal) }
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
  }
}
