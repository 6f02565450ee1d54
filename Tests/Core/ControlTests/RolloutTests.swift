import Cluster
import Control
import Testing
import Timing

@Suite("Rollouts")
struct RolloutTests {
  private static let boom = TaskReport.Phase.ended(succeeded: false, message: "exit code 1")

  /// A service that serves, with a new image deployed on top.
  private func updating(replicas: Int = 2, _ update: UpdatePolicy) -> Scene {
    var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)
    scene.accept(.deploy(.replicated(replicas), update: update))
    scene.settle()
    scene.accept(.deploy(image: "web:2", .replicated(replicas), update: update))
    return scene
  }

  @Test("stop-first: the next task waits until nothing is left of the one before")
  func stopFirst() {
    var scene = updating(UpdatePolicy(order: .stopFirst))
    let old = scene.task(1)
    #expect(scene.act() == [.assign(remove: [old.id], add: [])])
    scene.orphans = [TaskReport(task: old.id, name: old.containerName, phase: .serving)]
    #expect(scene.reconcile() == [])
    scene.orphans = []
    let next = scene.reconcile()
    #expect(next.added.map(\.slot) == [1])
    #expect(next.added.map(\.revision) == [scene.revision])
  }

  @Test("start-first: the old task stays until the new one serves")
  func startFirst() {
    var scene = updating(UpdatePolicy(order: .startFirst))
    let old = scene.task(1)
    let start = scene.act()
    #expect(start.removed == [])
    #expect(start.added.map(\.revision) == [scene.revision])
    for phase in [TaskReport.Phase.preparing, .starting, .healthy] {
      scene.phases[scene.task(1).id] = phase
      #expect(scene.reconcile() == [], "\(phase)")
    }
    scene.phases[scene.task(1).id] = .serving
    #expect(scene.reconcile().removed == [old.id])
  }

  @Test(
    "as many tasks change at the same time as the policy says", arguments: [(1, 1), (2, 2), (9, 4), (0, 4)])
  func parallelism(parallelism: Int, expected: Int) {
    var scene = updating(replicas: 4, UpdatePolicy(parallelism: parallelism, order: .startFirst))
    #expect(scene.act().added.count == expected)
    #expect(scene.reconcile() == [])
  }

  @Test("between two batches the delay passes")
  func delay() {
    var scene = updating(UpdatePolicy(delay: .seconds(10), order: .startFirst))
    scene.act()
    scene.serveAll()
    scene.act()
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .milliseconds(9_999)) == [])
    #expect(scene.reconcile(after: .milliseconds(1)).added.map(\.slot) == [2])
  }

  @Test("an update is complete once all have served for the time of watching")
  func completed() {
    var scene = updating(UpdatePolicy(monitor: .seconds(5), order: .startFirst))
    scene.settle()
    #expect(scene.tasks.allSatisfy { $0.revision == scene.revision })
    #expect(scene.rollout == .updating)
    #expect(scene.reconcile(after: .milliseconds(4_999)) == [])
    #expect(scene.act(after: .milliseconds(1)).events == [.completed])
    #expect(scene.rollout == .completed)
    #expect(scene.reconcile() == [])
  }

  @Test("a delay between two batches is no want of progress, however long")
  func longDelay() {
    var scene = updating(UpdatePolicy(delay: .seconds(900), order: .startFirst))
    scene.act()
    scene.serveAll()
    scene.act()
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .seconds(899)) == [])
    #expect(scene.reconcile(after: .seconds(1)).added.map(\.slot) == [2])
  }

  @Test("what was lost while the update went on, and had no other place, follows once it is back")
  func straggler() {
    var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)
    let update = UpdatePolicy(monitor: .zero)
    func service(_ service: inout Service) { service.placement.maximumPerNode = 1 }
    scene.accept(.deploy(update: update, service))
    scene.settle()
    scene.silence("b1")
    scene.act(after: .seconds(2))
    scene.accept(.deploy(image: "web:2", update: update, service))
    scene.settle()
    #expect(scene.rollout == .completed)
    scene.speak("b1")
    scene.settle()
    #expect(scene.tasks.map(\.revision) == [scene.revision, scene.revision])
  }

  @Test("an update is not complete before any of it has run")
  func noneThere() {
    var scene = Scene(nodes: ["a1"], holdsImages: true)
    scene.accept(.deploy(.replicated(1)))
    scene.settle()
    scene.silence("a1")
    scene.act(after: .seconds(2))
    scene.accept(.deploy(image: "web:2", .replicated(1)))
    #expect(scene.reconcile(after: .seconds(3_600)) == [])
    scene.speak("a1")
    scene.settle()
    #expect(scene.act(after: .seconds(60)).events == [.completed])
    #expect(scene.tasks.map(\.revision) == [scene.revision])
  }

  // MARK: Failures

  private func failing(_ action: UpdatePolicy.FailureAction, tolerated permille: Int = 0) -> Scene {
    var scene = updating(
      UpdatePolicy(failureAction: action, maximumFailurePermille: permille, order: .startFirst))
    scene.act()
    scene.phases[scene.task(1).id] = Self.boom
    return scene
  }

  @Test("a decision quotes a failed task's exit code, and not its output")
  func outputStaysOutOfLog() {
    var scene = failing(.pause)
    scene.phases[scene.task(1).id] = .ended(
      succeeded: false, message: "exit code 1, out of memory: a: secret")
    scene.act()
    #expect(scene.rollout == .paused(reason: "exit code 1, out of memory"))
  }

  @Test("a failure beyond the tolerance pauses the update; the tasks stay as they are")
  func pause() {
    var scene = failing(.pause)
    #expect(
      scene.act() == [
        .rollout(.web, revision: scene.revision, .failed(count: 1)),
        .rollout(.web, revision: scene.revision, .paused(reason: "exit code 1")),
      ])
    #expect(scene.rollout == .paused(reason: "exit code 1"))
    #expect(scene.tasks.count == 3)
  }

  @Test("…or goes back to the revision before, by itself, to the end")
  func rollBack() {
    var scene = failing(.rollBack)
    let new = scene.task(1)
    #expect(scene.act().events == [.failed(count: 1), .rollBack(reason: "exit code 1")])
    #expect(scene.act() == [.assign(remove: [new.id], add: [])])
    #expect(scene.tasks.allSatisfy { $0.revision == scene.revision })
    #expect(scene.reconcile() == [])
    #expect(scene.act(after: .seconds(5)).events == [.completed])
    #expect(scene.rollout == .rolledBack(reason: "exit code 1"))
  }

  @Test("…also if a task from before the update ends meanwhile")
  func rollBackBesideOldFailure() {
    var scene = failing(.rollBack)
    #expect(scene.act().events == [.failed(count: 1), .rollBack(reason: "exit code 1")])
    let old = scene.task(2)
    scene.phases[old.id] = Self.boom
    #expect(scene.act().events.isEmpty)
    #expect(scene.rollout == .rollingBack(.failure("exit code 1")) && scene.task(2).id != old.id)
    // Its successor is the rollback's own.
    scene.phases[scene.task(2).id] = Self.boom
    scene.act()
    scene.act(after: .seconds(10))
    #expect(scene.rollout == .paused(reason: "exit code 1"))
  }

  @Test("…but stays where it is when another service has by then what the old revision published")
  func rollBackToTakenPort() {
    var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)
    let update = UpdatePolicy(failureAction: .rollBack, order: .startFirst)
    let port = Port(target: 80, published: 80)
    scene.accept(.deploy(update: update) { $0.template.ports = [port] })
    scene.settle()
    var other = Service(name: "proxy", template: TaskTemplate(image: "x"), mode: .replicated(1))
    other.template.ports = [port]
    scene.accept(.deploy(image: "web:2", update: update), .deploy(Stack(name: "other", services: [other])))
    scene.act()
    scene.phases[scene.task(1).id] = Self.boom
    let reason = "exit code 1; it does not go back, because port 80 is used by other/proxy"
    #expect(scene.act().events == [.failed(count: 1), .paused(reason: FailureText(reason))])
  }

  @Test("…or goes on with another attempt")
  func proceed() {
    var scene = failing(.proceed)
    let intents = scene.reconcile()
    #expect(intents.events == [.failed(count: 1)])
    #expect(intents.added.map(\.attempt) == [1])
  }

  @Test(
    "failures within the tolerance are counted and do not end the update",
    arguments: [(499, true), (500, false)])
  func tolerance(permille: Int, ends: Bool) {
    var scene = failing(.pause, tolerated: permille)
    let events = scene.reconcile().events
    #expect(events.first == .failed(count: 1))
    #expect((events.count == 2) == ends)
  }

  @Test("…and are compared with all places, also those that wait for a container to end")
  func toleranceWhileOneEnds() {
    var scene = updating(
      replicas: 4, UpdatePolicy(parallelism: 2, maximumFailurePermille: 250, order: .stopFirst))
    let old = scene.task(1)
    #expect(scene.act().removed.count == 2)
    scene.orphans = [TaskReport(task: old.id, name: old.containerName, phase: .serving)]
    scene.act()
    #expect(scene.tasks.map(\.slot) == [2, 3, 4])
    scene.phases[scene.task(2).id] = Self.boom
    #expect(scene.reconcile().events == [.failed(count: 1)])
  }

  @Test("a rollout without progress for 10 minutes has failed")
  func deadline() {
    var scene = updating(UpdatePolicy(order: .startFirst))
    scene.act()
    scene.phases[scene.task(1).id] = .starting
    #expect(scene.reconcile(after: .seconds(599)) == [])
    #expect(scene.reconcile(after: .seconds(1)).events == [.paused(reason: "no progress for 10 min")])
  }

  @Test("a paused update replaces nothing more; a new deployment goes on")
  func afterPause() {
    var scene = failing(.pause)
    scene.act()
    scene.phases[scene.task(1).id] = .serving
    scene.settle()
    #expect(scene.tasks.map(\.revision).count { $0 == scene.revision } == 1)
    scene.accept(.deploy(image: "web:3", .replicated(2), update: UpdatePolicy(order: .startFirst)))
    scene.settle()
    #expect(scene.tasks.allSatisfy { $0.revision == scene.revision })
  }

  @Test(
    "a task of the old revision that crashes during an update is replaced by its like, and is no failure of it"
  )
  func oldCrashes() {
    var scene = updating(UpdatePolicy(order: .startFirst))
    let old = scene.task(2)
    scene.act()
    scene.phases[old.id] = Self.boom
    let intents = scene.reconcile()
    #expect(intents.events == [])
    #expect(intents.removed == [old.id])
    #expect(intents.added.map(\.revision) == [old.revision])
  }

  @Test("…but what fails again and again gets the new revision, which may be there to mend it")
  func oldKeepsCrashing() {
    let update = UpdatePolicy(order: .startFirst)
    var scene = Scene(nodes: ["a1"], holdsImages: true)
    scene.accept(.deploy(.replicated(1), update: update))
    scene.settle()
    scene.phases[scene.task(1).id] = Self.boom
    scene.act()
    scene.phases[scene.task(1).id] = Self.boom
    scene.accept(.deploy(image: "web:2", .replicated(1), update: update))
    #expect(scene.reconcile() == [.rollout(.web, revision: scene.revision, .formerVersionFails)])
    let added = scene.reconcile(after: .seconds(5)).added
    #expect(added.map(\.revision) == [scene.revision])
    #expect(added.map(\.attempt) == [0])
  }

  // MARK: Global services

  /// A global service with an update that was found bad on its first node.
  private func pausedEverywhere() -> Scene {
    var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)
    let update = UpdatePolicy(failureAction: .pause, order: .startFirst)
    scene.accept(.deploy(.global, update: update))
    scene.settle()
    scene.accept(.deploy(image: "web:2", .global, update: update))
    scene.act()
    scene.phases[scene.tasks.last { $0.node == "a1" }!.id] = Self.boom
    scene.act()
    precondition(scene.rollout == .paused(reason: "exit code 1"))
    return scene
  }

  @Test("a node that was away, or is new, does not get the revision that an update was paused for")
  func awayWhilePaused() {
    var scene = pausedEverywhere()
    let old = scene.tasks.last { $0.node == "b1" }!
    scene.silence("b1")
    scene.act(after: .seconds(2))
    #expect(!scene.reconcile().removed.contains(old.id))
    scene.speak("b1")
    scene.act()
    #expect(scene.tasks.last { $0.node == "b1" } == old)
    var late = scene.state.nodes["b1"]!.description
    late.name = "b2"
    scene.accept(.register(late))
    #expect(scene.reconcile().added.filter { $0.node == "b2" }.map(\.revision) == [old.revision])
  }

  @Test("a node that is lost while its next task takes over holds up no other")
  func lostInTakeover() {
    let update = UpdatePolicy(order: .startFirst)
    var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)
    scene.accept(.deploy(.global, update: update))
    scene.settle()
    scene.accept(.deploy(image: "web:2", .global, update: update))
    #expect(scene.act().added.map(\.node) == ["a1"])
    scene.silence("a1")
    scene.act(after: .seconds(2))
    #expect(scene.act().added.map(\.node) == ["b1"])
    #expect(scene.reconcile() == [], "a1 is waited for")
  }

  @Test("an update that goes back has as long for it as the update had")
  func timeToGoBack() {
    var scene = updating(replicas: 1, UpdatePolicy(failureAction: .rollBack))
    scene.act()
    scene.act()
    scene.phases[scene.task(1).id] = .healthy
    #expect(scene.act(after: .seconds(600)).events == [.rollBack(reason: "no progress for 10 min")])
    // That it serves nobody shows after a while.
    for _ in 0..<3 { #expect(scene.act(after: .seconds(2)).events == []) }
    #expect(scene.tasks.map(\.revision) == [scene.revision])
    scene.settle()
    #expect(scene.act(after: .seconds(5)).events == [.completed])
  }

  @Test("a place that a paused update left in the middle moves off a lost node as what it was")
  func lostWhilePaused() {
    var scene = updating(replicas: 1, UpdatePolicy(order: .startFirst))
    let old = scene.task(1)
    scene.act()
    scene.phases[scene.task(1).id] = Self.boom
    #expect(scene.act().events == [.failed(count: 1), .paused(reason: "exit code 1")])
    scene.act()
    #expect(scene.tasks.map(\.id) == [old.id])
    scene.silence(old.node)
    scene.act(after: .seconds(2))
    #expect(scene.act().added.map(\.revision) == [old.revision])
  }

  @Test("a paused update is tried once more when its file is deployed again")
  func retry() {
    var scene = updating(replicas: 1, UpdatePolicy(order: .startFirst))
    scene.act()
    scene.phases[scene.task(1).id] = Self.boom
    scene.act()
    scene.act()
    let file = Intent.deploy(image: "web:2", .replicated(1), update: UpdatePolicy(order: .startFirst))
    scene.accept(file)
    #expect(scene.act().added.map(\.revision) == [scene.revision])
    #expect(scene.apply(file) == .unchanged)
  }

  @Test("what is to leave its node and has no other place holds up no update")
  func drained() {
    let change: (inout Service) -> Void = { $0.placement.maximumPerNode = 1 }
    var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)
    scene.accept(.deploy(.replicated(2), change))
    scene.settle()
    scene.accept(.drain(node: "b1"), .deploy(image: "web:2", .replicated(2), change))
    scene.settle()
    #expect(scene.tasks.filter { $0.revision == scene.revision }.map(\.node) == ["a1"])
    #expect(scene.places.sorted() == ["a1", "b1"])
    #expect(scene.act(after: .seconds(5)).events == [.completed])
    scene.accept(.activate(node: "b1"))
    scene.settle()
    #expect(scene.tasks.allSatisfy { $0.revision == scene.revision })
  }

  @Test(
    "a new revision that fails and is not to be started again has failed",
    arguments: [UpdatePolicy.Order.stopFirst, .startFirst])
  func neverRestarted(order: UpdatePolicy.Order) {
    let update = UpdatePolicy(failureAction: .rollBack, order: order)
    let change: (inout Service) -> Void = { $0.restart.condition = .none }
    var scene = Scene(nodes: ["a1"], holdsImages: true)
    scene.accept(.deploy(.replicated(1), update: update, change))
    scene.settle()
    let old = scene.revision
    scene.accept(.deploy(image: "web:2", .replicated(1), update: update, change))
    scene.act()
    if order == .stopFirst { scene.act() }
    scene.phases[scene.task(1).id] = Self.boom
    #expect(scene.act().events == [.rollBack(reason: "exit code 1")])
    scene.settle()
    #expect(scene.tasks.map(\.revision) == [old])
  }

  @Test("a node's next task of a global stop-first service waits until nothing is left of the one before")
  func globalStopFirst() {
    var scene = Scene(nodes: ["a1"], holdsImages: true)
    scene.accept(.deploy(.global))
    scene.settle()
    let old = scene.tasks[0]
    scene.accept(.deploy(image: "web:2", .global))
    #expect(scene.act().removed == [old.id])
    scene.orphans = [TaskReport(task: old.id, name: old.containerName, phase: .serving)]
    #expect(scene.reconcile() == [])
    scene.orphans = []
    #expect(scene.reconcile().added.map(\.node) == ["a1"])
  }

  @Test("stop-first: what serves goes on until its node has the new image")
  func image() {
    var scene = updating(UpdatePolicy())
    scene.holdsImages = false
    #expect(scene.reconcile() == [])
    scene.images["b1"] = [ImageReport(image: "web:2", failure: nil)]
    #expect(scene.reconcile().removed == [scene.tasks.first { $0.node == "b1" }!.id])
  }

  @Test("…and nothing stops for one that cannot be had")
  func missingImage() {
    var scene = updating(UpdatePolicy(failureAction: .rollBack))
    scene.holdsImages = false
    scene.images["a1"] = [ImageReport(image: "web:2", failure: "no such image")]
    let intents = scene.act()
    #expect(intents.events == [.rollBack(reason: "no such image")] && intents.removed == [])
  }

  @Test(
    "what has one place, goes back, or tolerates failures goes on where the image is; several places stay apart",
    arguments: [
      (1, UpdatePolicy.FailureAction.pause, true), (2, .pause, false), (3, .proceed, true),
    ])
  func imageElsewhere(replicas: Int, action: UpdatePolicy.FailureAction, goesOn: Bool) {
    var scene = updating(replicas: replicas, UpdatePolicy(failureAction: action))
    scene.holdsImages = false
    scene.images["a1"] = [ImageReport(image: "web:2", failure: "no space left")]
    scene.images["b1"] = [ImageReport(image: "web:2", failure: nil)]
    for _ in 0..<10 {
      scene.act()
      scene.serveAll()
    }
    #expect(scene.tasks.count == replicas)
    let isUpdated = scene.tasks.allSatisfy { $0.revision == scene.revision && $0.node == "b1" }
    #expect(isUpdated == goesOn)
    #expect((scene.rollout == .paused(reason: "no space left")) == !goesOn)
  }

  @Test("…and no more stop together than have room there")
  func imageWithLittleRoom() {
    let update = UpdatePolicy(parallelism: 0, failureAction: .proceed)
    var scene = updating(replicas: 3, update)
    scene.holdsImages = false
    scene.accept(
      .deploy(image: "web:3", .replicated(3), update: update) { $0.placement.maximumPerNode = 2 })
    scene.images["a1"] = [ImageReport(image: "web:3", failure: "no space left")]
    scene.images["b1"] = [ImageReport(image: "web:3", failure: nil)]

    let before = scene.tasks
    // It is replaced at once, and what comes after it has its room there, too.
    scene.phases[scene.task(2).id] = .starting
    let stopped = scene.act().removed
    #expect(stopped.count == 2)
    scene.orphans = before.filter { stopped.contains($0.id) }.map {
      TaskReport(task: $0.id, name: $0.containerName, phase: .serving)
    }
    #expect(scene.reconcile() == [], "a stopping task still needs its capacity")
    scene.orphans = []

    for _ in 0..<10 {
      scene.act()
      scene.serveAll()
      #expect(scene.tasks.filter { $0.revision == scene.revision }.allSatisfy { $0.node == "b1" })
    }
    #expect(scene.tasks.map(\.node).sorted() == ["a1", "b1", "b1"])
  }

  @Test("…and none stops before all that is missing besides has been started")
  func imageWhileManyAreMissing() {
    let update = UpdatePolicy(parallelism: 0)
    var scene = updating(replicas: 2, update)
    let serving = Set(scene.tasks.map(\.id))
    scene.holdsImages = false
    scene.accept(.deploy(image: "web:3", .replicated(60), update: update))
    for node in ["a1", "b1"] { scene.images[node] = [ImageReport(image: "web:3", failure: nil)] }

    #expect(scene.act().removed == [], "one pass starts fifty")
    #expect(scene.tasks.count == 52)
    scene.settle()
    #expect(scene.tasks.count == 60)
    #expect(serving.isDisjoint(with: scene.tasks.map(\.id)))
  }

  @Test("…and what has room nowhere serves on, and the reason is told")
  func noRoomForNewRevision() {
    var scene = updating(UpdatePolicy())
    scene.holdsImages = false
    scene.accept(
      .deploy(image: "web:3") { $0.template.resources.reservedMemoryBytes = 64 << 30 })
    #expect(scene.reconcile() == [])
    #expect(scene.controllers.problems.count == 1)
    #expect(
      scene.controllers.problems.map(\.message.encoded).first?.contains("does not have enough free memory")
        == true)
  }
}
