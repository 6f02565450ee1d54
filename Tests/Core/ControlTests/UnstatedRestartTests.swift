import Cluster
import Control
import Testing
import Timing

@Suite("A service whose file does not say whether to restart it")
struct UnstatedRestartTests {
  private static let unstated = Intent.deploy(.replicated(1)) { $0.restart.isUnstated = true }

  private var scene = Scene(nodes: ["a1", "b1"])

  /// Returns whether the task was replaced after its exit.
  private mutating func isReplaced(afterSuccess succeeded: Bool) -> Bool {
    let task = scene.task(1)
    scene.phases[task.id] = .ended(succeeded: succeeded, message: "it exited")
    for _ in 0..<4 { scene.act(after: .seconds(30)) }
    return scene.task(1).id != task.id
  }

  @Test(
    "after a success it waits with a problem, until the file chooses",
    arguments: [RestartPolicy.Condition.any, .none])
  mutating func waits(choice: RestartPolicy.Condition) {
    scene.change(Self.unstated)
    #expect(scene.apply(Self.unstated) == .unchanged)
    let task = scene.task(1)
    let wasReplaced = isReplaced(afterSuccess: true)
    #expect(!wasReplaced && scene.controllers.problems.map(\.code) == [.restartUnstated])
    scene.accept(.deploy(.replicated(1)) { $0.restart.condition = choice })
    for _ in 0..<2 { scene.act(after: .seconds(1)) }
    #expect((scene.task(1).id != task.id) == (choice == .any) && scene.controllers.problems == [])
  }

  @Test("it is restarted after a failure, and fails over")
  mutating func worker() {
    scene.change(Self.unstated)
    let wasReplaced = isReplaced(afterSuccess: false)
    #expect(wasReplaced && !scene.state.startsOnce(.web))
    scene.settle()
    let node = scene.task(1).node
    scene.lose(node)
    #expect(scene.task(1).node != node)
  }

  @Test("a service that was deployed before keeps its restarts")
  mutating func deployedBefore() {
    scene.change(.deploy(.replicated(1)))
    #expect(scene.apply(Self.unstated) == .unchanged)
    let wasReplaced = isReplaced(afterSuccess: true)
    #expect(wasReplaced)
  }
}
