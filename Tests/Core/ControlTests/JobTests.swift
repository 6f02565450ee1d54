import Cluster
import Control
import Testing
import Timing

@Suite("Jobs")
struct JobTests {
  private var scene = Scene(nodes: ["a1", "b1"])
  private var runs: [JobRun] { scene.state.jobs[.web]?.runs ?? [] }
  private var phases: [JobRun.Phase] { runs.map(\.phase) }
  private var running: [DesiredTask] { scene.tasks.filter { !$0.isDone } }

  private mutating func deploy(
    image: String = "job:1", _ mode: Service.Mode = .replicated(1), schedule: String? = "*/5 * * * * *",
    skips: Bool = false, _ change: (inout Service) -> Void = { _ in }
  ) {
    scene.accept(
      .deploy(image: image, mode) {
        $0.job = Job(
          schedule: schedule.map { try! Schedule($0) }, runsOnDeploy: schedule == nil, skipsRunning: skips)
        $0.restart.condition = .none
        change(&$0)
      })
    pass(0)
  }

  /// Lets the controllers act second by second. No decision may be refused.
  private mutating func pass(_ seconds: Int) {
    for second in 0...seconds {
      if second > 0 { scene.pass(.seconds(1)) }
      for round in 0... {
        let intents = scene.reconcile()
        for intent in intents { #expect(!scene.apply(intent).isRefused, "\(intent.summary)") }
        if intents.isEmpty { break }
        precondition(round < 20, "the controllers do not come to an end: \(intents.map(\.summary))")
      }
    }
  }

  private mutating func end(succeeded: Bool = true) {
    for task in running { scene.phases[task.id] = .ended(succeeded: succeeded, message: "code 3") }
    pass(0)
  }

  @Test("nothing runs before the due time, and the leader wakes exactly then")
  mutating func onTime() {
    deploy(.replicated(2))
    pass(4)
    #expect(scene.act(after: .milliseconds(750)).isEmpty && runs.isEmpty)
    #expect(scene.controllers.nextPass == scene.now + .milliseconds(250))
    scene.pass(.milliseconds(250))
    pass(0)
    #expect(scene.places == ["a1", "b1"] && phases == [.running])
    end()
    #expect(phases == [.succeeded])
  }

  @Test("with skip-running, a run on an unreachable node counts as running until the node tells its result")
  mutating func skipsWhileLost() {
    deploy(skips: true)
    pass(5)
    scene.silence("a1")
    pass(16)
    #expect(phases == [.running, .skipped] && runs[1].count == 3 && scene.places == ["a1"])
    scene.speak("a1")
    end()
    pass(4)
    #expect(phases == [.succeeded, .skipped, .running])
  }

  @Test("a forgotten node's run has failed, and is not retried")
  mutating func forgotten() {
    deploy(skips: true) { $0.restart.condition = .onFailure }
    pass(5)
    scene.silence("a1")
    pass(3)
    scene.accept(.forget(node: "a1"))
    pass(2)
    #expect(phases == [.failed, .running] && runs[0].tasks.map(\.phase) == [.lost])
  }

  @Test("without skip-running, the next run starts after the old container has stopped")
  mutating func replaces() {
    deploy()
    pass(5)
    let old = scene.task(1)
    scene.orphans = [TaskReport(task: old.id, name: old.containerName, phase: .starting)]
    pass(5)
    #expect(phases == [.replaced, .waiting] && scene.tasks.isEmpty)
    scene.orphans = []
    pass(0)
    #expect(phases == [.replaced, .running])
  }

  @Test("a run on an unreachable node is left alone; it is replaced if it still runs when the node returns")
  mutating func replacesLate() {
    deploy()
    pass(5)
    let old = scene.task(1)
    scene.silence("a1")
    pass(5)
    #expect(phases == [.running, .running] && scene.state.workloads.isSuperseded(old))
    scene.speak("a1")
    pass(0)
    #expect(phases == [.replaced, .running] && scene.places == ["b1"])
  }

  @Test("neither an update nor a drain moves a running task; the next run has both changes")
  mutating func staysPut() {
    deploy(schedule: "@every 2m")
    pass(120)
    let before = scene.tasks
    deploy(image: "job:2", schedule: "@every 2m")
    scene.accept(.drain(node: "a1"))
    pass(100)
    #expect(scene.tasks == before && scene.rollout == nil)
    end()
    pass(20)
    #expect(running.map(\.node) == ["b1"] && running.first?.revision == scene.revision)
  }

  @Test("a run that no node can take is missed at its deadline, with the reason")
  mutating func unplaceable() {
    deploy(schedule: "@every 1m") {
      $0.job?.startDeadline = .seconds(10)
      $0.placement.constraints = [Constraint(attribute: .zone, isEqual: true, value: "x")]
    }
    pass(70)
    #expect(phases == [.waiting])
    pass(1)
    #expect(phases == [.missed] && runs[0].reason.description.contains("does not fit node.zone == x"))
  }

  @Test("a replicated-job runs once for each revision, and retries within its limit")
  mutating func retries() {
    deploy(schedule: nil) {
      $0.restart = RestartPolicy(condition: .onFailure, delay: .seconds(2), maximumAttempts: 1)
    }
    end(succeeded: false)
    #expect(running.isEmpty && phases == [.running])
    pass(2)
    #expect(running.map(\.attempt) == [1])
    end(succeeded: false)
    pass(60)
    #expect(phases == [.failed] && runs[0].reason.description.hasSuffix("code 3"))
    deploy(image: "job:2", schedule: nil)
    end()
    pass(60)
    #expect(phases == [.failed, .succeeded])
  }

  @Test("a task is stopped at its time limit, which a new leader does not extend; the schedule goes on")
  mutating func timeLimit() {
    scene.stampsProposals = true
    deploy(skips: true) { $0.job?.timeLimit = .seconds(12) }
    pass(12)
    scene.controllers = Controllers()
    pass(4)
    #expect(phases == [.running, .skipped])
    pass(1)
    #expect(phases == [.failed, .skipped] && runs[0].reason.description.hasSuffix("its time limit of 12 s"))
    #expect(scene.tasks.isEmpty)
    pass(3)
    #expect(phases == [.failed, .skipped, .running])
  }

  @Test("the time limit holds when the clock goes back, and waits for a lost node")
  mutating func timeLimitOnLostNode() {
    scene.stampsProposals = true
    deploy(schedule: nil) { $0.job?.timeLimit = .seconds(5) }
    scene.wallClockOrigin -= 3_600_000
    scene.silence("a1")
    pass(10)
    #expect(phases == [.running])
    scene.speak("a1")
    pass(0)
    #expect(phases == [.failed])
  }

  @Test("tasks that do not fit at once run one after the other")
  mutating func inTurn() {
    deploy(.replicated(3), schedule: nil) { $0.placement.maximumPerNode = 1 }
    #expect(running.map(\.slot) == [1, 2])
    end()
    #expect(running.map(\.slot) == [3])
    end()
    #expect(phases == [.succeeded])
  }

  @Test("a global-job runs once on each node, also on one that comes later")
  mutating func global() {
    scene.accept(.drain(node: "b1"))
    deploy(.global, schedule: nil)
    end()
    scene.accept(.activate(node: "b1"))
    pass(0)
    end()
    pass(30)
    #expect(runs.map { $0.tasks.map(\.node) } == [["a1"], ["b1"]] && phases == [.succeeded, .succeeded])
  }

  @Test("the containers of the last runs and of the last failure are kept")
  mutating func retention() {
    deploy(.global)
    for run in 1...9 {
      pass(5)
      end(succeeded: run != 2)
    }
    #expect(runs.filter { scene.state.tasks.has($0.tasks[0].id) }.map(\.number) == [2, 5, 6, 7, 8, 9])
    #expect(scene.tasks.count == 12)
  }
}
