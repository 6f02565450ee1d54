import Cluster
import Control
import Testing
import Timing

@Suite("The scheduler's forecast")
struct ForecastTests {
  private static func forecast(_ deployment: Intent, isRunning: Bool = false) -> Forecast {
    var scene = Scene(nodes: ["a1", "b1"])
    scene.accept(deployment)
    if isRunning { scene.settle() }
    return Forecast(stack: "shop", in: scene.state)
  }

  @Test(
    "a zone's loss stops the services that cannot run elsewhere, before and after they are placed",
    arguments: [
      (.deploy(), nil), (.deploy(.global), nil), (.deploy(.replicated(0)), nil),
      (.deploy(.replicated(1)), .restarts),
      (.services(.stateful("web")), .stops(reason: "its data (shop_data) is on node a1")),
      (
        .deploy { $0.placement = Service.stateful("web", zone: "a").placement },
        .stops(reason: "a1 is lost, b1 does not fit node.zone == a")
      ),
    ] as [(Intent, Forecast.Impact?)])
  func zoneLoss(deployment: Intent, impact: Forecast.Impact?) {
    for isRunning in [false, true] {
      let forecast = Self.forecast(deployment, isRunning: isRunning)
      #expect(forecast.impacts(ofLosing: "a", keepsQuorum: true).first?.impact == impact)
      #expect(forecast.impacts(ofLosing: "b", keepsQuorum: true).isEmpty && forecast.shortfalls.isEmpty)
    }
  }

  private static func job(_ change: (inout Service) -> Void) -> Intent {
    .deploy(.replicated(0)) {
      $0.job = Job()
      change(&$0)
    }
  }

  @Test(
    "a task that is never restarted stops with its zone, and the leader agrees", arguments: [false, true])
  func neverRestarted(isServer: Bool) {
    var scene = Scene(nodes: ["a1", "b1"])
    scene.accept(
      .deploy(.replicated(1)) {
        $0.restart.condition = .none
        if isServer { $0.template.ports = [Port(target: 80, published: 8_080)] }
      })
    let impacts = Forecast(stack: "shop", in: scene.state).impacts(ofLosing: "a", keepsQuorum: true)
    let reason = "its restart condition is `none`, so a task that still runs is not started again"
    #expect(impacts.map(\.impact) == [isServer ? .restarts : .stops(reason: reason)])
    scene.settle()
    scene.silence("a1")
    scene.pass(.seconds(60))
    scene.settle()
    #expect(scene.places == [isServer ? "b1" : "a1"])
  }

  @Test("a job without replicas stops if no other zone can start its runs")
  func jobs() {
    let stateful = Service.stateful("web", zone: "a")
    let cases: [(job: Intent, reason: String?)] = [
      (Self.job { _ in }, nil),
      (Self.job { $0.placement = stateful.placement }, "a1 is lost, b1 does not fit node.zone == a"),
      (Self.job { $0.template.mounts = stateful.template.mounts }, "its data (shop_data) is on node a1"),
    ]
    for (job, reason) in cases {
      let impact = Self.forecast(job).impacts(ofLosing: "a", keepsQuorum: true).first?.impact
      #expect(impact == reason.map { .stops(reason: $0) })
    }
    let impacts = Self.forecast(cases[0].job).impacts(ofLosing: "b", keepsQuorum: false)
    #expect(
      impacts.map(\.impact) == [.stops(reason: "the remaining managers have no quorum to start its runs")])
    let large = Self.job { $0.template.resources.reservedMemoryBytes = 5 << 30 }
    #expect(Self.forecast(large).shortfalls.map(\.service) == [.web])
  }

  @Test("another stack's tasks compete for the room that a zone's loss leaves")
  func competition() {
    var service = Service(name: "web", template: TaskTemplate(image: "web:1"))
    service.template.resources.reservedMemoryBytes = 2 << 30
    var scene = Scene(nodes: ["a1", "b1"]) { if $0.name == "b1" { $0.memoryBytes = 2 << 30 } }
    scene.silence("b1")
    scene.pass(.seconds(60))
    scene.accept(
      .deploy(Stack(name: "blog", services: [service])), .deploy(Stack(name: "shop", services: [service])))
    scene.settle()
    scene.speak("b1")
    scene.settle()
    let impacts = Forecast(stack: "shop", in: scene.state).impacts(ofLosing: "a", keepsQuorum: true)
    #expect(impacts.map(\.impact) == [.stops(reason: "a1 is lost, b1 does not have enough free memory")])
  }

  @Test("a global service lacks the task on a node where another service has its host port")
  func takenPort() {
    var first = Service(name: "proxy", template: TaskTemplate(image: "proxy:1"))
    first.template.ports = [Port(target: 80, published: 80)]
    first.template.ports[0].mode = .host
    var second = first
    second.name = "web"
    second.mode = .global
    #expect(
      Self.forecast(.deploy(Stack(name: "shop", services: [first, second]))).shortfalls.map(\.reason)
        == ["1 of 2 tasks: a1 has its port 80 in use by shop/proxy"])
  }

  @Test("a task stops first if the load balancer is to take its host port, and the forecast says so")
  func hostPortGivenUp() {
    func deploy(_ mode: Port.Mode) -> Intent {
      .deploy(.replicated(1), update: UpdatePolicy(order: .startFirst)) {
        $0.template.ports = [Port(target: 80, published: 8_080)]
        $0.template.ports[0].mode = mode
      }
    }
    var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)
    scene.accept(deploy(.host))
    scene.settle()
    let former = scene.state
    scene.accept(deploy(.balanced))
    #expect(Forecast(stack: "shop", in: scene.state, after: former).downtimes.map(\.kind) == [.allTasks])
    let intents = scene.act()
    #expect(intents.removed == former.tasks.keys && intents.added.isEmpty)
  }

  @Test("an update of many replicas, one at a time, is followed to its end")
  func manyReplicas() {
    var scene = Scene(nodes: ["a1", "b1"])
    scene.accept(.deploy(.replicated(120)))
    scene.settle()
    let former = scene.state
    scene.accept(.deploy(image: "web:2", .replicated(120)))
    let forecast = Forecast(stack: "shop", in: scene.state, after: former)
    #expect(forecast.downtimes.isEmpty && forecast.shortfalls.isEmpty)
    #expect(forecast.state.tasks.values.map(\.revision) == Array(repeating: scene.revision, count: 120))
  }

  @Test("a new service is placed before an update stops a task")
  func newServiceBesideUpdate() {
    var scene = Scene(nodes: ["a1", "b1"])
    var web = Service(name: "web", template: TaskTemplate(image: "web:1"))
    scene.accept(.deploy(Stack(name: "shop", services: [web])))
    scene.settle()
    web.template.image = "web:2"
    let worker = Service(name: "worker", template: TaskTemplate(image: "worker:1"))
    scene.accept(.deploy(Stack(name: "shop", services: [web, worker])))
    let placed = Forecast(stack: "shop", in: scene.state).state
    #expect(placed.tasks(of: ServiceName(stack: "shop", service: "worker")).map(\.node) == ["b1"])
  }

  @Test("nothing restarts without a quorum")
  func quorum() {
    let impacts = Self.forecast(.deploy(.replicated(1))).impacts(ofLosing: "a", keepsQuorum: false)
    #expect(
      impacts.map(\.impact) == [.stops(reason: "the remaining managers have no quorum to reschedule it")])
  }

  @Test("tasks without room are counted, and running ones only once", arguments: [false, true])
  func shortfall(isRunning: Bool) {
    let large = Intent.deploy(.replicated(3)) { $0.template.resources.reservedMemoryBytes = 3 << 30 }
    #expect(
      Self.forecast(large, isRunning: isRunning).shortfalls.map(\.reason)
        == ["1 of 3 tasks: a1 does not have enough free memory, b1 does not have enough free memory"])
  }
}
