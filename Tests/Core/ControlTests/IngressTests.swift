import Cluster
import Control
import Testing
import Timing

@Suite("The holder of an ingress")
struct IngressControllerTests {
  private var scene = Scene(nodes: ["a1", "a2", "b1"]) { $0.runsBalancer = true }

  private var ingress: IngressState? { scene.state.ingresses["shop"] }

  init() {
    var template = TaskTemplate(image: "web:1")
    template.ports = [Port(target: 80, published: 80)]
    var stack = Stack(name: "shop", services: [Service(name: "web", template: template, mode: .global)])
    stack.ingress = Ingress(addresses: ["203.0.113.10/24"])
    scene.accept(.deploy(stack))
    scene.settle()
  }

  /// Lets time pass while the nodes report that they follow the log, apart from `change`.
  private mutating func run(seconds: Int, _ change: (String, inout IngressReport) -> Void = { _, _ in }) {
    for _ in 0..<seconds * 4 {
      for node in scene.state.nodes.keys {
        var report = IngressReport(stack: "shop", generation: ingress?.generation ?? 0)
        report.isSettled = true
        report.isHeld = ingress?.holder == node
        change(node, &report)
        scene.ingresses[node] = report
      }
      scene.serveAll()
      scene.act(after: .milliseconds(250))
    }
  }

  @Test("no node takes an address that another machine has as its own")
  mutating func inUse() {
    run(seconds: 3) {
      if $0 == "b1" {
        $1.isInUse = true
        $1.obstacle = "in use"
      }
    }
    #expect(ingress?.holder == nil)
    run(seconds: 2)
    #expect(ingress?.holder == "a1")
  }

  @Test("a holder that cannot configure it is replaced from another zone, and does not get it back")
  mutating func unable() {
    run(seconds: 2)
    run(seconds: 2) { if $0 == "a1" { $1.obstacle = "no carrier" } }
    #expect(ingress?.holder == "b1" && ingress?.handover == nil)
    run(seconds: 6)
    #expect(ingress?.holder == "b1")
  }

  @Test("a holder whose manager is away keeps it through a tolerated silence of its guard")
  mutating func toleratedWithoutManager() {
    scene.accept(.settings(.tolerance(.standard)))
    run(seconds: 2) { $1.hearsHolder = true }
    scene.silence("a1")
    run(seconds: 8) { $1.hearsHolder = true }
    run(seconds: 4)
    #expect(ingress?.holder == "a1")
    run(seconds: 1)
    #expect(ingress?.holder == "b1")
  }

  /// Lets each holder in turn seem unable for `seconds`, and counts the moves.
  private mutating func flap(times: Int, seconds: Int) -> Int {
    var moves = 0
    for _ in 0..<times {
      let holder = ingress?.holder
      run(seconds: seconds) { if $0 == holder { $1.obstacle = "HAProxy does not answer" } }
      if ingress?.holder != holder { moves += 1 }
      run(seconds: 3)
    }
    return moves
  }

  @Test("of twenty short faults in two minutes, the first moves it at once and hardly any other does")
  mutating func damping() {
    run(seconds: 2)
    #expect(flap(times: 1, seconds: 2) == 1)
    #expect(flap(times: 19, seconds: 3) == 1)
    // A lasting fault still moves it, and a quiet time ends the damping.
    #expect(flap(times: 1, seconds: 5) == 1)
    run(seconds: 121)
    #expect(ingress?.failovers == 0 && flap(times: 1, seconds: 2) == 1)
  }

  @Test("a failover is not damped if the last one was followed by a quiet time")
  mutating func separateFailovers() {
    for _ in 0..<4 {
      run(seconds: 10)
      #expect(flap(times: 1, seconds: 2) == 1)
    }
  }

  @Test("it leaves a holder that no longer fits its constraints, with a handover")
  mutating func constraints() throws {
    run(seconds: 2)
    let web = try #require(scene.state.services[.web]?.specification)
    var stack = Stack(name: "shop", services: [web])
    stack.ingress = ingress?.specification
    stack.ingress?.constraints = [Constraint(attribute: .hostname, isEqual: true, value: "a2")]
    scene.accept(.deploy(stack))
    run(seconds: 1) { $1.hasConnections = true }
    #expect(ingress?.holder == "a2" && ingress?.handover?.node == "a1")
  }

  @Test("a move to an unfit node is declined")
  mutating func declined() {
    run(seconds: 2)
    scene.accept(.ingress("shop", .move(to: "b1")))
    run(seconds: 5) { if $0 == "b1" { $1.obstacle = "no carrier" } }
    #expect(ingress?.holder == "a1" && ingress?.requestedHolder == nil)
  }

  @Test("a handover takes only addresses from a report, and ends after 30 s even if connections are left")
  mutating func handover() {
    run(seconds: 2)
    scene.accept(.ingress("shop", .move(to: "a2")))
    run(seconds: 29) {
      $1.hasConnections = true
      $1.nextHops = ["10.0.0.1; flush ruleset"]
    }
    #expect(ingress?.holder == "a2" && ingress?.handover == .init(node: "a1", nextHops: [""]))
    run(seconds: 2) { $1.hasConnections = true }
    #expect(ingress?.handover == nil)
  }
}
