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

  @Test(
    "a task stays on a node that no longer fits its constraints",
    arguments: [Service.Mode.replicated(1), .global])
  mutating func relabelled(mode: Service.Mode) {
    scene.accept(.label(LabelChange(node: "a1", set: [Setting("loader", "yes")])))
    scene.accept(
      .deploy(mode) {
        $0.restart.condition = .none
        $0.placement.constraints = [Constraint(attribute: .label("loader"), isEqual: true, value: "yes")]
      })
    scene.settle()
    let before = scene.tasks
    scene.accept(.label(LabelChange(node: "a1", set: [Setting("loader", "no")])))
    if mode != .global { scene.accept(.label(LabelChange(node: "b1", set: [Setting("loader", "yes")]))) }
    for _ in 0..<3 { scene.act(after: .seconds(30)) }
    #expect(scene.places == ["a1"] && scene.tasks == before)
  }

  @Test("tasks are not spread again over the zones, even with `start-first`")
  mutating func unbalanced() {
    scene.accept(.drain(node: "b1"))
    scene.accept(.deploy(update: UpdatePolicy(order: .startFirst)) { $0.restart.condition = .none })
    scene.settle()
    let before = scene.tasks
    scene.accept(.activate(node: "b1"))
    for _ in 0..<10 { scene.act(after: .seconds(120)) }
    #expect(scene.places == ["a1", "a1"] && scene.tasks == before)
  }

  @Test("a move of its volume fails while the task runs")
  mutating func volumeMove() throws {
    scene.change(.stateful { $0.restart.condition = .none })
    let before = scene.tasks
    scene.accept(.volume(.move(.web, to: "b1")))
    var step = VolumeStepReport(id: try #require(scene.state.volumeMoves[.web]).stepID)
    step.outcome = BackupOutcome(.succeeded, "")
    scene.volumeSteps = [step]
    scene.settle()
    #expect(scene.state.volumeMoves[.web]?.outcome?.verdict == .failed && scene.tasks == before)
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

  @Test("a task with a health check stays when its label moves, until the service is restarted")
  mutating func relabelledServer() {
    scene.accept(.label(LabelChange(node: "a1", set: [Setting("loader", "yes")])))
    scene.accept(
      .deploy(.replicated(1)) {
        $0.restart.condition = .none
        $0.template.healthcheck = Healthcheck(test: ["CMD", "true"])
        $0.placement.constraints = [Constraint(attribute: .label("loader"), isEqual: true, value: "yes")]
      })
    scene.settle()
    let before = scene.tasks
    scene.accept(.label(LabelChange(node: "a1", set: [Setting("loader", "no")])))
    scene.accept(.label(LabelChange(node: "b1", set: [Setting("loader", "yes")])))
    for _ in 0..<3 { scene.act(after: .seconds(30)) }
    #expect(scene.tasks == before)
    scene.accept(.restart(.web))
    scene.settle()
    #expect(scene.places == ["b1"])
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
