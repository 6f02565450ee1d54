import APIDocuments
import Cluster
import FakeManager
import Manager
import ServerSupport
import TestTraits
import Testing

@testable import tercet

@Suite("The rule by which a command is done", .timed(.clients))
struct SideEffectsTests {
  private static let web = ServiceName(stack: "shop", service: "web")
  private let manager = FakeManager()

  private func start(_ phase: TaskReport.Phase, _ stack: Stack = FakeManager.webStack()) async {
    manager.registerNodes()
    manager.decide(.deploy(stack))
    await manager.place(Self.web)
    await manager.reportTasks(phase)
  }

  private func report() async -> ProgressReport { ViewReader(await manager.view()).progress(ofStack: nil) }

  private func effectsOnShop() async -> SideEffects {
    var effects = SideEffects(before: await report().services)
    effects.stacks = ["shop"]
    return effects
  }

  private func goal(_ effects: SideEffects, isBinding: Bool = true) -> SideEffectsGoal {
    SideEffectsGoal(index: 1, start: 1_000, effects: effects, isBinding: isBinding)
  }

  private func removeTasks() async {
    manager.decide(.assign(remove: await manager.view().state.tasks(of: Self.web).map(\.id), add: []))
    await manager.reportTasks(.serving)
  }

  @Test("a service that served before is awaited, and its failure is the command's")
  func served() async {
    await start(.serving)
    let goal = goal(await effectsOnShop())
    await removeTasks()
    let stopped = await report()
    #expect(goal.progress(in: stopped) == .halted("a task of shop/web has no place"))
    #expect(!goal.hasFailure(in: stopped))
    await manager.place(Self.web)
    await manager.reportTasks(.unhealthy)
    let failing = await report()
    #expect(goal.progress(in: failing) == .moving && goal.hasFailure(in: failing))
    await manager.reportTasks(.serving)
    let serving = await report()
    #expect(goal.progress(in: serving) == .done && goal.effects.remaining(in: serving, since: 1_000).isEmpty)
  }

  @Test("a service that was broken before gets time, and is named, but does not fail the command")
  func broken() async {
    await start(.unhealthy)
    let effects = await effectsOnShop()
    let report = await report()
    #expect(goal(effects).progress(in: report) == .done && !goal(effects).hasFailure(in: report))
    #expect(goal(effects, isBinding: false).progress(in: report) == .moving)
    #expect(effects.remaining(in: report, since: 1_000).first?.hasPrefix("shop/web has 0 of 2") ?? false)
  }

  @Test("a stack that waits for an operator is named at once")
  func held() async {
    await start(.serving)
    let effects = await effectsOnShop()
    manager.decide(.volume(.hold(stack: "shop", true)))
    await removeTasks()
    let report = await report()
    #expect(goal(effects, isBinding: false).progress(in: report) == .done)
    #expect(effects.remaining(in: report, since: 1_000).joined().contains("stopped for a restore"))
  }

  @Test("a change of a node does not wait for a broken service that it leaves alone")
  func untouched() async {
    await start(.unhealthy)
    let report = await report()
    var effects = SideEffects(before: report.services)
    effects.node = "a"
    #expect(effects.services(in: report).isEmpty)
  }

  @Test("a deploy names a database's pending restart, once the primary has read its parameters")
  func pendingRestart() async throws {
    let manager = FakeManager.withDatabase()
    let goal = DeployGoal(services: ServicesGoal(index: 1, names: []), databases: ["plone"])
    let specification = try #require(await manager.view().state.databases["plone"]?.specification)
    manager.updateServer(on: "a") { $0.parameterFingerprint = specification.parameterFingerprint &+ 1 }
    #expect(goal.progress(in: ViewReader(await manager.view()).progress(ofStack: nil)) == .moving)
    manager.updateServer(on: "a") {
      $0.parameterFingerprint = specification.parameterFingerprint
      $0.pendingRestart = ["shared_buffers"]
    }
    let report = ViewReader(await manager.view()).progress(ofStack: nil)
    #expect(goal.progress(in: report) == .done)
    #expect(goal.remaining(in: report).joined().contains("a pending restart on a for shared_buffers"))
  }

  @Test("remove waits until the containers have stopped")
  func removal() async throws {
    await start(.serving)
    try await Operator.withManager(manager) { ana async throws in
      let result = try await ana.tercet("remove", "shop", "-y", "--timeout", "3s")
      #expect(result.code == 4 && result.output.contains("stopping on a"), "\(result.output)\(result.errors)")
    }
    manager.updateReport(of: "a") { $0.tasks = [] }
    manager.updateReport(of: "b") { $0.lacksEngine = true }
    let goal = StoppedGoal(index: 1, scope: StackScope("shop"), tasks: [])
    let report = await report()
    #expect(goal.progress(in: report) == .done)
    #expect(goal.remaining(in: report).joined().contains("when Docker on node b answers"))
  }
}
