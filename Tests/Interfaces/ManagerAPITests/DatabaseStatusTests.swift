import APIDocuments
import Cluster
import FakeManager
import Foundation
import Manager
import ServerSupport
import TestTraits
import Testing
import Timing

@Suite("Databases in the operators' API", .timed(.clients))
struct DatabaseStatusTests {
  private static func status(_ manager: FakeManager) async -> ClusterStatus {
    ViewReader(await manager.view()).status
  }

  private static func problems(_ manager: FakeManager) async -> [String] {
    await status(manager).problems.filter { $0.hasPrefix("database ") }
  }

  @Test(
    "a server's health is named, and only a healthy or overloaded primary is writable",
    arguments: [
      (DatabaseObservation.Health.overloaded, "overloaded", true, "is overloaded"),
      (.hung, "hung", false, "is hung"), (.diskFull, "diskFull", false, "disk is full; free space"),
    ])
  func health(health: DatabaseObservation.Health, name: String, isWritable: Bool, problem: String) async {
    let manager = FakeManager.withDatabase()
    #expect(await Self.problems(manager).isEmpty)
    manager.updateServer(on: "a") { $0.health = health }
    let database = await Self.status(manager).databases[0]
    #expect(database.writable == isWritable && database.servers.map(\.health?.rawValue) == [name, "healthy"])
    #expect(
      await Self.problems(manager).contains { $0.hasPrefix("database plone on a: ") && $0.contains(problem) })
  }

  @Test("the status names no reinit while a switchover would refuse it")
  func damagedDuringSwitchover() async {
    let manager = FakeManager.withDatabase()
    manager.updateServer(on: "b") {
      $0.health = .damaged
      $0.findings = [ServerFinding(.damaged, "gone")]
    }
    manager.decide(
      .database(DatabaseStep(database: "plone", expectedEpoch: 5, mode: .switching(from: "a", to: "b"))))
    #expect(manager.decide(.databaseChange("plone", .reinit(node: "b"))).outcome != .accepted)
    let problems = await Self.problems(manager)
    #expect(problems.contains { $0.contains("gone") } && !problems.contains { $0.contains("db reinit") })
  }

  @Test("a secondary that cannot be promoted is not in sync, and the problem says why")
  func notPromotable() async {
    let faults: [(problem: String, change: @Sendable (inout DatabaseObservation) -> Void)] = [
      ("`tercet db restart plone --node b`", { $0.follower?.isReplayPaused = true }),
      (
        "`tercet db reinit plone b`",
        {
          $0.health = .damaged
          $0.findings = [ServerFinding(.damaged, "gone")]
        }
      ),
      (
        "runs Postgres 15, which this node lacks",
        {
          $0.maintenance.version = 15
          $0.maintenance.installed = [18]
        }
      ),
    ]
    for (problem, change) in faults {
      let manager = FakeManager.withDatabase()
      manager.updateServer(on: "a") {
        $0.maintenance.version = 15
        $0.maintenance.installed = [15]
      }
      manager.updateServer(on: "b") { change(&$0) }
      let database = await Self.status(manager).databases[0]
      let problems = await Self.problems(manager)
      #expect(database.writable && !database.replicated)
      #expect(problems.first?.hasPrefix("database plone is not replicated: b cannot be promoted: ") == true)
      #expect(problems.contains { $0.contains(problem) }, "\(problems)")
    }
  }

  @Test("a lagging replay is a problem that delays a switchover, and leaves the database replicated")
  func replayLag() async {
    let manager = FakeManager.withDatabase()
    manager.updateServer(on: "b") { $0.follower?.replayDelay = .seconds(2) }
    #expect(await Self.problems(manager).isEmpty)
    manager.updateServer(on: "b") {
      $0.follower?.replayed = LSN(0)
      $0.follower?.received = LSN(116 << 20)
    }
    let database = await Self.status(manager).databases[0]
    #expect(database.replicated && database.servers.map(\.delaysSwitchover) == [nil, true])
    #expect(
      await Self.problems(manager).map { $0.contains("on b: its WAL replay lags by 116 MiB and 2 s") } == [
        true
      ])
  }

  @Test("a setting of ALTER SYSTEM is a problem unless the other server has it too, or does not tell")
  func overrides() async {
    let manager = FakeManager.withDatabase()
    manager.updateServer(on: "a") { $0.overrides = [Setting("jit", "1"), Setting("work_mem", "2")] }
    #expect(await Self.problems(manager).isEmpty)
    manager.updateServer(on: "b") { $0.overrides = [Setting("jit", "1")] }
    #expect(
      await Self.problems(manager).map { $0.contains("on a: ALTER SYSTEM has set work_mem here") } == [true])
    manager.updateServer(on: "b") { $0.overrides?.append(Setting("work_mem", "3")) }
    #expect(await Self.problems(manager).count == 2)
  }

  @Test("a collation version that differs from the primary's is a problem, and an unknown one is not")
  func collations() async {
    let manager = FakeManager.withDatabase()
    manager.updateServer(on: "a") {
      $0.dependencies = [Setting("glibc", "2.36"), Setting("ICU", "153.120")]
    }
    manager.updateServer(on: "b") { $0.dependencies = [Setting("glibc", "2.36")] }
    #expect(await Self.problems(manager).isEmpty)
    manager.updateServer(on: "b") {
      $0.dependencies = [Setting("glibc", "2.41"), Setting("ICU", "153.128")]
    }
    let database = await Self.status(manager).databases[0]
    let problems = await Self.problems(manager)
    #expect(database.replicated && database.servers.map { $0.findings?.map(\.kind) } == [nil, [.collation]])
    #expect(problems.map { $0.contains("glibc 2.41, not 2.36; ICU 153.128, not 153.120") } == [true])
  }

  @Test("a secondary with another architecture than the primary's is a problem")
  func architectures() async throws {
    let manager = FakeManager.withDatabase()
    var description = try #require(await manager.view().state.nodes["b"]?.description)
    description.architecture = "aarch64"
    manager.decide(.register(description))
    let problems = await Self.problems(manager)
    #expect(
      problems.map { $0.contains("on b: its architecture differs from the primary's (aarch64, not x86_64)") }
        == [true])
  }

  @Test("a slow secondary is named although the primary reports it, and only advises, as a crash does")
  func incidents() async {
    let manager = FakeManager.withDatabase()
    manager.updateServer(on: "a") {
      $0.incidents = [
        ServerIncident(.databaseCrashed, "crashed"),
        ServerIncident(.diskSlow, "slow", concernsSecondary: true),
      ]
    }
    let details = (await Self.status(manager).problemDetails ?? []).filter { $0.subject == "plone" }
    #expect(details.map(\.message) == ["database plone on a: crashed", "database plone on b: slow"])
    #expect(details.map(\.node) == ["a", "b"])
    #expect(await Self.problems(manager).isEmpty)
  }

  @Test("a missing dependency is a problem, and hinders a switchover unless the primary lacks it too")
  func missingDependency() async {
    let manager = FakeManager.withDatabase()
    for node in ["b", "a"] {
      manager.updateServer(on: node) { $0.dependencies = [Setting("the library postgis-3", "")] }
      let problems = await Self.problems(manager)
      #expect(problems.contains { $0.contains("on \(node): its machine lacks") && $0.contains("postgis-3") })
      #expect(await Self.status(manager).databases[0].replicated == (node == "a"))
    }
  }

  @Test("a fence, a pause, a pending restart and each warning are problems")
  func severalProblems() async throws {
    let manager = FakeManager.withDatabase()
    manager.decide(.databaseChange("plone", .pause))
    manager.updateServer(on: "a") {
      $0.primary?.isFenced = true
      $0.pendingRestart = ["shared_buffers"]
    }
    manager.updateServer(on: "b") { $0.warnings = ["first", "second"] }
    let expected = [
      "is not writable", "on a: the server is fenced", "on b: first", "on b: second",
      "`tercet db resume plone`",
      "on a for shared_buffers; run `tercet db restart plone --pending`",
    ]
    let problems = await Self.problems(manager)
    try #require(problems.count == expected.count, "\(problems)")
    for (problem, part) in zip(problems, expected) { #expect(problem.contains(part)) }
  }

  @Test("rejected parameters are a problem, and are not part of the deployed stack")
  func rejected() async {
    let manager = FakeManager.withDatabase()
    var stack = FakeManager.databaseStack()
    stack.databases[0].parameters = [Setting("wal_keep_segments", "8")]
    manager.decide(.deploy(stack))
    #expect(await Self.status(manager).databases[0].parameterChange?.state == .validating)
    #expect(await Self.problems(manager).isEmpty)
    await manager.validateParameters(rejection: "unknown wal_keep_segments")
    #expect(await Self.status(manager).databases[0].parameterChange?.state == .rejected)
    #expect(
      await Self.problems(manager) == [
        "database plone: parameters rejected: unknown wal_keep_segments; the last valid parameters stay in force"
      ])
    #expect(ViewReader(await manager.view()).stack(named: "data")?.databases[0].parameters == [])
  }

  @Test(
    "a primary whose manager restarts is writable while its secondary reaches it", arguments: [true, false])
  func managerRestarts(reachesPrimary: Bool) async {
    let manager = FakeManager.withDatabase(node: "c")
    manager.ageReport(of: "a", to: .seconds(9))
    manager.updateServer(on: "b") { $0.follower?.link = reachesPrimary ? .confirmed : .unconfirmed }
    #expect(await Self.status(manager).databases[0].writable == reachesPrimary)
  }

  @Test(
    "an operator's change is read from JSON, and written the same way",
    arguments: [
      (#"{"restartDatabase":{"database":"plone","nodes":["b"]}}"#, DatabaseChange.restart(nodes: ["b"])),
      (#"{"reinitDatabase":{"database":"plone","node":"b"}}"#, .reinit(node: "b")),
      (#"{"cancelReinit":{"database":"plone"}}"#, .cancelReinit),
      (#"{"pauseDatabase":{"database":"plone"}}"#, .pause),
      (#"{"resumeDatabase":{"database":"plone"}}"#, .resume),
      (#"{"removeDatabase":{"database":"plone"}}"#, .remove),
    ])
  func intents(text: String, change: DatabaseChange) throws {
    let intent = try JSONDecoder().decode(OperatorIntent.self, from: Data(text.utf8))
    #expect(intent.intent == .databaseChange("plone", change))
    #expect(JSON.text(intent) == text)
  }

  @Test(
    "an operator cannot submit the leader's decisions",
    arguments: ["databaseChange", "validated", "completed"])
  func leadersDecisions(key: String) {
    let text = #"{"\#(key)":{"database":"plone","change":1,"request":1,"node":"a"}}"#
    #expect(throws: DecodingError.self) {
      try JSONDecoder().decode(OperatorIntent.self, from: Data(text.utf8))
    }
  }

  @Test("documents of a manager that predates `tercet db` are read")
  func olderManager() throws {
    let progress = """
      {"appliedIndex":9,"answeredBy":"a","isCurrent":true,"services":[],"caches":[],"lostNodes":[],"drainedNodes":[],
       "databases":[{"name":"plone","stack":"data","zones":["a"],"mode":"solo","summary":"alone on a","primary":"a",
        "epoch":3,"writable":true,"replicated":false,"servers":[{"node":"a","role":"primary"}]}]}
      """
    let report = try JSONDecoder().decode(ProgressReport.self, from: Data(progress.utf8))
    #expect(DatabaseDiagnosis(report.databases[0], isCurrent: true).problems.isEmpty)
    let history = #"{"appliedIndex":9,"answeredBy":"a","unconfirmedMilliseconds":0,"records":[]}"#
    #expect(try JSONDecoder().decode(HistoryPage.self, from: Data(history.utf8)).freshness.warning == nil)
  }
}
