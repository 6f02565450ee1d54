import APIDocuments
import Cluster
import FakeManager
import Manager
import ServerSupport
import TestTraits
import Testing

@Suite("The forecast of a deploy")
struct PlanForecastTests {
  private typealias Change = (inout Service) -> Void

  /// A cluster with containers and databases on the nodes a and b.
  private static func manager(level: FeatureLevel = .current) -> FakeManager {
    let manager = FakeManager(level: level)
    for name in ["a", "b"] {
      var node = NodeDescription(name: name, zone: "zone-\(name)", address: "10.0.0.1")
      node.runsContainers = true
      node.runsDatabases = true
      manager.decide(.register(node))
    }
    return manager
  }

  /// The downtime of a change to a service that publishes port 8080, and runs on a and then on b.
  private static func downtime(from prepare: Change, by change: Change) async -> String? {
    var service = Service(name: "web", template: TaskTemplate(image: "web:1"))
    service.template.ports = [Port(target: 80, published: 8_080)]
    prepare(&service)
    let manager = manager()
    let revision = manager.decide(.deploy(Stack(name: "shop", services: [service]))).index
    let name = ServiceName(stack: "shop", service: "web")
    let state = await manager.view().state
    let count = state.services[name].map(state.desiredTasks) ?? 0
    let tasks = ["a", "b"].prefix(count).enumerated().map {
      Assignment(service: name, slot: service.mode == .global ? 1 : $0 + 1, node: $1, revision: revision)
    }
    manager.decide(.assign(remove: [], add: tasks))
    let reader = ViewReader(await manager.view())
    #expect(reader.forecast(for: Stack(name: "shop", services: [service])).downtime == nil)
    change(&service)
    let forecast = reader.forecast(for: Stack(name: "shop", services: [service]))
    #expect(forecast.refusal == nil)
    return forecast.downtime?.first?.reason
  }

  private static func zone(_ name: String) -> [Constraint] {
    [Constraint(attribute: .zone, isEqual: true, value: "zone-\(name)")]
  }

  private static func double(_ service: inout Service) { service.mode = .replicated(2) }
  private static func startFirst(_ service: inout Service) { service.update.order = .startFirst }
  private static func onHost(_ service: inout Service) { service.template.ports[0].mode = .host }
  private static func upgrade(_ service: inout Service) { service.template.image = "web:2" }

  @Test("downtime is announced when all tasks stop before a new one is ready")
  func tasks() async {
    let only = "its only task stops before the new one is ready"
    let all = "all of its tasks stop before a new one is ready"
    let cases: [(prepare: [Change], change: Change, reason: String?)] = [
      ([], Self.upgrade, "\(only); `update_config.order: start-first` avoids that"),
      ([Self.startFirst], Self.upgrade, nil),
      ([Self.double], Self.upgrade, nil),
      ([{ $0.mode = .replicated(0) }], Self.upgrade, nil),
      (
        [Self.double, { $0.update.parallelism = 2 }], Self.upgrade,
        "\(all); lower `update_config.parallelism`"
      ),
      ([{ $0.mode = .global }], Self.upgrade, nil),
      (
        [Self.startFirst, Self.onHost], Self.upgrade,
        "\(only); a port with `mode: host` allows no other order"
      ),
      // A worker does not run twice while it moves, and a global service leaves its node at once.
      (
        [{ $0.template.ports = [] }], { $0.placement.constraints = Self.zone("b") },
        "\(only); `update_config.order: start-first` avoids that"
      ),
      (
        [{ $0.mode = .global }, { $0.placement.constraints = Self.zone("a") }],
        { $0.placement.constraints = Self.zone("b") }, only
      ),
      ([], { $0.placement.constraints = Self.zone("b") }, nil),
    ]
    for (number, example) in cases.enumerated() {
      let reason = await Self.downtime(
        from: { for step in example.prepare { step(&$0) } }, by: example.change)
      #expect(reason == example.reason, "case \(number)")
    }
  }

  @Test("downtime is announced when a published port closes although a task serves")
  func ports() async {
    let down = "port 8080 is down until a new task is ready"
    let onEach = "port 8080 is down on each node while its task there is replaced"
    let cases: [(prepare: [Change], change: Change, reason: String?)] = [
      (
        [Self.startFirst], { $0.template.ports[0].published = 8_081 },
        "port 8080 closes before port 8081 opens"
      ),
      ([Self.startFirst], { $0.template.ports[0].target = 81 }, nil),
      ([Self.startFirst], { $0.template.ports.append(Port(target: 80, published: 8_081)) }, nil),
      ([Self.startFirst], { $0.name = "www" }, down),
      ([Self.double], Self.onHost, down),
      ([Self.double, Self.onHost], Self.upgrade, onEach),
      ([{ $0.mode = .global }, Self.onHost], Self.upgrade, onEach),
      ([Self.double, Self.onHost], { $0.template.ports[0].mode = .balanced }, onEach),
      ([Self.double, { $0.template.ports[0].address = "127.0.0.1" }], Self.upgrade, onEach),
    ]
    for (number, example) in cases.enumerated() {
      let reason = await Self.downtime(
        from: { for step in example.prepare { step(&$0) } }, by: example.change)
      #expect(reason.map { String($0.prefix { $0 != ";" }) } == example.reason, "case \(number)")
    }
  }

  @Test("a database whose commits never stop waiting stops with its secondary's zone")
  func strictDatabase() async {
    var database = DatabaseSpecification(name: "db", zones: ["zone-a", "zone-b"], owner: "db")
    database.password = "secret"
    database.relaxAfter = nil
    let forecast = ViewReader(await Self.manager().view()).forecast(
      for: Stack(name: "shop", databases: [database]))
    #expect(
      forecast.zoneLoss.map { $0.stops.map(\.reason) } == [
        [], ["its commits wait for the secondary (relax_after: never)"],
      ])
  }

  @Test("a paused database stops with its primary's zone")
  func pausedDatabase() {
    let specification = DatabaseSpecification(name: "db", zones: ["zone-a", "zone-b"], owner: "db")
    var database = Database(
      specification: specification, stack: "shop", epoch: 1, mode: .sync(primary: "a", secondary: "b"))
    #expect(database.obstacle(toLosing: .primary) == nil)
    database.isPaused = true
    #expect(
      database.obstacle(toLosing: .primary) == .paused && database.obstacle(toLosing: .secondary) == nil)
  }

  @Test("a plan leaves out the defaults that the log does not know yet, as a deploy does", .timed(.clients))
  func duringUpgrade() async throws {
    var stack = FakeManager.webStack()
    stack.services[0].restart.isUnstated = true
    let manager = Self.manager(level: .minimum)
    #expect(ViewReader(await manager.view()).forecast(for: stack).refusal?.contains("feature level") == true)
    let body = JSON.text(stack)
    try await OperatorServerTests.withOperator(manager) { client async throws in
      let plan = try await client.ask("/v1/plan", post: body)
      #expect(plan.status == 200 && !plan.text.contains("refusal"), "\(plan.text)")
    }
  }
}
