import Cluster
import Control
import Testing
import Timing

@Suite("Tasks that end")
struct RestartTests {
  private static let boom = TaskReport.Phase.ended(succeeded: false, message: "exit code 1")

  private func running(_ restart: RestartPolicy = RestartPolicy()) -> Scene {
    var scene = Scene(nodes: ["a1"], holdsImages: true)
    scene.accept(.deploy(.replicated(1)) { $0.restart = restart })
    scene.settle()
    return scene
  }

  @Test("a failed task is replaced at once the first time, and after the delay from then on")
  func delay() {
    var scene = running()
    let first = scene.task(1)
    scene.phases[first.id] = Self.boom
    let replacement = scene.act()
    #expect(replacement.removed == [first.id])
    #expect(replacement.added.map(\.attempt) == [1])
    scene.phases[scene.task(1).id] = Self.boom
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .milliseconds(4_999)) == [])
    #expect(scene.controllers.nextPass <= scene.now + .milliseconds(1))
    #expect(scene.reconcile(after: .milliseconds(1)).added.map(\.attempt) == [2])
  }

  @Test("a task that never passed its health check is replaced like a failed one")
  func unhealthy() {
    var scene = running()
    scene.phases[scene.task(1).id] = .unhealthy
    #expect(scene.reconcile().removed == [scene.task(1).id])
  }

  @Test(
    "the restart condition decides whether a task that ended is replaced",
    arguments: [
      (RestartPolicy.Condition.any, true, true), (.any, false, true), (.onFailure, true, false),
      (.onFailure, false, true), (.none, true, false), (.none, false, false),
    ])
  func condition(condition: RestartPolicy.Condition, succeeded: Bool, isReplaced: Bool) {
    var scene = running(RestartPolicy(condition: condition))
    scene.phases[scene.task(1).id] = .ended(succeeded: succeeded, message: "")
    #expect(scene.reconcile().added.count == (isReplaced ? 1 : 0))
  }

  @Test("after its maximum of attempts a slot is abandoned, and the problem says so with the last reason")
  func maximumAttempts() {
    var scene = running(RestartPolicy(delay: .zero, maximumAttempts: 2))
    for _ in 0..<2 {
      scene.phases[scene.task(1).id] = Self.boom
      #expect(scene.act().added.count == 1)
    }
    scene.phases[scene.task(1).id] = Self.boom
    #expect(scene.reconcile(after: .seconds(60)) == [])
    #expect(
      scene.controllers.problems.map(\.message) == [
        "shop/web slot 1 failed 3 times and is not restarted: exit code 1"
      ])
  }

  @Test("an abandoned slot stays so when its node is lost, and is tried twice at most by a new leader")
  func staysAbandoned() {
    var scene = running(RestartPolicy(maximumAttempts: 2))
    func attempts(during seconds: Int) -> Int {
      (0..<seconds).count { _ in
        for task in scene.tasks { scene.phases[task.id] = Self.boom }
        return !scene.act(after: .seconds(1)).added.isEmpty
      }
    }
    #expect(attempts(during: 600) == 2)
    scene.silence("a1")
    scene.act(after: .seconds(2))
    scene.act(after: .seconds(60))
    scene.speak("a1")
    #expect(attempts(during: 600) == 0)
    scene.controllers = Controllers()
    scene.leadingSince = scene.now
    #expect((1...2).contains(attempts(during: 600)))
  }

  @Test("a limit may be as high as a file can say")
  func highestLimit() {
    var scene = running(RestartPolicy(maximumAttempts: .max))
    scene.pass(.seconds(86_400))
    for _ in 0..<2 {
      scene.phases[scene.task(1).id] = Self.boom
      #expect(scene.act().added.count == 1)
    }
  }

  @Test("a task that ran for the window starts counting anew")
  func window() {
    var scene = running(RestartPolicy(delay: .zero, maximumAttempts: 1, window: .seconds(60)))
    scene.phases[scene.task(1).id] = Self.boom
    scene.act()
    scene.serveAll()
    #expect(scene.reconcile() == [])
    scene.pass(.seconds(60))
    scene.phases[scene.task(1).id] = Self.boom
    #expect(scene.reconcile().added.map(\.attempt) == [0])
  }

  @Test("an ended task's place goes to where there is room, not back to where there is none")
  func elsewhere() {
    var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)
    scene.accept(.deploy(.replicated(1)))
    scene.settle()
    scene.silence("a1")
    scene.pass(.milliseconds(1_500))
    scene.phases[scene.task(1).id] = Self.boom
    #expect(scene.reconcile().added.map(\.node) == ["b1"])
  }

  @Test("a new leader does not abandon a long-running task whose age it cannot know")
  func newLeader() {
    var scene = running(RestartPolicy(delay: .zero, maximumAttempts: 1))
    scene.phases[scene.task(1).id] = Self.boom
    scene.act()
    scene.serveAll()
    #expect(scene.reconcile() == [])
    scene.pass(.seconds(86_400))
    scene.controllers = Controllers()
    scene.leadingSince = scene.now
    #expect(scene.reconcile() == [])
    scene.pass(.seconds(30))
    scene.phases[scene.task(1).id] = Self.boom
    #expect(scene.reconcile().added.count == 1)
  }

  @Test("what fails rarely enough never uses its limit up, and a new leader starts it again at once, too")
  func rareFailures() {
    var scene = running(RestartPolicy(delay: .zero, maximumAttempts: 2, window: .seconds(3_600)))
    func isReplaced(after life: Duration) -> Bool {
      scene.serveAll()
      scene.act()
      scene.pass(life)
      scene.phases[scene.task(1).id] = Self.boom
      return !scene.act().added.isEmpty
    }
    for _ in 0..<5 { #expect(isReplaced(after: .seconds(1_800))) }
    scene.controllers = Controllers()
    scene.leadingSince = scene.now
    #expect(isReplaced(after: .seconds(60)))
  }

  @Test("a reboot is not a failure of a healthy task")
  func reboots() {
    var scene = running(RestartPolicy(maximumAttempts: 1))
    for _ in 0..<3 {
      scene.serveAll()
      scene.act()
      scene.pass(.seconds(86_400))
      scene.act()
      scene.silence("a1")
      scene.act(after: .seconds(2))
      scene.act(after: .seconds(60))
      scene.speak("a1")
      scene.phases[scene.task(1).id] = Self.boom
      scene.act()
      #expect(scene.act().added.map(\.attempt) == [0])
    }
  }

  @Test("an abandoned slot gets the new revision, which may fix it")
  func mended() {
    let restart = RestartPolicy(delay: .zero, maximumAttempts: 1, window: .zero)
    var scene = running(restart)
    for _ in 0..<2 {
      scene.phases[scene.task(1).id] = Self.boom
      scene.act()
    }
    #expect(scene.reconcile(after: .seconds(60)) == [])
    scene.accept(.deploy(image: "web:2", .replicated(1)) { $0.restart = restart })
    #expect(scene.reconcile().added.map(\.revision) == [scene.revision])
  }

  @Test("what fails again and again on one node is tried on another, and later on the first one again")
  func otherNode() {
    var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)
    scene.accept(.deploy(.replicated(2)))
    scene.settle()
    for _ in 0..<3 {
      scene.phases[scene.tasks.last { $0.node == "a1" }!.id] = Self.boom
      scene.act()
      scene.act(after: .seconds(5))
    }
    #expect(scene.places == ["b1", "b1"])
    scene.serveAll()
    #expect(scene.reconcile(after: .seconds(29)) == [])
    #expect(scene.reconcile(after: .seconds(1)).added.map(\.node) == ["a1"])
  }

  @Test("what serves is not moved to a node where it keeps failing")
  func refused() {
    var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)
    scene.accept(.deploy(.replicated(2)))
    scene.settle()
    let staying = scene.tasks.filter { $0.node == "b1" }.map(\.id)
    var kept: [TaskID] = []
    for _ in 0..<200 {
      scene.serveAll()
      for task in scene.tasks where task.node == "a1" { scene.phases[task.id] = Self.boom }
      scene.act(after: .seconds(1))
      let there = scene.tasks.filter { $0.node == "b1" }.map(\.id)
      #expect(there.starts(with: kept))
      if there.count == 2 { kept = there }
    }
    #expect(kept.count == 2)
    #expect(kept.contains(staying[0]))
  }

  @Test("tasks whose node's container engine stays away are replaced elsewhere, and none is placed there")
  func engineAway() {
    var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)
    scene.accept(.deploy(.replicated(2)))
    scene.settle()
    scene.engineless = ["a1"]
    #expect(scene.reconcile() == [])
    scene.accept(.scale(.web, replicas: 4))
    #expect(scene.act().added.map(\.node) == ["b1", "b1"])
    scene.serveAll()
    #expect(scene.reconcile(after: .milliseconds(29_999)) == [])
    #expect(scene.reconcile(after: .milliseconds(1)).added.map(\.node) == ["b1"])
  }

  // MARK: What has done its work

  private func done(_ change: (inout Service) -> Void = { _ in }) -> Scene {
    var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)
    scene.accept(
      .deploy(.replicated(1)) {
        $0.restart = RestartPolicy(condition: .onFailure)
        change(&$0)
      })
    scene.settle()
    scene.phases[scene.task(1).id] = .ended(succeeded: true, message: "")
    return scene
  }

  @Test("a job that is done is not done again when its node is lost, or its container removed")
  func once() {
    var scene = done()
    let job = scene.task(1)
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .milliseconds(9_999)) == [])
    #expect(scene.act(after: .milliseconds(1)) == [.done([job.id])])
    #expect(scene.reconcile() == [])
    scene.phases[job.id] = .preparing
    #expect(scene.reconcile() == [])
    scene.silence(job.node)
    #expect(scene.act(after: .seconds(2)) == [.health(node: job.node, .lost)])
    #expect(scene.reconcile(after: .seconds(60)) == [])
  }

  @Test("a job that failed, and is not to run again, is not done elsewhere when its node is lost")
  func failedForGood() {
    var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)
    scene.accept(
      .deploy(.replicated(1)) { $0.restart = RestartPolicy(condition: .none) })
    scene.settle()
    let job = scene.task(1)
    scene.phases[job.id] = .ended(succeeded: false, message: "code 3")
    #expect(scene.reconcile() == [])
    #expect(scene.act(after: .seconds(10)) == [.failed([job.id])])
    scene.silence(job.node)
    #expect(scene.act(after: .seconds(2)) == [.health(node: job.node, .lost)])
    #expect(scene.reconcile(after: .seconds(60)) == [])
  }

  @Test("…but a new revision of it is, wherever there is room")
  func onceForEachRevision() {
    var scene = done()
    let job = scene.task(1)
    scene.act()
    scene.act(after: .seconds(10))
    scene.silence(job.node)
    scene.act(after: .seconds(2))
    scene.accept(
      .deploy(image: "web:2", .replicated(1)) { $0.restart = RestartPolicy(condition: .onFailure) })
    scene.act()
    scene.act()
    #expect(scene.tasks.map(\.revision) == [scene.revision])
    #expect(scene.places == ["b1"])
  }

  @Test("what is over takes no memory from what runs")
  func roomOfTheDone() {
    var scene = done { $0.template.resources.reservedMemoryBytes = 4 << 30 }
    scene.accept(.drain(node: "b1"))
    scene.act()
    scene.act(after: .seconds(10))
    var other = Service(name: "other", template: TaskTemplate(image: "x"), mode: .replicated(1))
    other.template.resources.reservedMemoryBytes = 4 << 30
    scene.accept(.deploy(Stack(name: "other", services: [other])))
    #expect(scene.reconcile().added.map(\.node) == ["a1"])
  }

  @Test("what ended with its machine, and said that it succeeded, is replaced elsewhere")
  func shutDown() {
    var scene = done()
    #expect(scene.reconcile() == [])
    scene.silence("a1")
    scene.act(after: .seconds(2))
    #expect(scene.reconcile().added.map(\.node) == ["b1"])
  }

  @Test("a job that has ended when its node is drained is not done again elsewhere")
  func doneWhileDrained() {
    var scene = done()
    let job = scene.task(1)
    scene.accept(.drain(node: job.node))
    #expect(scene.reconcile() == [])
    #expect(scene.act(after: .seconds(10)) == [.done([job.id])])
    scene.act()
    #expect(scene.tasks.map(\.id) == [job.id])
  }

  @Test("a drain stops a running job before it starts elsewhere")
  func drainedWhileRunning() {
    var scene = done()
    let job = scene.task(1)
    scene.phases[job.id] = .serving
    scene.accept(.drain(node: job.node))
    #expect(scene.act() == [.assign(remove: [job.id], add: [])])
    scene.orphans = [TaskReport(task: job.id, name: job.containerName, phase: .starting)]
    #expect(scene.reconcile() == [])
    scene.orphans = []
    #expect(scene.reconcile().added.map(\.node) == ["b1"])
  }

  @Test("a job that has ended while its node was lost needs no successor")
  func doneWhileLost() {
    var scene = done()
    let job = scene.task(1)
    scene.silence(job.node)
    scene.act(after: .seconds(2))
    #expect(scene.act().added.map(\.node) == ["b1"])
    scene.phases[scene.task(1).id] = .serving
    scene.speak(job.node)
    #expect(scene.act() == [.health(node: job.node, .ready)])
    #expect(scene.reconcile() == [])
    #expect(scene.act(after: .seconds(10)) == [.done([job.id])])
    scene.act()
    #expect(scene.tasks.map(\.id) == [job.id])
  }

  @Test("a server that ended with a success, as with its machine, is started again; a job is not")
  func servers() {
    let check = Healthcheck(test: ["CMD", "true"], interval: .seconds(1), retries: 2)
    for (change, isReplaced) in [
      ({ _ in }, false),
      ({ $0.template.ports = [Port(target: 80, published: 80)] }, true),
      ({ $0.template.healthcheck = check }, true),
    ] as [((inout Service) -> Void, Bool)] {
      var scene = done(change)
      #expect(scene.reconcile().added.isEmpty == !isReplaced)
    }
  }
}
