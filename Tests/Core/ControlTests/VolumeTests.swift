import Cluster
import Control
import Testing
import Timing

@Suite("Services with local volumes")
struct VolumeTests {
  /// `shop/web` runs on b1, although the scheduler would choose a1 for a new task.
  private static func scene(level: FeatureLevel = .current, _ deployment: Intent = .stateful()) -> Scene {
    var scene = Scene(nodes: ["a1", "b1"], level: level)
    scene.accept(.drain(node: "a1"), deployment)
    scene.settle()
    scene.change(.activate(node: "a1"))
    return scene
  }

  @Test("a single replica waits for its lost node")
  func nodeLoss() {
    var scene = Self.scene()
    let before = scene.tasks
    scene.lose("b1")
    #expect(
      scene.controllers.problems.map(\.message.encoded).contains(
        "no node for a task of shop/web: a1 does not hold its data, b1 is lost"))
    scene.speak("b1")
    scene.settle()
    #expect(scene.tasks == before)
  }

  @Test("it keeps running on a drained node until it is labelled movable")
  func drain() {
    var scene = Self.scene()
    scene.change(.drain(node: "b1"))
    #expect(scene.places == ["b1"])
    scene.change(.stateful { $0.labels = [Setting("tercet.movable", "true")] })
    #expect(scene.places == ["a1"])
    scene.change(.stateful())
    #expect(scene.state.pins.pinnedNode(of: .web) == "a1")
  }

  @Test("a crash loop does not move it")
  func crashLoop() {
    var scene = Self.scene()
    for _ in 1...5 {
      scene.phases[scene.task(1).id] = .ended(succeeded: false, message: "crashed")
      #expect((scene.act() + scene.act(after: .seconds(5))).added.map(\.node) == ["b1"])
    }
  }

  @Test("an update does not move it", arguments: [UpdatePolicy.Order.stopFirst, .startFirst])
  func update(order: UpdatePolicy.Order) {
    var scene = Self.scene()
    scene.change(
      .stateful {
        $0.template.user = "other"
        $0.update.order = order
      })
    #expect(scene.places == ["b1"] && scene.task(1).revision == scene.revision)
  }

  @Test(
    "the node is remembered without a task, from before an upgrade too",
    arguments: [Intent.scale(.web, replicas: 0), .remove(stack: "shop")])
  func withoutTask(ending: Intent) {
    var scene = Self.scene(level: FeatureLevel(rawValue: 6))
    scene.change(.raise(.current), ending)
    scene.lose("b1")
    scene.change(.stateful())
    #expect(scene.places == [])
    scene.speak("b1")
    scene.settle()
    #expect(scene.places == ["b1"])
  }

  @Test("a move that is under way when the service becomes pinned is taken back")
  func moveUnderWay() {
    var scene = Self.scene(.stateful { $0.labels = [Setting("tercet.movable", "true")] })
    scene.silence("b1")
    scene.act(after: .seconds(3))
    scene.act()
    #expect(scene.places == ["b1", "a1"])
    scene.change(.stateful())
    #expect(scene.places == ["b1"])
  }

  @Test("scaling down to one keeps the task with the data, and starts no second one beside it")
  func scaleDown() {
    var scene = Self.scene(level: .minimum)
    let first = scene.task(1)
    scene.change(.scale(.web, replicas: 3), .raise(.current))
    scene.phases[first.id] = .starting
    scene.accept(.scale(.web, replicas: 1))
    #expect(scene.act().added == [])
    scene.settle()
    #expect(scene.tasks == [first])
  }

  @Test("a release moves it once, and pins it to the new node")
  func release() {
    var scene = Self.scene()
    scene.change(.release(.web, from: "b1"))
    #expect(scene.places == ["a1"])
    #expect(scene.apply(.release(.web, from: "b1")).isRefused)
    scene.change(.release(.web, from: "a1"))
    scene.lose("b1")
    #expect(scene.places == ["b1"])
  }

  @Test(
    "a node is forgotten only after its services are released or removed",
    arguments: [Intent.release(.web, from: "b1"), .remove(stack: "shop")])
  func forget(remedy: Intent) {
    var scene = Self.scene()
    scene.change(.scale(.web, replicas: 0))
    scene.lose("b1")
    #expect(scene.apply(.forget(node: "b1")).isRefused)
    scene.change(remedy, .forget(node: "b1"), .stateful())
    #expect(scene.places == ["a1"])
  }

  @Test("services that share a volume start together and are released together")
  func shared() {
    var scene = Scene(nodes: ["a1", "b1"])
    scene.change(.services(.stateful("web"), .stateful("worker")))
    #expect(scene.state.tasks.values.map(\.node) == ["a1", "a1"])
    scene.change(.release(.web, from: "a1"))
    #expect(scene.state.tasks.values.map(\.node) == ["b1", "b1"])
  }

  @Test(
    "constraints decide where sharing services go",
    arguments: [(nil, "b1"), ("a", "a1")] as [(String?, String)])
  func sharedWithConstraints(zone: String?, node: String) {
    var scene = Scene(nodes: ["a1", "b1"])
    scene.change(.services(.stateful("web", zone: zone), .stateful("worker", zone: "b")))
    #expect(scene.state.tasks.values.map(\.node) == [node, "b1"])
  }

  @Test("a chain of volumes starts on the node that fits its last service")
  func chain() {
    var first = Service.stateful("a")
    var middle = Service.stateful("b")
    var last = Service.stateful("c", zone: "b")
    first.template.mounts[0].isReadOnly = true
    last.template.mounts[0].source = "shop_logs"
    last.template.mounts[0].target = "/logs"
    middle.template.mounts += last.template.mounts
    var scene = Scene(nodes: ["a1", "b1"])
    scene.change(.services(first, middle, last))
    #expect(scene.state.tasks.values.map(\.node) == ["b1", "b1", "b1"])
  }

  @Test("the old version is kept up while the new one's volumes are on two nodes")
  func split() {
    var web = Service.stateful("web")
    var files = Service.stateful("files")
    files.template.mounts[0].source = "shop_files"
    files.template.mounts[0].target = "/files"
    var scene = Self.scene()
    scene.change(.services(web, files))
    func tasks() -> [DesiredTask] { scene.state.tasks(of: .web) }
    let old = tasks()[0]
    web.template.mounts += files.template.mounts
    scene.change(.services(web, files))
    #expect(tasks() == [old] && scene.controllers.problems.contains { $0.code == .volumesSplit })
    for _ in 1...3 {
      scene.phases[tasks()[0].id] = .ended(succeeded: false, message: "crashed")
      #expect((scene.act() + scene.act(after: .seconds(5))).added.map(\.revision) == [old.revision])
    }
    scene.change(.scale(.web, replicas: 0))
    #expect(tasks() == [])
  }

  @Test("a renamed service finds its volume")
  func renamed() {
    var scene = Self.scene()
    scene.change(.services(.stateful("site")))
    #expect(scene.state.tasks.values.map(\.node) == ["b1"])
  }

  @Test("replicas return to their previous nodes unless that harms the spread over zones")
  func replicas() {
    var scene = Self.scene(.stateful { $0.labels = [Setting("tercet.movable", "true")] })
    scene.change(.scale(.web, replicas: 2), .scale(.web, replicas: 0), .scale(.web, replicas: 2))
    #expect(scene.places == ["b1", "a1"])
    scene.change(.drain(node: "a1"))
    #expect(scene.places == ["b1", "b1"])
    scene.change(.scale(.web, replicas: 0), .activate(node: "a1"), .scale(.web, replicas: 2))
    #expect(scene.places == ["b1", "a1"])
  }
}

extension Service {
  /// One replica with the volume `shop_data`.
  static func stateful(_ name: String, zone: String? = nil) -> Service {
    var service = Service(name: name, template: TaskTemplate(image: "web:1"))
    service.template.mounts = [Mount(kind: .volume(driverOptions: []), source: "shop_data", target: "/data")]
    if let zone { service.placement.constraints = [Constraint(attribute: .zone, isEqual: true, value: zone)] }
    return service
  }
}

extension Intent {
  static func services(_ services: Service...) -> Intent { .deploy(Stack(name: "shop", services: services)) }

  static func stateful(_ change: (inout Service) -> Void = { _ in }) -> Intent {
    var service = Service.stateful("web")
    change(&service)
    return .services(service)
  }
}

extension Scene {
  /// Commits each intent and lets the controllers finish; all nodes have the image.
  mutating func change(_ intents: Intent...) {
    for node in state.nodes.keys { images[node] = [ImageReport(image: "web:1", failure: nil)] }
    for intent in intents {
      accept(intent)
      settle()
    }
  }

  mutating func lose(_ node: String) {
    silence(node)
    pass(.seconds(8))
    settle()
  }
}
