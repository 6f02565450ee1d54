import Cluster
import Control
import Testing
import Timing

@Suite("A task that was healthy stays until its replacement serves, and wins if it recovers first")
struct UnhealthyTaskTests {
  private var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)

  /// With a check that takes up to 40 s to declare a task unhealthy.
  private mutating func deploy(
    image: String = "web:1", _ mode: Service.Mode = .replicated(2),
    _ change: (inout Service) -> Void = { _ in }
  ) {
    scene.accept(
      .deploy(image: image, mode) {
        $0.template.healthcheck = Healthcheck(
          test: ["CMD", "true"], interval: .seconds(5), timeout: .seconds(5), retries: 4)
        change(&$0)
      })
  }

  private mutating func serve(
    _ mode: Service.Mode = .replicated(2), _ change: (inout Service) -> Void = { _ in }
  )
    -> [TaskID]
  {
    deploy(mode, change)
    scene.settle()
    return scene.tasks.map(\.id)
  }

  private mutating func failChecks(_ tasks: TaskID...) {
    scene.onceHealthy.formUnion(tasks)
    for task in tasks { scene.phases[task] = .unhealthy }
    #expect(scene.act() == [])
  }

  /// Expects that one task starts and none stops; returns the new one.
  private mutating func replacement(after time: Duration = .seconds(2)) throws -> TaskID {
    let intents = scene.act(after: time)
    try #require(intents.added.count == 1 && intents.removed == [])
    let task = try #require(scene.state.tasks.keys.last)
    scene.phases[task] = .starting
    return task
  }

  @Test("checks that fail for less than the tolerance change nothing", arguments: [2, 5])
  mutating func blip(seconds: Int) {
    var settings = ControlSettings()
    settings.nodeLostAfter = .seconds(seconds)
    scene.controllers = Controllers(settings: settings)
    let tasks = serve()
    for _ in 1...3 {
      failChecks(tasks[0])
      #expect(scene.act(after: .milliseconds(seconds * 1_000 - 1)) == [])
      scene.serveAll()
      #expect(scene.act() == [])
    }
  }

  @Test(
    "a spike starts one replacement, which is withdrawn afterwards",
    arguments: [Service.Mode.replicated(2), .global])
  mutating func spike(mode: Service.Mode) throws {
    let tasks = serve(mode)
    failChecks(tasks[0], tasks[1])
    let new = try replacement()
    #expect(scene.act(after: .seconds(55)) == [])
    scene.controllers = Controllers()
    #expect(scene.act() + scene.act(after: .seconds(55)) == [])
    for task in tasks { scene.phases[task] = .serving }
    #expect(scene.act() == [.assign(remove: [new], add: [])])
    #expect(scene.act() == [])
  }

  @Test(
    "hung tasks are replaced in turn, each in its zone", arguments: [Service.Mode.replicated(2), .global])
  mutating func hung(mode: Service.Mode) throws {
    let tasks = serve(mode)
    failChecks(tasks[0], tasks[1])
    let first = try replacement()
    scene.phases[first] = .serving
    let second = try replacement()
    #expect(scene.act(after: .seconds(35)) == [])
    #expect(scene.act(after: .seconds(1)).removed == [tasks[0]])
    scene.phases[second] = .serving
    #expect(scene.act().removed == [tasks[1]])
    #expect(scene.places == ["a1", "b1"])
  }

  @Test("a task that recovers after its replacement serves is removed")
  mutating func recoversSecond() throws {
    let tasks = serve()
    failChecks(tasks[0])
    let new = try replacement()
    scene.phases[new] = .serving
    #expect(scene.act() == [])
    scene.serveAll()
    #expect(scene.act().removed == [tasks[0]])
  }

  @Test("a replacement that turns unhealthy too makes no third task")
  mutating func bothUnhealthy() throws {
    let tasks = serve(.replicated(1))
    failChecks(tasks[0])
    let new = try replacement()
    failChecks(new)
    #expect(scene.act(after: .seconds(37)) == [])
    let intents = scene.act(after: .seconds(1))
    #expect(intents.removed == tasks && intents.added.count == 1)
  }

  @Test("it outlasts replacements that fail, up to the restart limit, and can still recover")
  mutating func failingReplacements() throws {
    let tasks = serve(.replicated(1)) { $0.restart = RestartPolicy(maximumAttempts: 2, window: .zero) }
    failChecks(tasks[0])
    _ = try replacement()
    for _ in 1...23 {
      scene.phases[scene.task(1).id] = .unhealthy
      scene.act(after: .seconds(5))
    }
    #expect(scene.tasks.map(\.attempt) == [0, 2])
    #expect(scene.controllers.problems.map(\.code) == [.taskRestartLimit])
    scene.phases[tasks[0]] = .serving
    scene.act()
    #expect(scene.tasks.map(\.id) == tasks)
  }

  @Test(
    "a task that makes its replacements fail is stopped, and the slot gets its attempts back",
    arguments: [(2, 40), (1, 120)])
  mutating func holdsLock(replicas: Int, seconds: Int) throws {
    let tasks = serve(.replicated(replicas)) { $0.restart = RestartPolicy(maximumAttempts: 1, window: .zero) }
    let container = scene.task(1).containerName
    failChecks(tasks[0])
    let new = try replacement()
    scene.phases[new] = .ended(succeeded: false, message: "locked")
    #expect(scene.act() + scene.act(after: .seconds(seconds - 3)) == [])
    #expect(scene.act(after: .seconds(1)).removed == [tasks[0], new])
    scene.orphans = [TaskReport(task: tasks[0], name: container, phase: .starting)]
    #expect(scene.act() == [])
    scene.orphans = []
    #expect(scene.act().added.map(\.attempt) == [0])
  }

  @Test("a start that never ends keeps no hung task for ever")
  mutating func endlessStart() throws {
    let tasks = serve()
    failChecks(tasks[0], tasks[1])
    _ = try replacement()
    #expect(scene.act() + scene.act(after: .seconds(597)) == [])
    let intents = scene.act(after: .seconds(3))
    #expect(intents.removed == [tasks[0]] && intents.added.map(\.slot) == [2])
  }

  @Test("a task that exits is replaced at once, whatever else starts")
  mutating func exits() throws {
    let tasks = serve()
    failChecks(tasks[0], tasks[1])
    _ = try replacement()
    scene.phases[tasks[1]] = .ended(succeeded: false, message: "exit code 1")
    #expect(scene.act().removed == [tasks[1]])
  }

  enum Obstacle: CaseIterable { case memory, globalMemory, maximumPerNode, hostPort, volume, fileServer, pin }

  @Test(
    "tasks that cannot run twice are replaced in one step, late and in turn", arguments: Obstacle.allCases)
  mutating func oneStep(obstacle: Obstacle) {
    let tasks = serve(obstacle == .globalMemory ? .global : .replicated(obstacle == .pin ? 1 : 2)) {
      switch obstacle {
      case .memory, .globalMemory: $0.template.resources.reservedMemoryBytes = 3 << 30
      case .maximumPerNode: $0.placement.maximumPerNode = 1
      case .hostPort: $0.template.ports = [Port(target: 80, published: 80, mode: .host)]
      case .fileServer:
        $0.template.mounts = [
          Mount(kind: .volume(driverOptions: [Setting("type", "nfs")]), source: "shop_data", target: "/data")
        ]
      case .volume, .pin:
        $0.template.mounts = [Mount(kind: .volume(driverOptions: []), source: "shop_data", target: "/data")]
        if obstacle == .volume { $0.labels = [Setting("tercet.movable", "true")] }
        $0.update.order = obstacle == .pin ? .startFirst : .stopFirst
      }
    }
    for task in tasks { failChecks(task) }
    #expect(scene.act(after: .seconds(39)) == [])
    for task in tasks {
      let intents = scene.act(after: .seconds(1))
      #expect(intents.removed == [task] && intents.added.count == 1)
      #expect(scene.act(after: .seconds(10)) == [])
      for new in scene.tasks where !tasks.contains(new.id) { scene.phases[new.id] = .serving }
    }
  }

  @Test("an old task with a host port does not run twice while an update without that port is paused")
  mutating func formerHostPort() {
    let tasks = serve { $0.template.ports = [Port(target: 80, published: 80, mode: .host)] }
    deploy(image: "web:2")
    scene.accept(.rollout(scene.task(1).service, revision: scene.revision, .paused(reason: "it failed")))
    failChecks(tasks[0])
    #expect(scene.act(after: .seconds(39)) == [])
    let intents = scene.act(after: .seconds(1))
    #expect(intents.removed == [tasks[0]] && intents.added.count == 1)
  }

  @Test("the replacement goes to another node if the task's own has no room for both")
  mutating func roomElsewhere() throws {
    let tasks = serve(.replicated(1)) { $0.template.resources.reservedMemoryBytes = 3 << 30 }
    failChecks(tasks[0])
    _ = try replacement()
    #expect(scene.places == ["a1", "b1"])
  }

  @Test("a task that starts once is not replaced")
  mutating func startsOnce() {
    let tasks = serve { $0.restart = RestartPolicy(condition: .none) }
    failChecks(tasks[0])
    #expect(scene.act(after: .seconds(3_600)) == [])
  }

  @Test("in a start-first update, the new revision replaces an old unhealthy task")
  mutating func startFirstUpdate() throws {
    let tasks = serve(.replicated(1))
    failChecks(tasks[0])
    deploy(image: "web:2", .replicated(1)) { $0.update.order = .startFirst }
    let new = try replacement()
    #expect(scene.state.tasks[new]?.revision == scene.revision)
    scene.phases[tasks[0]] = .serving
    #expect(scene.act() == [])
  }

  @Test("a stop-first update starts nothing beside an old unhealthy task")
  mutating func stopFirstUpdate() throws {
    let tasks = serve(.replicated(1))
    failChecks(tasks[0])
    let new = try replacement()
    deploy(image: "web:2", .replicated(1))
    #expect(scene.act() == [.assign(remove: [new], add: [])])
    #expect(scene.act(after: .seconds(37)) == [])
    #expect(scene.act(after: .seconds(1)).removed == tasks)
  }

  @Test("a new revision that turns unhealthy fails its update")
  mutating func failsUpdate() {
    _ = serve(.replicated(1))
    deploy(image: "web:2", .replicated(1))
    scene.settle()
    failChecks(scene.task(1).id)
    #expect(
      scene.act(after: .seconds(2)).events == [.failed(count: 1), .paused(reason: "its health check fails")])
  }
}
