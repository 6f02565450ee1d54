import Cluster
import Control
import Testing
import Timing

@Suite("Updates whose tasks have passed only an early check")
struct EarlyPassTests {
  private var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)

  private var newTasks: [DesiredTask] { scene.tasks.filter { $0.revision == scene.revision } }

  private var oldTasks: [DesiredTask] { scene.tasks.filter { $0.revision != scene.revision } }

  private mutating func update(
    onFailure action: UpdatePolicy.FailureAction = .rollBack, order: UpdatePolicy.Order = .startFirst,
    parallelism: Int = 1
  ) {
    var policy = UpdatePolicy(monitor: .seconds(5), failureAction: action, order: order)
    policy.parallelism = parallelism
    scene.accept(.deploy(.replicated(3), update: policy))
    scene.settle()
    scene.accept(.deploy(image: "web:2", .replicated(3), update: policy))
    scene.act()
  }

  private mutating func passEarly() {
    for task in newTasks where scene.phases[task.id] == nil {
      scene.phases[task.id] = .serving
      scene.earlyPasses.insert(task.id)
    }
  }

  /// Takes the update as far as early passes can.
  private mutating func advance() {
    for _ in 0..<8 {
      passEarly()
      scene.act()
    }
  }

  @Test(
    "the former version's last task stays until a new task has passed its own check",
    arguments: [(UpdatePolicy.Order.startFirst, 1), (.startFirst, 0), (.stopFirst, 1)])
  mutating func reserve(order: UpdatePolicy.Order, parallelism: Int) {
    update(order: order, parallelism: parallelism)
    advance()
    #expect(oldTasks.count == 1)
    #expect(newTasks.count == (order == .startFirst ? 3 : 2))
    scene.earlyPasses.remove(newTasks[0].id)
    advance()
    #expect(oldTasks.isEmpty && newTasks.count == 3)
  }

  @Test("`monitor` begins when the last task has passed its own check")
  mutating func watched() {
    update()
    advance()
    scene.earlyPasses = [newTasks[2].id]
    #expect(scene.act().removed.count == 1)
    #expect(scene.reconcile(after: .seconds(30)) == [])
    #expect(scene.reconcile(after: .seconds(30)) == [])
    scene.earlyPasses = []
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .milliseconds(4_999)) == [])
    #expect(scene.reconcile(after: .milliseconds(1)).events == [.completed])
  }

  @Test("a task that becomes unhealthy long after its early pass fails the update")
  mutating func failure() {
    update()
    advance()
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
    scene.earlyPasses = [first]
    scene.onceHealthy = [first]
    scene.phases[first] = .unhealthy
    #expect(scene.reconcile() == [])
  }

  @Test("while a task fails after its early pass, no other task starts or stops")
  mutating func doubt() {
    update(parallelism: 2)
    passEarly()
    let first = newTasks[0].id
    scene.phases[first] = .starting
    #expect(scene.reconcile() == [])
    scene.phases[first] = .serving
    #expect(scene.act().removed.count == 2)
    scene.phases[first] = .starting
    #expect(scene.reconcile() == [])
    scene.phases[first] = .serving
    #expect(scene.reconcile().added.map(\.slot) == [3])
  }

  @Test("in a paused update, a task that fails after its early pass makes way for the former version")
  mutating func fallback() {
    update(onFailure: .pause)
    advance()
    let former = oldTasks[0].revision
    scene.accept(.rollout(.web, revision: scene.revision, .paused(reason: "another task has failed")))
    for task in newTasks { scene.phases[task.id] = .starting }
    for _ in 0..<3 { scene.act() }
    #expect(scene.tasks.map(\.revision) == [former, former, former])
  }

  @Test("in a paused update, an early pass stops no old task")
  mutating func paused() {
    update(onFailure: .pause)
    passEarly()
    scene.accept(.rollout(.web, revision: scene.revision, .paused(reason: "another task has failed")))
    #expect(scene.reconcile().removed == [])
    scene.earlyPasses = []
    #expect(scene.reconcile().removed.count == 1)
  }
}
