import APIDocuments
import Cluster
import FakeManager
import Manager
import Raft
import ServerSupport
import TestTraits
import Testing

@Suite("From a manager's view to its alerts", .timed(.clients))
struct IncidentTests {
  private static let web = ServiceName(stack: "shop", service: "web")
  private let manager = FakeManager.withDatabase(node: "c")
  private var nodes = ["a", "b", "c"].map { NodeMonitoring(node: $0, zone: $0) }
  private var watch = AlertWatch()
  private var now: Int64 = 0

  init() async {
    manager.decide(.deploy(FakeManager.webStack()))
    await manager.place(Self.web)
    await manager.reportTasks(.serving)
    for node in ["a", "b"] { manager.updateReport(of: node) { $0.caches[0].isReachable = true } }
  }

  private var status: ClusterStatus {
    get async { ViewReader(await manager.view()).status(measuredBy: nodes) }
  }

  /// The kinds of the alerts that open meanwhile.
  private mutating func wait(seconds: Int) async -> [String] {
    let reader = ViewReader(await manager.view())
    var kinds: [String] = []
    for _ in 0..<seconds / 5 {
      now += 5_000
      kinds += watch.evaluate(reader, nodes: nodes, answering: [], at: now).map(\.kind)
    }
    return kinds
  }

  private mutating func expect(
    _ kinds: [String], within seconds: Int, at place: SourceLocation = #_sourceLocation
  ) async {
    let opened = await wait(seconds: seconds)
    #expect(opened == kinds, sourceLocation: place)
  }

  private func lose(_ node: String) {
    manager.ageReport(of: node, to: .seconds(20))
    manager.decide(.health(node: node, .lost))
  }

  private mutating func answer(errors: UInt64, of count: UInt64, on node: Int = 0, age: Int64 = 0) {
    nodes[node].responses = [.init(service: "shop/web", count: count, errors: errors, ageMilliseconds: age)]
  }

  @Test("a service that stops listening is one alert, however long that lasts")
  mutating func stopsListening() async {
    await expect([], within: 10)
    await manager.reportTasks(.healthy)
    await expect(["service_down"], within: 40)
    await expect([], within: 900)
    await manager.reportTasks(.serving)
    await expect([], within: 10)
    #expect(watch.ledger.openKeys.isEmpty)
  }

  @Test("a first start may take ten minutes", arguments: [TaskReport.Phase.preparing, .starting, .healthy])
  mutating func slowStart(phase: TaskReport.Phase) async {
    await manager.reportTasks(phase)
    await expect([], within: 590)
    await expect(["service_down"], within: 60)
  }

  /// Deploys a new version, and replaces all tasks by its starting ones.
  private func beginUpdate(_ policy: UpdatePolicy) async {
    var stack = FakeManager.webStack(image: "web:2")
    stack.services[0].update = policy
    manager.decide(.deploy(stack))
    await manager.place(Self.web)
    await manager.reportTasks(.starting)
  }

  @Test(
    "an update that keeps a task explains no outage",
    arguments: [UpdatePolicy(order: .stopFirst), UpdatePolicy(parallelism: 0, order: .startFirst)])
  mutating func outageDuringUpdate(policy: UpdatePolicy) async {
    await expect([], within: 10)
    await beginUpdate(policy)
    await expect([], within: 25)
    await expect(["service_down"], within: 15)
  }

  @Test("an update that stops all tasks at once may take ten minutes", arguments: [0, 2])
  mutating func updateStopsAllTasks(parallelism: Int) async {
    await expect([], within: 10)
    await beginUpdate(UpdatePolicy(parallelism: parallelism))
    await expect([], within: 590)
    await expect(["service_down"], within: 60)
  }

  @Test("an update that follows a failure does not delay its alert")
  mutating func updateAfterFailure() async {
    await expect([], within: 10)
    await manager.reportTasks(.unhealthy)
    await expect([], within: 5)
    await beginUpdate(UpdatePolicy(parallelism: 0))
    await expect(["service_down"], within: 35)
  }

  @Test("a first start stays ordinary work when an update overtakes it")
  mutating func updateDuringFirstStart() async {
    await manager.reportTasks(.starting)
    await expect([], within: 10)
    await beginUpdate(UpdatePolicy(order: .startFirst))
    await expect([], within: 300)
  }

  @Test("a manager that starts while a first version awaits its command sees no outage")
  mutating func firstVersionAwaitsCommand() async {
    var stack = FakeManager.webStack("blog")
    stack.services[0].template.ports = [Port(target: 80, published: 8_081)]
    stack.services[0].updateCommands = UpdateCommands(before: ["migrate"])
    manager.decide(.deploy(stack))
    let service = await manager.view().state.services[ServiceName(stack: "blog", service: "web")]
    #expect(service?.rollout?.phase == .updating)
    let opened = await wait(seconds: 120)
    #expect(!opened.contains("service_down"))
  }

  @Test("a lost node's effects open no alert, but a later outage does")
  mutating func laterOutage() async {
    lose("b")
    await expect(["node_lost"], within: 900)
    await manager.reportTasks(.unhealthy)
    lose("b")
    await expect(["service_down"], within: 40)
  }

  private func placeOnlyTask(on node: String) async {
    let tasks = await manager.view().state.tasks(of: Self.web)
    let task = Assignment(service: Self.web, slot: 1, node: node, revision: tasks[0].revision)
    manager.decide(.assign(remove: tasks.map(\.id), add: [task]))
  }

  /// Drains b, which has no primary, and leaves the service with one task that has served there.
  private mutating func drainOnlyHost(allowsDowntime: Bool) async {
    await placeOnlyTask(on: "b")
    manager.decide(.scale(Self.web, replicas: 1))
    await manager.reportTasks(.serving)
    manager.decide(.drain(node: "b", allowsDowntime: allowsDowntime))
    await expect([], within: 10)
  }

  @Test("a service that is down with a drained node alerts after the usual delay")
  mutating func downWithDrainedNode() async {
    await drainOnlyHost(allowsDowntime: false)
    lose("b")
    await expect([], within: 25)
    await expect(["service_down"], within: 15)
  }

  @Test("an accepted downtime may take ten minutes, also for an uptime check")
  mutating func acceptedDowntime() async {
    await drainOnlyHost(allowsDowntime: true)
    lose("b")
    for index in nodes.indices {
      nodes[index].probes = [.init(service: "shop/web", name: "home", url: "https://shop.test/")]
      nodes[index].probes[0].failure = "status 503"
    }
    await expect([], within: 590)
    await expect(["service_down"], within: 60)
  }

  @Test("a task that has left a drained node may start slowly, but not fail")
  mutating func movedTask() async {
    await drainOnlyHost(allowsDowntime: false)
    await placeOnlyTask(on: "a")
    await manager.reportTasks(.starting)
    lose("b")
    await expect([], within: 300)
    await manager.reportTasks(.unhealthy)
    lose("b")
    await expect(["service_down"], within: 40)
  }

  @Test("a task is not starting while its node has not heard of it")
  mutating func unnoticedTask() async {
    await placeOnlyTask(on: "b")
    for node in ["a", "b"] {
      manager.updateReport(of: node) {
        $0.tasks = []
        $0.appliedIndex = 1
      }
    }
    await expect(["service_down"], within: 40)
  }

  @Test("a container is not starting while its restarted manager cannot follow the log")
  mutating func managerBehind() async {
    await placeOnlyTask(on: "b")
    await manager.reportTasks(.healthy)
    manager.see { view in
      for place in view.managers.indices where view.managers[place].name == "b" {
        view.managers[place].appliedIndex = view.commitIndex - 1
      }
    }
    await expect(["service_down"], within: 45)
  }

  @Test("a published global service is down once all its nodes are drained")
  mutating func drainedGlobalService() async {
    var template = TaskTemplate(image: "proxy:1")
    template.ports = [Port(target: 80, published: 8_081)]
    manager.decide(
      .deploy(Stack(name: "edge", services: [Service(name: "proxy", template: template, mode: .global)])))
    for node in ["a", "b", "c"] { manager.decide(.drain(node: node)) }
    await expect(["service_down"], within: 40)
  }

  @Test("mostly 5xx is a problem and one alert, together with the host that fails")
  mutating func errors() async {
    answer(errors: 9, of: 10)
    var probe = NodeMonitoring.Probe(service: "shop/web", name: "shop.test", url: "https://shop.test/")
    probe.isRoute = true
    probe.failure = "status 500"
    nodes[0].probes = [probe]
    let status = await status
    #expect(status.problemDetails?.map(\.code) == [.serviceErrors, .hostDown])
    #expect(status.problems.count == 2 && status.visitors?.state == .impaired)
    await expect(["service_errors"], within: 300)
  }

  @Test("a few errors, a minority and a node's outdated errors are no problem")
  mutating func fewErrors() {
    answer(errors: 4, of: 4)
    #expect(nodes.errors(of: "shop/web") == nil)
    answer(errors: 50, of: 100)
    #expect(nodes.errors(of: "shop/web") == nil)
    answer(errors: 900, of: 900, on: 1, age: 20_000)
    #expect(nodes.errors(of: "shop/web") == nil)
  }

  @Test("advice is shown and alerts, but is not among the problems that fail a check")
  mutating func advice() async {
    nodes[0].disks = [.init(use: "manager", freeBytes: 1, sizeBytes: 100)]
    let status = await status
    #expect(status.problems.isEmpty && status.problemDetails?.map(\.severity) == [.advice])
    await expect(["disk_filling"], within: 5)
    lose("b")
    await expect(["node_lost"], within: 10)
  }

  @Test("a refused log store is the cause of its node's loss", arguments: [true, false])
  mutating func refusedStore(isDamaged: Bool) async throws {
    let managers = await manager.view().managers
    let place = try #require(managers.firstIndex { $0.name == "b" })
    var notice = NodeMonitoring.RefusedStore(reason: "the reason")
    notice.manager = managers[place].id.rawValue
    notice.isDamaged = isDamaged
    nodes[0].refusedStores = [notice]
    let whileHeard = await status
    #expect(whileHeard.problems.isEmpty)
    lose("b")
    manager.see { $0.managers[place].isReachable = false }
    let code: ProblemCode = isDamaged ? .logStoreDamaged : .logStoreRefused
    let causes = await status.problemDetails?.filter { $0.cause == nil }
    #expect(causes?.map(\.code) == [code])
    await expect([code.rawValue], within: 900)
  }

  @Test("a manager's halt is the cause of its node's loss")
  mutating func halt() async throws {
    let managers = await manager.view().managers
    let place = try #require(managers.firstIndex { $0.name == "b" })
    var notice = NodeMonitoring.RefusedStore(reason: "the disk is full")
    notice.manager = managers[place].id.rawValue
    notice.hasHalted = true
    nodes[0].refusedStores = [notice]
    lose("b")
    manager.see { $0.managers[place].isReachable = false }
    let causes = await status.problemDetails?.filter { $0.cause == nil }
    #expect(causes?.map(\.message) == ["manager b has halted: the disk is full"])
    await expect(["log_store_refused"], within: 900)
  }
}
