import Cluster
import Control
import Testing
import Timing

@Suite("A single replica that must not run twice stops before its replacement starts")
struct OverlapTests {
  private static let obstacles = [OverlapObstacle.stopFirst, .noPort]

  private var scene = Scene(nodes: ["a1", "b1"]) { $0.isManager = true }

  /// The task runs on a1, and its check takes up to 40 s to fail.
  private mutating func serve(with obstacle: OverlapObstacle?, _ change: (inout Service) -> Void = { _ in })
    -> DesiredTask
  {
    scene.programsListen = obstacle != .noPort
    scene.accept(
      .deploy(.replicated(1)) {
        $0.template.healthcheck = Healthcheck(
          test: ["CMD", "true"], interval: .seconds(5), timeout: .seconds(5), retries: 4)
        $0.update.isStopFirstWritten = obstacle == .stopFirst
        change(&$0)
      })
    scene.settle()
    return scene.task(1)
  }

  private mutating func lose(_ node: String) {
    scene.silence(node)
    #expect(scene.act(after: .seconds(10)) == [.health(node: node, .lost)])
  }

  @Test(
    "after a failed check it is replaced in one step, on the node that waits for its exit",
    arguments: obstacles,
    [false, true])
  mutating func failedCheck(obstacle: OverlapObstacle, isHung: Bool) {
    let task = serve(with: obstacle)
    scene.onceHealthy = [task.id]
    if isHung { scene.hung = [task.id] }
    scene.phases[task.id] = .unhealthy
    #expect(scene.act() + scene.act(after: .seconds(isHung ? 2 : 39)) == [])
    let intents = scene.act(after: .seconds(1))
    #expect(intents.removed == [task.id] && intents.added.map(\.node) == ["a1"])
  }

  @Test(
    "a drain fills its slot only after its container has exited, also under a new leader",
    arguments: obstacles)
  mutating func drain(obstacle: OverlapObstacle) {
    let task = serve(with: obstacle)
    scene.accept(.drain(node: "a1"))
    #expect(scene.act() == [.assign(remove: [task.id], add: [])])
    scene.orphans = [TaskReport(task: task.id, name: task.containerName, phase: .starting)]
    #expect(scene.act(after: .seconds(6)) == [])
    scene.controllers = Controllers()
    scene.unreported = ["a1"]
    #expect(scene.act().added == [])
    scene.unreported = []
    scene.orphans = []
    #expect(scene.act().added.map(\.node) == ["b1"])
  }

  @Test("a drain leaves it running while no other node takes it", arguments: obstacles)
  mutating func nowhereElse(obstacle: OverlapObstacle) {
    _ = serve(with: obstacle)
    scene.accept(.drain(node: "b1"), .drain(node: "a1"))
    #expect(scene.act() + scene.act(after: .seconds(60)) == [])
  }

  @Test(
    "a replica that listens on a port, or says start-first, moves without downtime", arguments: [false, true])
  mutating func mayOverlap(listens: Bool) {
    _ = serve(with: listens ? nil : .noPort) { if !listens { $0.update.order = .startFirst } }
    scene.accept(.drain(node: "a1"))
    let intents = scene.act()
    #expect(intents.removed == [] && intents.added.map(\.node) == ["b1"])
  }

  @Test(
    "on a lost node that another one reaches, it stays until an operator drains the node",
    arguments: obstacles,
    [false, true])
  mutating func lostButReached(obstacle: OverlapObstacle, isHeard: Bool) {
    _ = serve(with: obstacle)
    if isHeard { scene.unheard["b1"] = [] } else { scene.reached["b1"] = ["a1"] }
    lose("a1")
    #expect(scene.act() + scene.act(after: .seconds(600)) == [])
    #expect(scene.controllers.problems.contains { $0.message.encoded.contains("must not run twice") })
    scene.accept(.drain(node: "a1"))
    #expect(scene.act().added.map(\.node) == ["b1"])
  }

  @Test(
    "on a node that nobody reaches, it is replaced, and stopped when that node returns", arguments: obstacles)
  mutating func unreached(obstacle: OverlapObstacle) {
    let task = serve(with: obstacle)
    scene.reached["b1"] = []
    scene.unheard["b1"] = ["a1"]
    lose("a1")
    #expect(scene.act().added.map(\.node) == ["b1"])
    scene.phases[scene.task(1).id] = .starting
    scene.speak("a1")
    #expect((scene.act() + scene.act()).removed == [task.id])
  }
}
