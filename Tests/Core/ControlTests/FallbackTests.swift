import Cluster
import Control
import Testing
import Timing

/// A task's image names its behaviour: `crash`, `loopback` and `slow` never serve, and all others do.
@Suite("The former version of a paused update")
struct FallbackTests {
  private var scene = Scene(nodes: ["a1", "b1"])
  private var images: [String] { scene.tasks.map(image) }
  private var isPaused: Bool { scene.state.services[.web]?.rollout?.isPaused == true }
  /// Images that have stopped working.
  private var spoiled: Set<String> = ["crash"]

  private func image(of task: DesiredTask) -> String {
    scene.state.services[task.service]?.template(of: task.revision)?.image ?? ""
  }

  private mutating func deploy(
    _ image: String, _ mode: Service.Mode = .replicated(1), _ change: (inout Service) -> Void = { _ in }
  ) {
    scene.accept(.deploy(image: image, mode, change))
    for node in scene.state.nodes.keys {
      scene.images[node] = (scene.images[node] ?? []) + [ImageReport(image: image, failure: nil)]
    }
    pass()
  }

  private mutating func pass(_ seconds: Int = 20) {
    for _ in 0..<seconds {
      for task in scene.state.tasks.values where scene.phases[task.id] == nil {
        let image = image(of: task)
        scene.phases[task.id] =
          switch image {
          case _ where task.service != .web: .ended(succeeded: true, message: "")
          case _ where spoiled.contains(image): .ended(succeeded: false, message: "exit code 1")
          case "loopback", "slow": .healthy
          default: .serving
          }
        if image == "loopback" { scene.onLoopback.insert(task.id) }
      }
      scene.act(after: .seconds(1))
    }
  }

  @Test(
    "it fills the emptied slots, also after a second bad deploy, and a rollback keeps its tasks",
    arguments: [Service.Mode.replicated(1), .replicated(3), .global], [0, 1])
  mutating func refills(mode: Service.Mode, parallelism: Int) {
    deploy("good", mode)
    let before = images
    for image in ["crash", "loopback"] {
      deploy(image, mode) { $0.update.parallelism = parallelism }
      #expect(isPaused && images == before)
    }
    #expect(scene.rollout == .paused(reason: "the program listens on 127.0.0.1:80"))
    let tasks = scene.tasks
    scene.accept(.rollBack(.web))
    pass()
    #expect(scene.rollout == .completed && scene.tasks == tasks)
  }

  @Test("a first version that never worked does not return")
  mutating func brokenFirstVersion() {
    for image in ["loopback", "crash"] { deploy(image) }
    #expect(isPaused && images == ["crash"])
  }

  @Test("a slow starter has ten minutes")
  mutating func slowStarter() {
    deploy("good")
    deploy("slow")
    scene.pass(.seconds(550))
    pass()
    #expect(scene.rollout == .updating && images == ["slow"])
    pass()
    #expect(isPaused && images == ["good"])
  }

  @Test("an update that was still being tried is not taken for the former version")
  mutating func overtaken() {
    for image in ["good", "slow", "crash"] { deploy(image) }
    #expect(isPaused && images == ["good"])
  }

  @Test("it starts only after the failed version's container has exited")
  mutating func stopsFirst() {
    for image in ["good", "slow"] { deploy(image) }
    let failed = scene.task(1)
    scene.accept(.rollout(.web, revision: scene.revision, .paused(reason: "a test")))
    #expect(scene.act().removed == [failed.id])
    scene.orphans = [TaskReport(task: failed.id, name: failed.containerName, phase: .starting)]
    pass()
    #expect(images == [])
    scene.orphans = []
    pass()
    #expect(images == ["good"])
  }

  @Test("it replaces a task whose node is lost, of either version", arguments: [0, 20])
  mutating func lostNode(after seconds: Int) {
    for image in ["good", "slow"] { deploy(image) }
    scene.accept(.rollout(.web, revision: scene.revision, .paused(reason: "a test")))
    pass(seconds)
    let node = scene.task(1).node
    scene.silence(node)
    pass()
    #expect(isPaused && images == ["good"] && scene.places != [node])
  }

  @Test("a new task that serves stays, and moves as it is, until it fails")
  mutating func servingTask() {
    deploy("good", .replicated(2))
    deploy("new", .replicated(2)) { $0.update.delay = .seconds(100) }
    scene.accept(
      .rollout(.web, revision: scene.revision, .paused(reason: "a test")), .drain(node: scene.task(1).node))
    pass()
    #expect(images == ["new", "good"] && Set(scene.places).count == 1)
    scene.phases[scene.task(1).id] = .ended(succeeded: false, message: "")
    pass()
    #expect(images == ["good", "good"])
  }

  @Test("after a stop-first update's migration the operator decides, even if a later file has no migration")
  mutating func migration() {
    deploy("good")
    deploy("crash") { $0.updateCommands = UpdateCommands(before: ["migrate"]) }
    #expect(isPaused && images == ["crash"])
    deploy("loopback")
    #expect(isPaused && images == ["loopback"])
    scene.accept(.rollBack(.web))
    pass()
    deploy("crash")
    #expect(isPaused && images == ["good"])
  }

  @Test("a rollback that fails returns to the version that was running, and so does the next bad deploy")
  mutating func failedRollback() {
    for image in ["old", "good"] { deploy(image) }
    spoiled.insert("old")
    scene.accept(.rollBack(.web))
    pass()
    #expect(isPaused && images == ["good"])
    deploy("crash")
    #expect(isPaused && images == ["good"])
  }

  @Test(
    "work that runs to completion is not repeated", arguments: [RestartPolicy.Condition.none, .onFailure])
  mutating func runsOnce(condition: RestartPolicy.Condition) {
    for image in ["good", "crash"] { deploy(image) { $0.restart.condition = condition } }
    #expect(isPaused && images == ["crash"])
  }

  @Test("an update that an earlier release has paused stays as it is")
  mutating func earlierRelease() {
    scene = Scene(nodes: ["a1", "b1"], level: FeatureLevel(rawValue: 10))
    for image in ["good", "crash"] { deploy(image) }
    scene.accept(.raise(.current))
    pass()
    #expect(isPaused && images == ["crash"])
  }
}
