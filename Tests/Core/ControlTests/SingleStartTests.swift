import Cluster
import Control
import Testing
import Timing

@Suite("Tasks that start once")
struct SingleStartTests {
  private var scene = Scene(nodes: ["a1", "b1"])

  private mutating func start(_ mode: Service.Mode = .replicated(1)) -> [DesiredTask] {
    scene.accept(.deploy(mode) { $0.restart.condition = .none })
    scene.settle()
    return scene.tasks
  }

  @Test("a task is not started elsewhere when its node is lost, until the service is restarted")
  mutating func lost() {
    let before = start()
    scene.silence("a1")
    for _ in 0..<3 { scene.act(after: .seconds(30)) }
    #expect(scene.state.nodes["a1"]?.health == .lost && scene.tasks == before)
    scene.accept(.restart(.web))
    scene.settle()
    #expect(scene.places == ["b1"] && scene.task(1).revision == scene.revision)
  }

  @Test(
    "a task stays on a node that is drained and switched off",
    arguments: [Service.Mode.replicated(1), .global])
  mutating func drained(mode: Service.Mode) {
    let before = start(mode)
    scene.accept(.drain(node: "a1"))
    #expect(scene.reconcile() == [])
    scene.silence("a1")
    for _ in 0..<3 { scene.act(after: .seconds(30)) }
    #expect(scene.tasks == before)
  }

  @Test("a server that is never restarted still moves from a lost or drained node", arguments: [true, false])
  mutating func server(isLost: Bool) {
    scene.accept(
      .deploy(.replicated(1)) {
        $0.restart.condition = .none
        $0.template.healthcheck = Healthcheck(test: ["CMD", "true"])
      })
    scene.settle()
    #expect(scene.places == ["a1"])
    if isLost { scene.silence("a1") } else { scene.accept(.drain(node: "a1")) }
    for _ in 0..<3 { scene.act(after: .seconds(30)) }
    #expect(scene.tasks.contains { $0.node == "b1" })
  }

  @Test("an unhealthy task is not replaced")
  mutating func unhealthy() {
    let before = start()
    scene.phases[before[0].id] = .unhealthy
    for _ in 0..<3 { scene.act(after: .seconds(30)) }
    #expect(scene.tasks == before)
  }

  @Test("a one-off container is no task, and ends when its node has been without it for 30 s")
  mutating func oneOff() {
    scene.accept(.deploy(.replicated(0)), .oneOff(.run(.web, node: "a1")))
    let ids = scene.state.oneOffs.keys
    scene.oneOffs = ids
    for _ in 0..<2 { #expect(scene.reconcile(after: .seconds(60)) == []) }
    scene.oneOffs = []
    scene.engineless = ["a1"]
    for _ in 0..<2 { #expect(scene.reconcile(after: .seconds(60)) == []) }
    scene.engineless = []
    #expect(scene.reconcile() == [])
    #expect(scene.act(after: .seconds(30)) == [.oneOff(.end(ids))])
    #expect(scene.state.oneOffs.isEmpty)
  }
}
