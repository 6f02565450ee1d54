import Cluster
import Control
import Testing
import Timing

@Suite("Updates whose tasks have passed only an early check")
struct EarlyPassTests {
  private var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)

  private var newTasks: [DesiredTask] { scene.tasks.filter { $0.revision == scene.revision } }

  private mutating func update(onFailure action: UpdatePolicy.FailureAction = .rollBack) {
    let policy = UpdatePolicy(monitor: .seconds(5), failureAction: action, order: .startFirst)
    scene.accept(.deploy(.replicated(3), update: policy))
    scene.settle()
    scene.accept(.deploy(image: "web:2", .replicated(3), update: policy))
    scene.act()
  }

  private mutating func passEarly() {
    for task in newTasks where scene.phases[task.id] == nil {
      scene.phases[task.id] = .serving
      scene.earlyPasses[task.id] = .passed
    }
  }

  private mutating func replaceAll() {
    for _ in 0..<8 {
      passEarly()
      scene.act()
    }
    #expect(scene.tasks.count == 3 && newTasks.count == 3)
  }

  @Test("all tasks are replaced, and `monitor` begins when the last one has passed its own check")
  mutating func watched() {
    update()
    replaceAll()
    scene.earlyPasses = [scene.task(3).id: .passed]
    #expect(scene.reconcile(after: .seconds(30)) == [])
    #expect(scene.reconcile(after: .seconds(30)) == [])
    scene.earlyPasses = [:]
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .milliseconds(4_999)) == [])
    #expect(scene.reconcile(after: .milliseconds(1)).events == [.completed])
  }

  @Test("a task that becomes unhealthy long after its early pass fails the update")
  mutating func failure() {
    update()
    replaceAll()
    scene.act(after: .seconds(90))
    let first = scene.task(1).id
    scene.onceHealthy = [first]
    scene.phases[first] = .unhealthy
    #expect(scene.act().events.contains(.rollBack(reason: "its health check fails")))
  }

  @Test("outside an update, a task that becomes unhealthy after its early pass may only be busy")
  mutating func spike() {
    scene.accept(.deploy(.replicated(2)))
    scene.settle()
    let first = scene.task(1).id
    scene.earlyPasses[first] = .passed
    scene.onceHealthy = [first]
    scene.phases[first] = .unhealthy
    #expect(scene.reconcile() == [])
  }

  @Test("after a failed check of Docker's own, no task starts or stops until Docker has a verdict")
  mutating func doubt() {
    update()
    passEarly()
    let first = scene.task(1).id
    scene.earlyPasses[first] = .contradicted
    #expect(scene.reconcile() == [])
    scene.earlyPasses[first] = .passed
    #expect(scene.act().removed.count == 1)
    scene.earlyPasses[first] = .contradicted
    #expect(scene.reconcile() == [])
    scene.earlyPasses[first] = nil
    #expect(scene.reconcile().added.map(\.slot) == [2])
  }

  @Test("in a paused update, an early pass stops no old task")
  mutating func paused() {
    update(onFailure: .pause)
    passEarly()
    scene.accept(.rollout(.web, revision: scene.revision, .paused(reason: "another task has failed")))
    #expect(scene.reconcile().removed == [])
    scene.earlyPasses = [:]
    #expect(scene.reconcile().removed.count == 1)
  }
}
