import APIDocuments
import Cluster
import FakeManager
import Manager
import Raft
import ServerSupport
import TestTraits
import Testing

@testable import tercet

@Suite("The goals that commands wait for", .timed(.clients))
struct GoalTests {
  private static let web = ServiceName(stack: "shop", service: "web")

  private static func deployed() async -> FakeManager {
    let manager = FakeManager()
    manager.registerNodes()
    manager.decide(.deploy(FakeManager.webStack()))
    await manager.place(web)
    await manager.reportTasks(.serving)
    return manager
  }

  private static func progress(_ manager: FakeManager, _ goal: some Goal) async -> Progress {
    let view = await manager.view()
    let report = ViewReader(view).progress(ofStack: nil)
    if let drain = goal as? DrainGoal, drain.managers == view.managers.map(\.name) {
      // Only servers that report are known to the command as members of a switchover.
      let phases = [
        view.drainInput(of: drain.node), report.drainInput(of: drain.node, managers: drain.managers),
      ]
      .map { DrainStatus($0).phase == .waiting ? .moving : DrainStatus($0).phase }
      #expect(phases[0] == phases[1], "the node and the command agree")
    }
    return goal.progress(in: report)
  }

  private static func goal(_ index: UInt64 = 1) -> ServicesGoal {
    ServicesGoal(index: index, names: ["shop/web"])
  }

  @Test("a service is done when all its tasks serve")
  func serving() async {
    let manager = await Self.deployed()
    #expect(await Self.progress(manager, Self.goal()) == .done)
  }

  @Test(
    "a service is not done while a task does less",
    arguments: [
      TaskReport.Phase.preparing, .starting, .healthy, .unhealthy, .ended(succeeded: false, message: ""),
      .ended(succeeded: true, message: ""),
    ])
  func unfinishedPhases(phase: TaskReport.Phase) async {
    let manager = await Self.deployed()
    manager.updateReport(of: "b") { $0.tasks[0].phase = phase }
    #expect(await Self.progress(manager, Self.goal()) == .moving)
  }

  @Test("a healthy task is done where no balancer could lead traffic to it")
  func unbalanced() async {
    let manager = FakeManager()
    manager.registerNodes(balanced: false)
    manager.decide(.deploy(FakeManager.webStack()))
    await manager.place(Self.web)
    await manager.reportTasks(.healthy)
    #expect(await Self.progress(manager, Self.goal()) == .done)
  }

  @Test("a job that was to end and succeeded is done")
  func job() async {
    let manager = FakeManager()
    manager.registerNodes()
    var stack = FakeManager.webStack()
    stack.services[0].restart.condition = .none
    manager.decide(.deploy(stack))
    await manager.place(Self.web)
    await manager.reportTasks(.ended(succeeded: true, message: ""))
    #expect(await Self.progress(manager, Self.goal()) == .done)
  }

  @Test("a report that has grown old proves nothing")
  func staleReport() async {
    let manager = await Self.deployed()
    manager.ageReport(of: "b", to: .seconds(3))
    #expect(await Self.progress(manager, Self.goal()) == .moving)
  }

  @Test("too few tasks, an old task, or a container on its way out keep a service from being done")
  func orphans() async {
    let manager = await Self.deployed()
    manager.decide(.scale(Self.web, replicas: 3))
    #expect(await Self.progress(manager, Self.goal()) == .moving)
    manager.decide(.scale(Self.web, replicas: 1))
    #expect(await Self.progress(manager, Self.goal()) == .moving)
    let tasks = await manager.view().state.tasks(of: Self.web)
    manager.decide(.assign(remove: [tasks[1].id], add: []))
    #expect(await Self.progress(manager, Self.goal()) == .moving, "its container still runs")
    manager.updateReport(of: "b") { $0.tasks = [] }
    #expect(await Self.progress(manager, Self.goal()) == .done)
  }

  @Test("a rollout is done when it has ended, rolled back when it went back, stuck when it is paused")
  func rollouts() async {
    let manager = await Self.deployed()
    let index = manager.decide(.deploy(FakeManager.webStack(image: "web:2"))).index
    await manager.place(Self.web)
    await manager.reportTasks(.serving)
    #expect(await Self.progress(manager, Self.goal(index)) == .moving)
    manager.decide(.rollout(Self.web, revision: index, .rollBack(reason: "2 tasks failed")))
    #expect(await Self.progress(manager, Self.goal(index)) == .moving)
    await manager.place(Self.web)
    await manager.reportTasks(.serving)
    let old = await manager.view().state.services[Self.web]?.revision ?? 0
    manager.decide(.rollout(Self.web, revision: old, .completed))
    #expect(
      await Self.progress(manager, Self.goal(index)) == .rolledBack("rolled back: shop/web: 2 tasks failed"))
    // The outcome of an earlier change does not decide a later one.
    let later = manager.decide(.deploy(FakeManager.webStack(replicas: 2))).index
    #expect(await Self.progress(manager, Self.goal(later)) == .done)
    let third = manager.decide(.deploy(FakeManager.webStack(image: "web:3"))).index
    manager.decide(.rollout(Self.web, revision: third, .paused(reason: "1 task failed")))
    #expect(
      await Self.progress(manager, Self.goal(third))
        == .stuck(
          "the rollout is paused: shop/web: 1 task failed; the former version takes the place of failed tasks"
        ))
  }

  @Test(
    "while an earlier rollout is paused, a service is scaled when so many tasks serve, of whatever revision")
  func scaledInPause() async {
    let manager = await Self.deployed()
    let index = manager.decide(.deploy(FakeManager.webStack(image: "web:2"))).index
    manager.decide(.rollout(Self.web, revision: index, .paused(reason: "1 task failed")))
    let goal = Self.goal(manager.decide(.scale(Self.web, replicas: 3)).index)
    #expect(await Self.progress(manager, goal) == .moving)
    let old = await manager.view().state.tasks(of: Self.web)[0].revision
    manager.decide(
      .assign(remove: [], add: [Assignment(service: Self.web, slot: 3, node: "a", revision: old)]))
    #expect(await Self.progress(manager, goal) == .moving)
    await manager.reportTasks(.serving)
    #expect(await Self.progress(manager, goal) == .done)
  }

  @Test("a failed rollout quotes only a task of the version that failed", arguments: [false, true])
  func quotedFailure(isRolledBack: Bool) async {
    let manager = await Self.deployed()
    let index = manager.decide(.deploy(FakeManager.webStack(image: "web:2"))).index
    manager.decide(.rollout(Self.web, revision: index, .paused(reason: "1 task failed")))
    var report = ViewReader(await manager.view()).progress(ofStack: nil)
    let old = report.services[0].tasks[0].revision
    report.services[0].rollout?.fallback = nil
    if isRolledBack {
      report.services[0].rollout?.phase = .rolledBack
      report.services[0].rollout?.from = index
      report.services[0].rollout?.to = old
    }
    func expected(_ quote: String) -> Progress {
      let reason = "shop/web: 1 task failed\(quote)"
      return isRolledBack ? .rolledBack("rolled back: \(reason)") : .stuck("the rollout is paused: \(reason)")
    }
    report.services[0].tasks[0].phase = .failed
    report.services[0].tasks[0].message = "exited with 127"
    #expect(Self.goal(index).progress(in: report) == expected(""))
    report.services[0].tasks[1].revision = index
    report.services[0].tasks[1].phase = .failed
    report.services[0].tasks[1].message = "exited with 1"
    #expect(Self.goal(index).progress(in: report) == expected(" (exited with 1)"))
    report.services[0].serving = 0
    report.services[0].tasks[1].desired = true
    #expect(
      Self.goal(index).remaining(in: report)
        == ["shop/web has 0 of 2 tasks ready: exited with 1; see `tercet logs shop/web`"])
  }

  @Test("a version is ready once one of its own tasks is")
  func readyRevisions() async {
    let manager = await Self.deployed()
    let index = manager.decide(.deploy(FakeManager.webStack(image: "web:2"))).index
    #expect(ViewReader(await manager.view()).readyRevisions.isEmpty)
    await manager.place(Self.web)
    await manager.reportTasks(.starting)
    #expect(ViewReader(await manager.view()).readyRevisions.isEmpty)
    await manager.reportTasks(.serving)
    #expect(ViewReader(await manager.view()).readyRevisions == ["shop": [Self.web: index]])
  }

  @Test("a service that somebody removed meanwhile is a failure")
  func removed() async {
    let manager = await Self.deployed()
    manager.decide(.remove(stack: "shop"))
    #expect(await Self.progress(manager, Self.goal()) == .failed("shop/web was removed meanwhile"))
  }

  @Test("a node is drained when nothing runs there any more, however short of tasks another service is")
  func drain() async {
    let manager = await Self.deployed()
    manager.decide(.deploy(FakeManager.webStack("other")))
    let goal = DrainGoal(
      index: manager.decide(.drain(node: "a")).index, node: "a", managers: ["a", "b", "c"])
    let old = await manager.view().state.tasks(of: Self.web).first { $0.node == "a" }
    guard let old else {
      Issue.record("a had a task")
      return
    }
    manager.decide(
      .assign(
        remove: [], add: [Assignment(service: Self.web, slot: 1, node: "b", revision: old.revision)]))
    #expect(await Self.progress(manager, goal) == .moving)
    manager.decide(.assign(remove: [old.id], add: []))
    #expect(await Self.progress(manager, goal) == .moving, "its container still runs")
    var released = ViewReader(await manager.view()).progress(ofStack: nil)
    #expect(released.orphans == ["a": [old.containerName]])
    released.orphans = nil
    #expect(goal.progress(in: released) == .done, "a released manager does not report that")
    await manager.reportTasks(.serving)
    #expect(await Self.progress(manager, goal) == .done)
    manager.decide(.activate(node: "a"))
    #expect(await Self.progress(manager, goal) == .failed("a was activated meanwhile"))
  }

  @Test("a drain names the tasks that no other node takes, and gives up waiting for them")
  func drainWithoutPlace() async throws {
    let manager = await Self.deployed()
    let goal = DrainGoal(
      index: manager.decide(.drain(node: "a")).index, node: "a", managers: ["a", "b", "c"])
    let reason =
      "no other node takes shop/web.1 (see ports, constraints, limits and reservations): "
      + "unavailable while a is down"
    // The controllers have not run yet, or no node fits.
    #expect(await Self.progress(manager, goal) == .halted(reason))
    try await TestCluster().run(manager) { client, _ async throws in
      var options = WaitOptions()
      options.detach = false
      options.timeout = TimeLimit(duration: .seconds(60), description: "1m")
      let waiting = Waiting(client: client, options: options, isSilent: true, patience: .milliseconds(300))
      await #expect(throws: CommandFailure(.unfinished, reason)) { try await waiting.wait(for: goal) }
      #expect(try await goal.verdict(after: waiting) == .downtime(reason))
    }
    func verdict() async -> DrainVerdict {
      goal.verdict(stuckFor: "db is broken", in: ViewReader(await manager.view()).progress(ofStack: nil))
    }
    #expect(await verdict() == .downtime("db is broken; \(reason)"), "all downtime is named")
    // A rollout may make room.
    manager.decide(.deploy(FakeManager.webStack(image: "web:2")))
    #expect(await Self.progress(manager, goal) == .moving)
    #expect(await verdict() == .unfinished(CommandFailure(.unfinished, "db is broken")))
  }

  @Test(
    "an ended task keeps no node from being drained: if it is to run again, it does so elsewhere",
    arguments: [true, false])
  func drainWithFinished(succeeded: Bool) async {
    let manager = await Self.deployed()
    let goal = DrainGoal(
      index: manager.decide(.drain(node: "a")).index, node: "a", managers: ["a", "b", "c"])
    await manager.reportTasks(.ended(succeeded: succeeded, message: ""))
    #expect(await Self.progress(manager, goal) == .done)
  }

  @Test("a node is drained when its databases take writes elsewhere, not while they switch over")
  func drainDatabase() async {
    let manager = FakeManager()
    manager.registerNodes()
    manager.replicateDatabase()
    let goal = DrainGoal(
      index: manager.decide(.drain(node: "a")).index, node: "a", managers: ["a", "b", "c"])
    #expect(await Self.progress(manager, goal) == .moving)
    let steps: [Database.Mode] = [
      .switching(from: "a", to: "b"), .stopped(from: "a", to: "b", at: LSN(5_000)),
      .promoting(primary: "b", from: "a"),
    ]
    for (ordinal, mode) in steps.enumerated() {
      manager.decide(
        .database(DatabaseStep(database: "plone", expectedEpoch: UInt64(5 + ordinal), mode: mode)))
      #expect(await Self.progress(manager, goal) == .moving, "\(mode)")
      #expect(
        goal.items(in: ViewReader(await manager.view()).progress(ofStack: nil)).contains {
          $0.name == "plone"
        })
    }
    manager.decide(
      .database(DatabaseStep(database: "plone", expectedEpoch: 8, mode: .solo(primary: "b"))))
    #expect(await Self.progress(manager, goal) == .done)
  }

  @Test("a drain says when a database has nowhere to go, and waits while one may still find a place")
  func drainLonely() async {
    for (zones, expected) in [
      (["zone-a"], Progress.stuck("no other zone has a copy of plone: unavailable while a is down")),
      (["zone-a", "zone-b"], .moving),
    ] {
      let manager = FakeManager()
      manager.registerNodes()
      var stack = FakeManager.databaseStack()
      stack.databases[0].zones = zones
      manager.decide(.deploy(stack))
      let goal = DrainGoal(
        index: manager.decide(.drain(node: "a")).index, node: "a", managers: ["a", "b", "c"])
      #expect(await Self.progress(manager, goal) == .done, "it waits for a node, and this one is out")
      for (epoch, mode) in [(1, Database.Mode.initializing(primary: "a")), (2, .solo(primary: "a"))] {
        manager.decide(
          .database(DatabaseStep(database: "plone", expectedEpoch: UInt64(epoch), mode: mode)))
      }
      #expect(await Self.progress(manager, goal) == expected)
    }
  }

  @Test("a node is drained when another leads, unless it is the only manager")
  func drainLeader() async {
    let manager = FakeManager()
    manager.registerNodes()
    let goal = DrainGoal(
      index: manager.decide(.drain(node: "c")).index, node: "c", managers: ["a", "b", "c"])
    #expect(await Self.progress(manager, goal) == .moving)
    manager.see { $0.leadership.leader = nil }
    #expect(await Self.progress(manager, goal) == .moving)
    #expect(
      await Self.progress(manager, DrainGoal(index: goal.index, node: "c", managers: ["c"]))
        == .done
    )
    manager.see { $0.leadership.leader = NodeID(1) }
    #expect(await Self.progress(manager, goal) == .done)
  }

  @Test("a deployment is done when its databases take writes, too")
  func deployment() async {
    let manager = FakeManager()
    manager.registerNodes()
    let services = ServicesGoal(index: 1, names: [])
    let goal = DeployGoal(services: services, databases: ["plone"])
    manager.decide(.deploy(FakeManager.databaseStack()))
    #expect(await Self.progress(manager, goal) == .moving)
    #expect(await Self.progress(manager, DeployGoal(services: services, databases: [])) == .done)
    manager.replicateDatabase()
    #expect(await Self.progress(manager, goal) == .done)
    manager.updateReport(of: "a") { $0.databases[0].server = .stopped }
    #expect(await Self.progress(manager, goal) == .moving)
  }

  @Test("a promotion is reached when the secondary takes writes, and failed when it was abandoned")
  func promotion() async {
    let manager = FakeManager()
    manager.registerNodes()
    manager.replicateDatabase()
    let goal = PromotionGoal(
      index: manager.decide(.promote(database: "plone")).index, database: "plone", target: "b")
    #expect(await Self.progress(manager, goal) == .moving)
    var epoch: UInt64 = 6
    func step(_ mode: Database.Mode) {
      manager.decide(.database(DatabaseStep(database: "plone", expectedEpoch: epoch, mode: mode)))
      epoch += 1
    }
    step(.sync(primary: "a", secondary: "b"))
    guard case .failed = await Self.progress(manager, goal) else {
      Issue.record("it was abandoned")
      return
    }
    step(.promoting(primary: "b", from: "a"))
    step(.solo(primary: "b"))
    #expect(await Self.progress(manager, goal) == .moving, "its server still follows")
    manager.updateReport(of: "b") {
      $0.databases[0].server = .primary(position: LSN(9_000), synchronousStandby: nil, standbys: [])
    }
    #expect(await Self.progress(manager, goal) == .done)
  }

  @Test("a purge waits for caches that can be reached, and names the others")
  func purge() async {
    let manager = FakeManager()
    manager.registerNodes()
    for node in ["a", "b"] {
      manager.updateReport(of: node) {
        $0.caches = [
          CacheReport(cache: "cache-\(node)", isReachable: node == "a", position: 3, bans: 0)
        ]
      }
    }
    let goal = PurgeGoal(index: manager.decide(.purge([.everything])).index)
    #expect(await Self.progress(manager, goal) == .moving)
    manager.updateReport(of: "a") { $0.caches[0].position = goal.index }
    #expect(await Self.progress(manager, goal) == .done)
    #expect(goal.behind(in: ViewReader(await manager.view()).progress(ofStack: nil)) == ["cache-b"])
    let shown = goal.items(in: ViewReader(await manager.view()).progress(ofStack: nil)).map(\.text)
    #expect(
      shown == [
        "purged", "not reachable; it is purged as soon as it is, and may serve the old page until then",
      ])
    let all = PurgeGoal(index: goal.index, waitsForAll: true)
    #expect(await Self.progress(manager, all) == .moving)
  }
}
