import Cluster
import Control
import Testing
import Timing

@Suite("The search for a new volume's data")
struct VolumeSearchTests {
  /// The scheduler would choose a1 for a new task.
  private static func scene(filled: String...) -> Scene {
    var scene = Scene(nodes: ["a1", "b1", "b2"])
    for node in filled { scene.filledVolumes[node] = ["shop_data"] }
    return scene
  }

  private static func problem(in scene: Scene) -> String? {
    scene.controllers.problems.first { $0.code == .volumeUnlocated }?.message.encoded
  }

  @Test("a service starts at its data, also if it only reads", arguments: [false, true])
  func found(isReadOnly: Bool) {
    var scene = Self.scene(filled: "b2")
    scene.change(.stateful { $0.template.mounts[0].isReadOnly = isReadOnly })
    #expect(scene.places == ["b2"] && scene.state.pins.pinnedNode(of: .web) == "b2")
  }

  @Test("a volume that no node has is placed by the scheduler, without a problem meanwhile")
  func new() {
    var scene = Self.scene()
    scene.accept(.stateful())
    #expect(scene.act().added == [] && scene.controllers.problems == [])
    scene.settle()
    #expect(scene.places == ["a1"])
  }

  @Test("a stack's other new services are placed with the volume's service, unless a node stays silent")
  func order() {
    let stack = Intent.services(
      .stateful("app"), Service(name: "web", template: TaskTemplate(image: "web:1")))
    var scene = Self.scene()
    scene.change(stack)
    #expect(scene.state.tasks.values.map(\.node) == ["a1", "b1"] && scene.places == ["b1"])
    scene = Self.scene()
    scene.lose("b2")
    scene.change(stack)
    scene.act(after: .seconds(11))
    #expect(scene.state.tasks.values.map(\.service) == [.web])
  }

  @Test("with data on two nodes nothing starts until an operator chooses")
  func ambiguous() {
    var scene = Self.scene(filled: "a1", "b2")
    scene.change(.stateful())
    #expect(scene.places == [] && Self.problem(in: scene)?.contains("a1 and b2") == true)
    #expect(scene.apply(.oneOff(.run(.web, node: "b1"))).isRefused)
    scene.change(.volume(.accept(source: "shop_data", node: "b2")))
    #expect(scene.places == ["b2"] && Self.problem(in: scene) == nil)
  }

  @Test("an operator may choose before the first deploy")
  func acceptedFirst() {
    var scene = Self.scene(filled: "a1", "b2")
    scene.change(.volume(.accept(source: "shop_data", node: "b2")), .stateful())
    #expect(scene.places == ["b2"])
  }

  @Test("constraints choose among copies, and never lead to an empty volume")
  func constraints() {
    var scene = Self.scene(filled: "a1", "b2")
    scene.change(.services(.stateful("web", zone: "b")))
    #expect(scene.places == ["b2"])
    scene = Self.scene(filled: "b2")
    scene.change(.services(.stateful("web", zone: "a")))
    #expect(scene.places == [])
  }

  @Test("files that are only read and on every node pin nothing")
  func everywhere() {
    var scene = Self.scene(filled: "a1", "b1", "b2")
    scene.change(.stateful { $0.template.mounts[0].isReadOnly = true })
    scene.lose("a1")
    #expect(scene.places == ["b1"])
  }

  @Test("replicas that only read run at the only copy, and anywhere if every node has one")
  func readingReplicas() {
    let readers = Intent.stateful {
      $0.mode = .replicated(2)
      $0.template.mounts[0].isReadOnly = true
    }
    var scene = Self.scene(filled: "b2")
    scene.change(readers)
    #expect(scene.places == ["b2", "b2"])
    #expect(scene.controllers.problems.map(\.code) == [.replicasShareVolume])
    scene = Self.scene(filled: "a1", "b1", "b2")
    scene.change(readers)
    #expect(scene.places == ["a1", "b1"] && scene.controllers.problems == [])
  }

  @Test(
    "a volume that cannot be read counts as data, unless every node has it",
    arguments: [(["b2"], VolumeSearch.Verdict.found(node: "b2")), (["a1", "b1", "b2"], .anywhere)])
  func unreadable(nodes: [String], verdict: VolumeSearch.Verdict) throws {
    var scene = Self.scene()
    scene.accept(.stateful())
    let search = try #require(scene.state.storage.searches.first)
    #expect(search.verdict { nodes.contains($0) ? .unreadable : .empty } == verdict)
  }

  @Test("a lost node's silence is no evidence that it has no data")
  func silence() {
    var scene = Self.scene(filled: "b2")
    scene.lose("b2")
    scene.change(.stateful())
    scene.act(after: .seconds(11))
    #expect(scene.places == [] && Self.problem(in: scene)?.contains("may have data on b2") == true)
    scene.speak("b2")
    scene.settle()
    #expect(scene.places == ["b2"])
  }

  @Test("a volume that is filled while its service has no replica is found")
  func filledLater() {
    var scene = Self.scene()
    scene.change(.stateful { $0.mode = .replicated(0) })
    scene.filledVolumes["b1"] = ["shop_data"]
    scene.lose("b2")
    scene.change(.scale(.web, replicas: 1))
    #expect(scene.places == ["b1"])
  }

  @Test("an update that adds a volume keeps its old task while the volume's node is unknown")
  func update() {
    var scene = Self.scene(filled: "b1", "b2")
    scene.change(.stateful { $0.template.mounts = [] })
    let tasks = scene.tasks
    scene.change(.stateful())
    #expect(scene.tasks == tasks)
    scene.change(.volume(.accept(source: "shop_data", node: "b2")))
    #expect(scene.places == ["b2"])
  }

  @Test("a job's first run goes to the data")
  func job() {
    var scene = Self.scene(filled: "b2")
    scene.accept(.stateful { $0.job = Job(runsOnDeploy: true) })
    for _ in 1...5 { scene.act(after: .seconds(1)) }
    #expect(scene.places == ["b2"])
  }

  @Test("a volume is forgotten only while nothing needs it, and is then new")
  func forgotten() {
    var scene = Self.scene(filled: "b2")
    scene.change(.stateful())
    #expect(scene.apply(.volume(.forget(source: "shop_data"))).isRefused)
    scene.filledVolumes = [:]
    scene.change(.remove(stack: "shop"), .volume(.forget(source: "shop_data")), .stateful())
    #expect(scene.places == ["a1"])
  }
}
