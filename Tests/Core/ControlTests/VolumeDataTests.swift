import Cluster
import Control
import Testing
import Timing

@Suite("The leader's decisions about volumes' backups and moves")
struct VolumeDataTests {
  private var scene = Scene(nodes: ["a1", "b1"])
  private let store = ServiceName(stack: "shop", service: "store")
  private var run: BackupRun? { scene.state.volumes["shop/data"]?.backups.run }

  init() throws {
    scene.stampsProposals = true
    var service = Service(name: "store", template: TaskTemplate(image: "store:1"))
    service.template.mounts = [Mount(kind: .volume(driverOptions: []), source: "shop_data", target: "/data")]
    var stack = Stack(name: "shop", services: [service])
    let settings = BackupSettings(repository: "/backups", schedule: try Schedule("@yearly"))
    stack.volumes = [VolumeSpecification(name: "data", source: "shop_data", backup: settings)]
    stack.volumes?[0].procedure.stops = true
    stack.volumes?[0].procedure.timeLimit = .seconds(60)
    scene.accept(.deploy(stack))
    scene.settle()
  }

  private mutating func complete(_ step: String?) {
    var report = VolumeStepReport(id: step ?? "")
    report.outcome = BackupOutcome(.succeeded, "")
    scene.volumeSteps = [report]
    scene.act()
  }

  @Test("the first backup begins after 30 s, and its stop ends at the time limit")
  mutating func timeLimit() {
    scene.act(after: .seconds(29))
    #expect(run == nil)
    scene.act(after: .seconds(2))
    complete(run?.stepID)
    scene.act()
    scene.act(after: .seconds(59))
    #expect(run?.phase == .lastPass && scene.state.tasks.isEmpty)
    scene.act()
    scene.act(after: .seconds(2))
    scene.act()
    #expect(run == nil && scene.state.tasks(of: store).map(\.node) == ["a1"])
  }

  @Test(
    "neither new leaders nor their wall clocks change a time limit", arguments: [0, 3_600_000, -3_600_000])
  mutating func newLeaders(clockStep: Int64) {
    scene.accept(.volume(.backup("shop/data", .begin(BackupRequest(.backup)))))
    complete(run?.stepID)
    for seconds in [60, 45, 30, 15] {
      #expect(scene.state.operations.first?.deadline?.remaining == .seconds(seconds))
      scene.controllers = Controllers()
      scene.wallClockOrigin += clockStep
      scene.act()
      scene.act(after: .seconds(15))
    }
    #expect(run == nil)
  }

  @Test("a move succeeds only when its service serves", arguments: [true, false])
  mutating func start(serves: Bool) throws {
    scene.accept(.volume(.move(store, to: "b1")))
    for _ in 1...4 { complete(scene.state.volumeMoves[store]?.stepID) }
    for _ in 1...2 { scene.act(after: .seconds(10)) }
    #expect(scene.state.volumeMoves[store]?.phase == .starting)
    for _ in 1...6 {
      for task in scene.state.tasks.keys {
        scene.phases[task] = serves ? .serving : .ended(succeeded: false, message: "exit code 1")
      }
      scene.act(after: .seconds(6))
    }
    let outcome = try #require(scene.state.volumeMoves[store]?.outcome)
    #expect(
      outcome.verdict == (serves ? .succeeded : .failed) && scene.state.pins.pinnedNode(of: store) == "b1")
    #expect(serves || outcome.message.encoded.contains("`tercet move shop/store a1`"))
  }

  @Test(
    "replicas that a restore has stopped return to a drained node only if no other takes them",
    arguments: [["b1"], ["a1", "b1"]])
  mutating func returning(drained: [String]) throws {
    let services = scene.state.services.declared(inStack: "shop")
    let web = Service(name: "web", template: TaskTemplate(image: "web:1"), mode: .replicated(2))
    var stack = Stack(name: "shop", services: services + [web])
    stack.volumes = scene.state.volumes.specifications(ofStack: "shop")
    scene.accept(.deploy(stack))
    scene.settle()
    scene.accept(.volume(.backup("shop/data", .begin(BackupRequest(.restore)))))
    complete(run?.stepID)
    #expect(scene.state.tasks.isEmpty && scene.state.operations.first?.nodes == ["a1", "b1"])
    for node in drained { scene.accept(.drain(node: node)) }
    scene.accept(.volume(.backup("shop/data", .cancel)))
    scene.settle()
    #expect(scene.places.sorted() == ["a1", drained.count == 1 ? "a1" : "b1"])
    #expect(scene.state.tasks(of: store).count == 1 && scene.state.servicesReturning(to: "b1").isEmpty)
  }

  @Test("a task that a stop-first rollout has ended returns to its drained node")
  mutating func rollout() throws {
    let old = scene.state.tasks.keys
    scene.accept(.restart(store), .assign(remove: old, add: []), .drain(node: "a1"))
    scene.settle()
    #expect(scene.state.tasks(of: store).map(\.node) == ["a1"])
  }

  @Test("the last pass waits until the container has ended")
  mutating func orphan() {
    scene.accept(.volume(.backup("shop/data", .begin(BackupRequest(.backup)))))
    scene.orphans = scene.state.tasks.values.map {
      TaskReport(task: $0.id, name: $0.containerName, phase: .starting)
    }
    complete(run?.stepID)
    scene.act()
    #expect(run?.phase == .stopping)
    scene.orphans = []
    scene.act()
    #expect(run?.phase == .lastPass)
  }

  @Test("a move whose new node is lost while the service is stopped starts it on the old one")
  mutating func lostReceiver() {
    scene.accept(.volume(.move(store, to: "b1")))
    for _ in 1...2 { complete(scene.state.volumeMoves[store]?.stepID) }
    #expect(scene.state.tasks.isEmpty)
    scene.silence("b1")
    scene.pass(.seconds(31))
    scene.settle()
    #expect(scene.state.volumeMoves[store]?.outcome?.verdict == .failed)
    #expect(scene.state.tasks(of: store).map(\.node) == ["a1"])
  }
}
