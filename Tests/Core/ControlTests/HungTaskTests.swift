import Cluster
import Control
import Testing
import Timing

/// A busy task would be given 40 s or more.
@Suite("A hung task is stopped without waiting for its replacement")
struct HungTaskTests {
  private var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)

  private mutating func deploy(
    image: String = "web:1", replicas: Int, _ change: (inout Service) -> Void = { _ in }
  ) {
    scene.accept(
      .deploy(image: image, .replicated(replicas)) {
        $0.template.healthcheck = Healthcheck(
          test: ["CMD", "true"], interval: .seconds(5), timeout: .seconds(5), retries: 4)
        change(&$0)
      })
  }

  private mutating func serve(replicas: Int, _ change: (inout Service) -> Void = { _ in }) -> [DesiredTask] {
    deploy(replicas: replicas, change)
    scene.settle()
    return scene.tasks
  }

  private mutating func failCheck(_ task: DesiredTask, isHung: Bool = true) {
    scene.onceHealthy.insert(task.id)
    if isHung { scene.hung.insert(task.id) }
    scene.phases[task.id] = .unhealthy
    #expect(scene.act() == [])
  }

  /// Expects that one task starts after the tolerance, and that none stops.
  private mutating func replacement(after time: Duration = .seconds(2), _ phase: TaskReport.Phase) throws
    -> TaskID
  {
    let intents = scene.act(after: time)
    try #require(intents.added.count == 1 && intents.removed == [])
    let task = try #require(scene.state.tasks.keys.last)
    scene.phases[task] = phase
    return task
  }

  private func hungOrphan(_ task: DesiredTask) -> TaskReport {
    var report = TaskReport(task: task.id, name: task.containerName, phase: .starting)
    report.identity = task.identity
    report.isHung = true
    return report
  }

  @Test(
    "it goes whether its replacement serves, waits for its lock, or fails at it", arguments: [1, 2],
    [TaskReport.Phase.serving, .starting, .ended(succeeded: false, message: "locked")])
  mutating func whateverTheSuccessorDoes(replicas: Int, phase: TaskReport.Phase) throws {
    let task = serve(replicas: replicas)[0]
    failCheck(task)
    let successor = try replacement(phase)
    #expect(scene.act(after: .seconds(1)).removed == (phase.hasEnded ? [task.id, successor] : [task.id]))
  }

  @Test("a replacement that used up its attempts at the hung task's lock is tried again")
  mutating func attemptsReturn() throws {
    let task = serve(replicas: 1) { $0.restart = RestartPolicy(maximumAttempts: 1, window: .zero) }[0]
    failCheck(task, isHung: false)
    let failed = try replacement(.ended(succeeded: false, message: "locked"))
    #expect(scene.act(after: .seconds(6)) == [])
    scene.hung.insert(task.id)
    for _ in 1...20 { scene.act(after: .seconds(1)) }
    #expect(scene.tasks.count == 1 && !scene.state.tasks.has(task.id) && !scene.state.tasks.has(failed))
  }

  @Test("a pause within the tolerance stops nothing")
  mutating func tolerance() {
    var settings = ControlSettings()
    settings.nodeLostAfter = .seconds(5)
    scene.controllers = Controllers(settings: settings)
    let task = serve(replicas: 1)[0]
    failCheck(task)
    #expect(scene.act(after: .milliseconds(4_999)) == [])
    #expect((scene.act(after: .milliseconds(1)) + scene.act()).removed == [task.id])
  }

  @Test(
    "the replica that failed first goes first, and the next has 3 s after its exit to show progress",
    arguments: [false, true])
  mutating func oneAtATime(showsProgress: Bool) throws {
    let tasks = serve(replicas: 2)
    failCheck(tasks[1])
    scene.pass(.seconds(1))
    failCheck(tasks[0])
    _ = try replacement(after: .seconds(1), .starting)
    #expect(scene.act(after: .seconds(1)).removed == [tasks[1].id])
    scene.orphans = [hungOrphan(tasks[1])]
    #expect(scene.act() + scene.act(after: .seconds(10)) == [])
    scene.orphans = []
    #expect(scene.act() + scene.act(after: .milliseconds(2_999)) == [])
    if showsProgress { scene.hung = [] }
    #expect(
      (scene.act(after: .milliseconds(1)) + scene.act()).removed == (showsProgress ? [] : [tasks[0].id]))
  }

  @Test("a stop-first update leaves the recovered site alone until the hung container has exited")
  mutating func updateAfterRecovery() throws {
    let task = serve(replicas: 1)[0]
    failCheck(task)
    let new = try replacement(.serving)
    #expect(scene.act(after: .seconds(1)).removed == [task.id])
    scene.orphans = [hungOrphan(task)]
    deploy(image: "web:2", replicas: 1)
    #expect(scene.act() + scene.act(after: .seconds(10)) == [])
    scene.orphans = []
    #expect(scene.act().removed == [new])
    #expect(scene.act().added.map(\.revision) == [scene.revision])
  }

  /// In MiB, on a node with 4,096.
  struct Memory: Sendable {
    var limit: Int64
    var reservation: Int64 = 0
    var cgroup: Int64 = 0
    var fitsTwice: Bool
  }

  @Test(
    "a second copy starts only if it leaves a neighbour the memory of its limit",
    arguments: [
      Memory(limit: 1_536, fitsTwice: true), Memory(limit: 1_537, fitsTwice: false),
      Memory(limit: 3_000, reservation: 512, fitsTwice: true),
      Memory(limit: 1_024, cgroup: 3_072, fitsTwice: true),
      Memory(limit: 1_024, cgroup: 3_071, fitsTwice: false),
      Memory(limit: 1_537, cgroup: 8_192, fitsTwice: false), Memory(limit: 0, cgroup: 1_024, fitsTwice: true),
    ])
  mutating func memory(_ memory: Memory) {
    scene = Scene(nodes: ["a1"], holdsImages: true)
    scene.memoryLimitBytes = memory.cgroup << 20
    var neighbour = Service(name: "search", template: TaskTemplate(image: "search:1"))
    neighbour.template.resources.limitMemoryBytes = 1 << 30
    scene.accept(.deploy(Stack(name: "other", services: [neighbour])))
    let task = serve(replicas: 1) {
      $0.template.resources.limitMemoryBytes = memory.limit << 20
      $0.template.resources.reservedMemoryBytes = memory.reservation << 20
    }[0]
    failCheck(task)
    #expect(scene.act(after: .seconds(2)).added.count == (memory.fitsTwice ? 1 : 0))
    #expect(scene.act(after: .seconds(1)).removed == [task.id])
    #expect(scene.places == ["a1"])
  }
}
