import Cluster
import Control
import Testing
import Timing

@Suite("Replicas with a named volume")
struct VolumeReplicaTests {
  private static let refusal = Outcome.refused(
    .coded(.replicasWouldSplit(service: .web, volume: "shop_data")))
  private static let onB = [Constraint(attribute: .hostname, isEqual: true, value: "b1")]

  private static func replicas(_ count: Int = 2, _ change: (inout Service) -> Void = { _ in }) -> Intent {
    .stateful {
      $0.mode = .replicated(count)
      change(&$0)
    }
  }

  /// The previous release has placed the replicas.
  private static func upgraded(nodes: [String] = ["a1", "b1"], _ deployment: Intent = replicas()) -> Scene {
    var scene = Scene(nodes: nodes, level: .minimum)
    scene.change(deployment, .raise(.current))
    return scene
  }

  private static func hasProblem(_ scene: Scene) -> Bool {
    scene.controllers.problems.contains { $0.code == .replicasShareVolume && $0.subject == "shop/web" }
  }

  @Test("a second replica is refused, and nothing changes", arguments: [["a1"], ["a1", "b1"]])
  func secondReplica(nodes: [String]) {
    var scene = Scene(nodes: nodes)
    #expect(scene.apply(Self.replicas()) == Self.refusal)
    #expect(scene.state.stacks.isEmpty && scene.state.localVolumes.isEmpty)
    scene.change(.stateful())
    let before = scene.state.services
    var edited = Service.stateful("web")
    edited.mode = .replicated(2)
    let edit = Edit(
      .service(edited, stack: "shop", login: nil, restarts: false),
      version: scene.state.version(ofService: .web))
    for intent in [Self.replicas(), .scale(.web, replicas: 2), .edit(edit)] {
      #expect(scene.apply(intent) == Self.refusal)
      #expect(scene.state.services == before)
    }
  }

  @Test("constraints that fit two nodes are no choice")
  func wideConstraint() {
    var scene = Scene(nodes: ["a1", "a2", "b1"])
    let zone = [Constraint(attribute: .zone, isEqual: true, value: "a")]
    #expect(scene.apply(Self.replicas { $0.placement.constraints = zone }) == Self.refusal)
  }

  @Test("replicas that read another service's volume are refused, also if the writer comes later")
  func readers() {
    var reader = Service.stateful("web")
    reader.mode = .replicated(2)
    reader.template.mounts[0].isReadOnly = true
    var scene = Scene(nodes: ["a1", "b1"])
    #expect(scene.apply(.services(reader, .stateful("app"))) == Self.refusal)
    scene.change(.services(reader))
    #expect(scene.places == ["a1", "b1"])
    #expect(scene.apply(.deploy(Stack(name: "other", services: [.stateful("app")]))) == Self.refusal)
  }

  @Test(
    "the file may ask for a copy on each node",
    arguments: ["disposable", "movable", "slot", "node", "host path", "file server", "global"])
  func copies(choice: String) {
    var service = Service.stateful("web")
    service.mode = choice == "global" ? .global : .replicated(2)
    switch choice {
    case "movable": service.labels = [Setting("tercet.movable", "true")]
    case "slot": service.template.mounts[0].source = "data-{{.Task.Slot}}"
    case "node": service.template.mounts[0].source = "data-{{.Node.Hostname}}"
    case "host path": service.template.mounts = [Mount(kind: .bind, source: "/srv/data", target: "/data")]
    case "file server": service.template.mounts[0].kind = .volume(driverOptions: [Setting("type", "nfs")])
    default: break
    }
    var stack = Stack(name: "shop", services: [service])
    if choice == "disposable" {
      stack.volumes = [VolumeSpecification(name: "data", source: "shop_data", backup: nil)]
    }
    var scene = Scene(nodes: ["a1", "b1"])
    scene.change(.deploy(stack))
    #expect(scene.places.sorted() == ["a1", "b1"] && !Self.hasProblem(scene))
  }

  @Test("replicas on one node are pinned, so neither a new constraint nor a label takes them from their data")
  func pinned() {
    var scene = Scene(nodes: ["a1", "b1"])
    let labelled = [Constraint(attribute: .label("files"), isEqual: true, value: "yes")]
    scene.change(
      .label(LabelChange(node: "b1", set: [Setting("files", "yes")], remove: [])),
      Self.replicas { $0.placement.constraints = labelled })
    #expect(scene.places == ["b1", "b1"] && scene.state.pins.pinnedNode(of: .web) == "b1")
    scene.change(.label(LabelChange(node: "a1", set: [Setting("files", "yes")], remove: [])))
    scene.act(after: .seconds(600))
    scene.settle()
    #expect(scene.places == ["b1", "b1"] && Self.hasProblem(scene))
    scene.change(.label(LabelChange(node: "b1", set: [], remove: ["files"])))
    #expect(scene.places == ["b1", "b1"])
    #expect(scene.apply(.volume(.move(.web, to: "a1"))) == .accepted)
  }

  @Test("a single replica grows on its node")
  func growth() {
    var scene = Scene(nodes: ["a1", "b1"])
    scene.change(.stateful { $0.placement.constraints = Self.onB }, .scale(.web, replicas: 3))
    #expect(scene.places == ["b1", "b1", "b1"] && !Self.hasProblem(scene))
  }

  @Test("a rollback to a version with a volume takes the replicas to its data, and says so")
  func rollback() {
    var scene = Scene(nodes: ["a1", "b1"])
    scene.change(.stateful { $0.placement.constraints = Self.onB })
    scene.change(Self.replicas { $0.template.mounts = [] })
    #expect(scene.places.sorted() == ["a1", "b1"])
    scene.change(.rollBack(.web))
    #expect(scene.places == ["b1", "b1"] && Self.hasProblem(scene))
  }

  @Test("an export with undecided replicas is imported, with all of them at the data")
  func imported() {
    guard case .deploy(var stack) = Self.replicas() else { return }
    stack.isImported = true
    var scene = Scene(nodes: ["a1", "b1"])
    scene.change(.deploy(stack))
    #expect(scene.places == ["a1", "a1"] && Self.hasProblem(scene))
  }

  @Test("replicas that were split keep their tasks, fail over, roll back and shrink")
  func split() {
    var scene = Scene(nodes: ["a1", "b1"], level: .minimum)
    scene.change(Self.replicas(3), Self.replicas(3) { $0.template.user = "other" })
    let tasks = scene.tasks
    scene.change(.raise(.current))
    #expect(scene.tasks == tasks && Self.hasProblem(scene))
    #expect(scene.apply(Self.replicas(3) { $0.template.user = "other" }) == Self.refusal)
    #expect(scene.apply(.scale(.web, replicas: 4)) == Self.refusal)
    scene.change(
      .deploy(Stack(name: "other", services: [Service(name: "app", template: TaskTemplate(image: "a"))])))
    scene.change(.rollBack(.web), .scale(.web, replicas: 2))
    #expect(scene.places.sorted() == ["a1", "b1"])
    scene.lose("b1")
    #expect(scene.places == ["a1", "a1"])
  }

  @Test("a label that is removed for a while does not gather split replicas for good")
  func splitOutlastsLabel() {
    func label(_ node: String) -> Intent {
      .label(LabelChange(node: node, set: [Setting("web", "yes")], remove: []))
    }
    let labelled = [Constraint(attribute: .label("web"), isEqual: true, value: "yes")]
    var scene = Scene(nodes: ["a1", "b1"], level: .minimum)
    scene.change(
      label("a1"), label("b1"), Self.replicas { $0.placement.constraints = labelled }, .raise(.current))
    scene.change(.label(LabelChange(node: "a1", set: [], remove: ["web"])), label("a1"))
    scene.lose("b1")
    #expect(scene.state.pins.pinnedNode(of: .web) == nil && scene.places == ["a1", "a1"])
  }

  @Test("a constraint ends a split with the copy on its node")
  func splitEnds() {
    var scene = Self.upgraded()
    scene.change(Self.replicas { $0.placement.constraints = Self.onB })
    #expect(scene.places == ["b1", "b1"] && !Self.hasProblem(scene))
    #expect(scene.state.pins.pinnedNode(of: .web) == "b1")
  }

  @Test("replicas that had only one node before the upgrade stay with their data when the cluster grows")
  func oneMachine() throws {
    var scene = Self.upgraded(nodes: ["b1"])
    #expect(!Self.hasProblem(scene))
    var second = try #require(scene.state.nodes["b1"]).description
    second.name = "a1"
    second.zone = "a"
    scene.change(.register(second))
    scene.act(after: .seconds(600))
    scene.settle()
    #expect(scene.places == ["b1", "b1"] && Self.hasProblem(scene))
  }
}
