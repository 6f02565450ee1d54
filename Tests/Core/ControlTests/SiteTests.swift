import Cluster
import Control
import Testing
import Timing

@Suite("A site between zones that are cut from each other")
struct SiteTests {
  private var scene = Scene(nodes: ["a", "b", "c"]) {
    $0.runsContainers = $0.name != "c"
    $0.runsDatabases = $0.name != "c"
    $0.runsBalancer = $0.name != "c"
  }
  private let toA = Database.Mode.promoting(primary: "a", from: "b")
  private let toB = Database.Mode.promoting(primary: "b", from: "a")

  init() {
    scene.leader = "c"
    for node in ["a", "b", "c"] { scene.unheard[node] = [] }
  }

  /// A stack with a service, and a database whose secondary has just stopped following.
  private mutating func add(
    _ name: String, primary: String, relaxAfter: Duration? = .seconds(5),
    _ change: (inout Service) -> Void = { _ in }
  ) {
    let secondary = primary == "a" ? "b" : "a"
    var service = Service(name: "web", template: TaskTemplate(image: "web:1"), mode: .replicated(2))
    service.template.networks = ["public"]
    change(&service)
    let database = DatabaseSpecification(
      name: name, zones: ["a", "b"], port: 5432 + scene.state.databases.count, owner: name,
      relaxAfter: relaxAfter)
    scene.accept(.deploy(Stack(name: name, services: [service], databases: [database])))
    let modes: [Database.Mode] = [
      .initializing(primary: primary), .solo(primary: primary),
      .syncing(primary: primary, secondary: secondary),
      .sync(primary: primary, secondary: secondary),
    ]
    for mode in modes {
      let epoch = scene.state.databases[name]?.epoch ?? 0
      scene.accept(
        .database(DatabaseStep(database: name, expectedEpoch: epoch, mode: mode, systemIdentifier: 42)))
    }
    let servers: [(String, DatabaseObservation.Server)] = [
      (primary, .primary(position: LSN(5), synchronousStandby: secondary, standbys: [])),
      (
        secondary,
        .standby(received: LSN(5), replayed: LSN(5), streaming: false, name: secondary, upstream: primary)
      ),
    ]
    for (node, server) in servers {
      scene.otherDatabases[node, default: []].append(
        DatabaseObservation(
          database: name,
          data: .present(systemIdentifier: 42, timeline: 1, standby: node != primary, shutdown: nil),
          server: server, epoch: scene.state.databases[name]?.epoch ?? 0))
    }
    scene.settle()
  }

  private static func confine(_ service: inout Service, to zone: String) {
    service.placement.constraints = [Constraint(attribute: .zone, isEqual: true, value: zone)]
  }

  private mutating func cut() {
    scene.unheard["a"] = ["b"]
    scene.unheard["b"] = ["a"]
    scene.act()
  }

  @Test("one primary fails over when the other goes on alone, and not before")
  mutating func twoDatabases() {
    add("blog", primary: "b")
    add("shop", primary: "a")
    cut()
    #expect(scene.act(after: .seconds(4)).modes == [])
    #expect(scene.act(after: .seconds(1)).modes == [toA, .solo(primary: "a")])
    #expect(scene.state.databases["blog"]?.transitions.last?.reason == .zonesCut)
  }

  @Test("while the managers hear each other, broken replication moves nothing")
  mutating func withoutCut() {
    add("blog", primary: "b")
    add("shop", primary: "a")
    #expect(scene.act(after: .seconds(5)).modes == [.solo(primary: "b"), .solo(primary: "a")])
  }

  @Test("a short relax_after waits until a cut would be known")
  mutating func shortPatience() {
    add("shop", primary: "a", relaxAfter: .milliseconds(100)) { Self.confine(&$0, to: "b") }
    #expect(scene.act(after: .milliseconds(1_500)).modes == [])
    cut()
    #expect(scene.act(after: .seconds(1)).modes == [toB])
  }

  @Test("no database goes on with one copy against relax_after: never")
  mutating func neverAlone() {
    add("shop", primary: "a", relaxAfter: nil) { Self.confine(&$0, to: "b") }
    cut()
    #expect(scene.act(after: .seconds(60)).modes == [])
  }

  @Test("a new leader follows the primary that has gone on alone")
  mutating func newLeader() {
    add("blog", primary: "b")
    add("shop", primary: "a")
    add("wiki", primary: "a")
    let epoch = scene.state.databases["blog"]?.epoch ?? 0
    scene.accept(.database(DatabaseStep(database: "blog", expectedEpoch: epoch, mode: .solo(primary: "b"))))
    scene.controllers = Controllers()
    cut()
    #expect(scene.act(after: .seconds(5)).modes == [toB, toB])
  }

  @Test(
    "sites without a common network stay apart, unless `/serving` leads to both", arguments: [false, true])
  mutating func separateSites(arePublished: Bool) {
    for (name, primary, port) in [("blog", "b", 81), ("shop", "a", 82)] {
      add(name, primary: primary) {
        $0.template.networks = []
        if arePublished { $0.template.ports = [Port(target: 80, published: port)] }
      }
    }
    cut()
    #expect(
      scene.act(after: .seconds(5)).modes == [arePublished ? toA : .solo(primary: "b"), .solo(primary: "a")])
  }

  @Test("a single task moves to the primary")
  mutating func singleTask() {
    add("shop", primary: "b") { $0.mode = .replicated(1) }
    cut()
    #expect(scene.places == ["a"])
    scene.pass(.seconds(1))
    scene.settle()
    #expect(scene.places == ["b"])
  }

  @Test("a problem names the part that each zone lacks")
  mutating func split() {
    add("blog", primary: "b") { Self.confine(&$0, to: "b") }
    add("shop", primary: "a") { Self.confine(&$0, to: "a") }
    cut()
    scene.act(after: .seconds(1))
    let problem = scene.controllers.problems.first { $0.code == .siteSplit }
    #expect(
      problem?.message.encoded.hasSuffix("a lacks a node for blog/web, and b lacks a node for shop/web")
        == true)
  }

  @Test("a leader at the cut leaves it to the witness if the site needs the far zone")
  mutating func mediator() {
    add("shop", primary: "b") { Self.confine(&$0, to: "b") }
    scene.leader = "a"
    scene.silence("b")
    #expect(scene.act(after: .milliseconds(600)).modes == [])
    var dead = scene
    dead.unheard["c"] = ["b"]
    #expect(dead.act(after: .milliseconds(400)).modes == [toA])
    #expect(scene.act(after: .milliseconds(1_200)).modes == [])
    #expect(scene.controllers.mediator == "c")
  }

  @Test("any other failover is not delayed", arguments: [("c", true), ("a", false)])
  mutating func failover(leader: String, isConfined: Bool) {
    add("shop", primary: "b") { if isConfined { Self.confine(&$0, to: "b") } }
    scene.leader = leader
    scene.silence("b")
    #expect(scene.act(after: .milliseconds(600)).modes == [toA])
  }
}
