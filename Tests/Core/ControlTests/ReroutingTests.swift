import Cluster
import Control
import Testing
import Timing

@Suite("An ingress that a job has to follow")
struct ReroutingTests {
  private static let job = ServiceName(stack: "shop", service: "route")
  private var scene = Scene(nodes: ["a1", "b1"]) { $0.runsBalancer = true }
  /// When each task of the job was first seen.
  private var attempts = SortedMap<TaskID, Instant>()

  private var ingress: IngressState? { scene.state.ingresses["shop"] }
  private var webNodes: [String] { scene.places.sorted() }

  init() {
    var template = TaskTemplate(image: "web:1")
    template.ports = [Port(target: 80, published: 80, mode: .host)]
    var route = Service(
      name: "route", template: TaskTemplate(image: "route:1"), restart: RestartPolicy(delay: .seconds(1)))
    route.job = Job()
    route.job?.runsAfterIngressMove = true
    var stack = Stack(
      name: "shop", services: [Service(name: "web", template: template, mode: .global), route])
    stack.ingress = Ingress()
    stack.ingress?.propagationDelay = .seconds(10)
    stack.ingress?.rateLimit = RateLimit(count: 10, period: .seconds(600))
    scene.stampsProposals = true
    scene.accept(.deploy(stack))
    run(seconds: 3, succeeds: true)
  }

  /// - Parameter succeeds: nil while the job's tasks keep running.
  private mutating func run(seconds: Int, succeeds: Bool?) {
    for _ in 0..<seconds * 2 {
      for node in scene.state.nodes.keys {
        var report = IngressReport(stack: "shop", generation: ingress?.generation ?? 0)
        report.isSettled = true
        report.isHeld = ingress?.holder == node
        scene.ingresses[node] = report
      }
      scene.serveAll()
      for task in scene.state.tasks(of: Self.job) {
        if !attempts.has(task.id) { attempts[task.id] = scene.now }
        if let succeeds { scene.phases[task.id] = .ended(succeeded: succeeds, message: "exit code 1") }
      }
      scene.act(after: .milliseconds(500))
    }
  }

  @Test("a drained holder keeps its tasks until the job has succeeded and the delay has passed")
  mutating func slowProvider() {
    scene.accept(.drain(node: "a1"))
    run(seconds: 45, succeeds: nil)
    #expect(ingress?.holder == "b1" && ingress?.handover?.isRerouting == true && webNodes == ["a1", "b1"])
    run(seconds: 9, succeeds: true)
    #expect(ingress?.handover?.isRerouting == true && webNodes == ["a1", "b1"])
    run(seconds: 4, succeeds: true)
    #expect(ingress?.handover == nil && webNodes == ["b1"])
  }

  @Test("no job leads visitors to a holder that was drained before the job could start")
  mutating func drainedSuccessor() {
    let before = attempts.count
    let generation = ingress?.generation ?? 0
    scene.accept(
      .ingress("shop", .assign("b1", after: generation, reason: "", handover: nil)), .drain(node: "b1"))
    run(seconds: 20, succeeds: true)
    #expect(ingress?.holder == "a1" && attempts.count == before + 1)
  }

  @Test("while the job fails the former holder serves, the failure is known, and the way back is open")
  mutating func failingJob() {
    scene.accept(.drain(node: "a1"))
    run(seconds: 30, succeeds: false)
    guard case .failed(Self.job, _, let task) = scene.state.rerouting(ofStack: "shop") else {
      Issue.record("the failure is not reported")
      return
    }
    #expect(task?.attempt == 3 && ingress?.handover?.node == "a1" && webNodes == ["a1", "b1"])
    scene.accept(.activate(node: "a1"), .ingress("shop", .move(to: "a1")))
    run(seconds: 15, succeeds: true)
    #expect(ingress?.holder == "a1" && ingress?.handover == nil)
  }

  @Test("a run that an operator has stopped is a failure until a manual run succeeds")
  mutating func stoppedRun() {
    scene.accept(.ingress("shop", .move(to: "b1")))
    run(seconds: 2, succeeds: nil)
    scene.accept(.job(Self.job, .stop))
    run(seconds: 40, succeeds: true)
    #expect(ingress?.handover?.isRerouting == true)
    scene.accept(.job(Self.job, .run))
    run(seconds: 15, succeeds: true)
    #expect(ingress?.handover == nil)
  }

  @Test("retries stay within the rate limit, and leave attempts for a failover")
  mutating func rateLimit() {
    scene.accept(.ingress("shop", .move(to: "b1")))
    run(seconds: 1_500, succeeds: false)
    #expect(attempts.count > 15)
    scene.silence("b1")
    run(seconds: 4, succeeds: nil)
    let latest = scene.state.jobs[Self.job]?.latestEventRun
    #expect(latest?.cause == "a1 holds the ingress")
    #expect(latest?.tasks.map(\.node) == ["a1"])
    for start in attempts.values {
      #expect(attempts.values.count { $0 >= start && $0 - start < .seconds(600) } <= 10)
    }
  }

  @Test("after the loss of the holder, retries may use the whole rate limit")
  mutating func urgentRetries() {
    scene.silence("a1")
    run(seconds: 500, succeeds: false)
    #expect(scene.state.strandsVisitors(ofStack: "shop") && attempts.count == 10)
  }

  @Test("planned moves stop before the rate limit is used up")
  mutating func plannedMoves() {
    for _ in 0..<12 {
      scene.apply(.ingress("shop", .move(to: ingress?.holder == "a1" ? "b1" : "a1")))
      run(seconds: 3, succeeds: true)
    }
    #expect(attempts.count == 8 && ingress?.requestedHolder == nil)
  }
}
