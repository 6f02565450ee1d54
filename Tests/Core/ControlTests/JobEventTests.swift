import Cluster
import Control
import Testing
import Timing

@Suite("Jobs on events")
struct JobEventTests {
  private static let job = ServiceName(stack: "shop", service: "repair")

  private var scene = Scene(nodes: ["a1", "b1"])
  private var record: JobState? { scene.state.jobs[Self.job] }
  private var runs: [JobRun] { record?.runs ?? [] }
  private var phases: [JobRun.Phase] { runs.map(\.phase) }
  private var running: [DesiredTask] { scene.state.tasks(of: Self.job).filter { !$0.isDone } }

  /// The job observes `web`, whose one task is on a1.
  private static func stack(
    image: String = "web:1", order: UpdatePolicy.Order = .stopFirst,
    _ change: (inout Service) -> Void = { _ in }
  ) -> Stack {
    var web = Service(name: "web", template: TaskTemplate(image: image))
    web.update.order = order
    web.placement.constraints = [Constraint(attribute: .zone, isEqual: true, value: "a")]
    var repair = Service(name: job.service, template: TaskTemplate(image: "repair:1"))
    repair.restart = RestartPolicy(condition: .none, delay: .seconds(2))
    repair.job = Job()
    repair.job?.runsAfterOutageOf = ["web"]
    change(&repair)
    return Stack(name: "shop", services: [repair, web])
  }

  private mutating func deploy(_ stack: Stack = JobEventTests.stack()) {
    scene.accept(.deploy(stack))
    pass(0)
    serve()
  }

  private mutating func serve() {
    for task in scene.tasks { scene.phases[task.id] = .serving }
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

  private mutating func end(succeeded: Bool = true, on node: String? = nil) {
    for task in running where node == nil || task.node == node {
      scene.phases[task.id] = .ended(succeeded: succeeded, message: "code 3")
    }
    pass(0)
  }

  private mutating func cut(_ node: String, for seconds: Int = 3) {
    scene.silence(node)
    pass(seconds)
    scene.speak(node)
    pass(0)
  }

  @Test("the first start is no event; after a cut the run is due, and starts at the return")
  mutating func afterCut() throws {
    deploy()
    pass(10)
    #expect(runs.isEmpty)
    scene.silence("a1")
    pass(1)
    #expect(runs.isEmpty && record?.awaitedServices == ["web"])
    scene.controllers = Controllers()
    scene.leadingSince = scene.now
    pass(0)
    #expect(runs.isEmpty, "a new leader does not take the old report for a return")
    scene.speak("a1")
    pass(0)
    #expect(phases == [.running] && runs[0].trigger == .outage && runs[0].cause.hasPrefix("web returned"))
    let task = try #require(running.first)
    #expect(scene.state.environment([], of: task) == [Setting("TERCET_JOB_TRIGGER", "outage")])
    #expect(scene.state.launch(of: task, cluster: "c")?.isBackground == true)
    end()
    pass(10)
    #expect(phases == [.succeeded])
  }

  @Test(
    "a crash and a stop-first update are outages; a start-first update and the loss of another node are not")
  mutating func kinds() {
    deploy()
    cut("b1")
    deploy(Self.stack(image: "web:2", order: .startFirst))
    pass(10)
    #expect(runs.isEmpty && scene.tasks.map(\.revision) == [scene.revision])
    let crashed = scene.task(1).id
    scene.phases[crashed] = .ended(succeeded: false, message: "crashed")
    pass(0)
    serve()
    end()
    #expect(phases == [.succeeded])
    scene.images["a1"] = [ImageReport(image: "web:3", failure: nil)]
    deploy(Self.stack(image: "web:3"))
    #expect(phases == [.succeeded, .running])
  }

  @Test("a run starts five seconds after the return")
  mutating func settles() {
    scene.stampsProposals = true
    deploy()
    cut("a1")
    pass(4)
    #expect(phases == [.waiting])
    pass(1)
    #expect(phases == [.running])
  }

  @Test("a replaced task shows an outage that no leader saw")
  mutating func unseenRestart() {
    deploy()
    let successor = Assignment(service: .web, slot: 1, node: "a1", revision: scene.revision)
    scene.accept(.assign(remove: scene.tasks.map(\.id), add: [successor]))
    serve()
    #expect(phases == [.running])
  }

  @Test("a period without a leader counts as one outage, but not for a manager that leads much later")
  mutating func withoutQuorum() {
    deploy()
    scene.leaderlessUntil = scene.now
    scene.pass(.seconds(30))
    scene.leadingSince = scene.now
    pass(1)
    #expect(runs.isEmpty)
    scene.leaderlessUntil = scene.now
    pass(1)
    end()
    pass(10)
    #expect(phases == [.succeeded])
  }

  @Test("a run is retried on the other node with a doubling delay, whatever its restart policy says")
  mutating func retries() {
    deploy()
    cut("a1")
    for delay in [2, 4, 8, 16, 32, 60, 60] {
      let before = running.map(\.node)
      end(succeeded: false)
      pass(delay - 1)
      #expect(running.isEmpty)
      pass(1)
      #expect(running.count == 1 && running.map(\.node) != before)
    }
    end(succeeded: false)
    deploy(Self.stack { $0.template.image = "repair:2" })
    pass(60)
    #expect(running.first?.revision == scene.state.services[Self.job]?.revision)
    end()
    #expect(phases == [.succeeded])
  }

  @Test("the newest event replaces a run that runs or retries, and retries wait during an outage")
  mutating func newestWins() {
    deploy()
    cut("a1")
    cut("a1")
    #expect(phases == [.replaced, .running] && runs[0].reason == .replacedByEvent)
    end(succeeded: false)
    scene.silence("a1")
    pass(20)
    #expect(running.isEmpty)
    scene.speak("a1")
    pass(0)
    #expect(phases == [.replaced, .replaced, .running])
  }

  @Test("the next run waits for the replaced container, also with start-first")
  mutating func noOverlap() {
    deploy(Self.stack { $0.update.order = .startFirst })
    cut("a1")
    scene.orphans = running.map { TaskReport(task: $0.id, name: $0.containerName, phase: .starting) }
    scene.leaderlessUntil = scene.now
    pass(2)
    #expect(phases == [.replaced, .waiting])
    scene.orphans = []
    pass(0)
    #expect(phases == [.replaced, .running])
  }

  @Test("a run whose node is lost is repeated elsewhere, and once more after the old one has ended")
  mutating func lostNode() {
    deploy()
    cut("a1")
    #expect(running.map(\.node) == ["b1"])
    scene.silence("b1")
    pass(3)
    end(on: "a1")
    #expect(phases == [.running, .succeeded])
    scene.speak("b1")
    pass(0)
    #expect(phases == [.replaced, .succeeded, .running])
    end()
    pass(10)
    #expect(phases == [.replaced, .succeeded, .succeeded])
  }

  @Test("a due time does not replace the run for an event")
  mutating func besideSchedule() {
    deploy(Self.stack { $0.job?.schedule = try? Schedule("@every 20s") })
    cut("a1")
    pass(20)
    #expect(phases == [.running, .skipped])
  }

  @Test("a job's events must exist")
  mutating func refusals() {
    let changes: [(inout Service) -> Void] = [
      { $0.job?.runsAfterOutageOf = ["solr"] }, { $0.job?.runsAfterOutageOf = ["repair"] },
      { $0.job?.runsAfterIngressMove = true }, { $0.mode = .global }, { $0.job?.timeLimit = .zero },
    ]
    for change in changes {
      let outcome = scene.apply(.deploy(Self.stack(image: "web:1", order: .stopFirst, change)))
      #expect(outcome.isRefused)
    }
  }
}
