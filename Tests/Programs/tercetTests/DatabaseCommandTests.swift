import APIDocuments
import Cluster
import Eventually
import FakeManager
import Foundation
import Manager
import ServerSupport
import TestTraits
import Testing
import Timing

@testable import tercet

@Suite("tercet db", .timed(.clients))
struct DatabaseCommandTests {
  private static func plone(_ manager: FakeManager) async -> Database? {
    await manager.view().state.databases["plone"]
  }

  private static func progress(_ manager: FakeManager, _ goal: some Goal) async -> tercet.Progress {
    goal.progress(in: ViewReader(await manager.view()).progress(ofStack: nil))
  }

  private static func rows(_ text: String) -> [String] {
    text.split(separator: "\n").map { $0.split(separator: " ").joined(separator: " ") }
  }

  @Test("status shows each member, and its JSON has the objects of `tercet status`")
  func status() async throws {
    struct Document: Decodable { let databases: [DatabaseStatus] }
    let manager = FakeManager.withDatabase()
    manager.updateServer(on: "a") {
      $0.server = .busy(.unknown)
      $0.health = .overloaded
    }
    manager.updateServer(on: "b") { $0.pendingRestart = ["shared_buffers"] }
    try await Operator.withManager(manager) { ana async throws in
      let rows = Self.rows(try await ana.tercet("db", "status").output)
      #expect(rows.contains("a primary overloaded 4 - -"), "\(rows)")
      #expect(rows.contains("b sync secondary streaming 4 - shared_buffers"), "\(rows)")
      let json = try await ana.tercet("db", "status", "plone", "--json").output
      let databases = try JSONDecoder().decode(Document.self, from: Data(json.utf8)).databases
      #expect(databases == ViewReader(await manager.view()).status.databases)
      manager.ageReport(of: "b", to: .seconds(9))
      #expect(
        Self.rows(try await ana.tercet("db", "status").output).contains("b sync secondary no report - - -"))
    }
  }

  @Test("without a quorum status answers with exit code 0, marked stale")
  func stale() async throws {
    let manager = FakeManager.withDatabase()
    manager.fail(with: .noQuorum)
    try await Operator.withManager(manager) { ana async throws in
      for tool in [try await ana.tercet("status", "--json"), try await ana.tercet("db", "status", "--json")] {
        #expect(tool.code == 0)
        for part in [#""isCurrent":false"#, #""writable":false"#, "this may be old"] {
          #expect(tool.output.contains(part))
        }
      }
    }
  }

  @Test("an unknown database is an error that names the known ones")
  func unknown() async throws {
    try await Operator.withManager(.withDatabase()) { ana async throws in
      for command in ["status", "history", "psql", "restart", "pause", "remove"] {
        let tool = try await ana.tercet("db", command, "shop")
        #expect(tool.code == 1 && tool.errors.contains("no database shop; the cluster has plone"), "\(tool)")
      }
    }
  }

  @Test("history has a line for each transition, with its reason")
  func history() async throws {
    let manager = FakeManager.withDatabase()
    var step = DatabaseStep(database: "plone", expectedEpoch: 5, mode: .promoting(primary: "b", from: "a"))
    step.reason = .primaryHung
    manager.decide(.database(step))
    try await Operator.withManager(manager) { ana async throws in
      let lines = try await ana.tercet("db", "history", "plone", "--json").output.split(separator: "\n")
      let transitions = try lines.map {
        try JSONDecoder().decode(DatabaseHistory.Transition.self, from: Data($0.utf8))
      }
      #expect(transitions.map(\.mode) == [.initializing, .solo, .syncing, .sync, .promoting])
      let last = Self.rows(try await ana.tercet("db", "history", "plone").output).last
      #expect(last?.hasSuffix("6 promoting being promoted on b the primary's server is hung") == true)
    }
  }

  @Test("psql gets the password in its environment only, handles signals, and decides the exit code")
  func psql() async throws {
    try await Operator.withManager(.withDatabase()) { ana async throws in
      let environment = ["TERCET_HOME": ana.home, "PATH": ana.home, "PGHOSTADDR": "127.0.0.9"]
      let missing = try await CommandLineTool.run(["db", "psql", "plone"], environment: environment)
      #expect(missing.code == 1 && missing.errors.contains("install the PostgreSQL client"))
      let script = """
        #!/bin/bash
        echo "$*|$PGDATABASE|$PGPASSWORD|$PGHOSTADDR"
        /usr/bin/stat -c %a "$2"
        /bin/grep SigBlk /proc/self/status
        exit 7
        """
      try script.write(toFile: "\(ana.home)/psql", atomically: false, encoding: .utf8)
      try FileManager.default.setAttributes([.posixPermissions: 0o700], ofItemAtPath: "\(ana.home)/psql")
      let primary = try await CommandLineTool.run(
        ["db", "psql", "plone", "--", "-c", "select 1"], environment: environment)
      #expect(primary.code == 7, "\(primary)")
      let directory = try #require(primary.output.split(separator: " ").dropFirst().first)
      #expect(
        primary.output
          == "-h \(directory) -p 5432 -U plone -c select 1|plone|secret|\n700\nSigBlk:\t0000000000000000\n")
      #expect(!FileManager.default.fileExists(atPath: String(directory)))
      let replica = try await CommandLineTool.run(
        ["db", "psql", "plone", "--replica"], environment: environment)
      #expect(replica.output.hasPrefix("-h 10.0.0.b ") && replica.errors.contains("node b cannot relay"))
    }
  }

  @Test("restart takes all members, one node, or those with pending parameters")
  func restart() async throws {
    let manager = FakeManager.withDatabase()
    try await Operator.withManager(manager) { ana async throws in
      let none = try await ana.tercet("db", "restart", "plone", "--pending", "--json")
      #expect(none.code == 0 && none.output.contains(#""outcome":"unchanged""#))
      #expect(await Self.plone(manager)?.request == nil)
      manager.updateServer(on: "a") { $0.pendingRestart = ["shared_buffers"] }
      let cases: [([String], [String])] = [
        ([], ["b", "a"]), (["--node", "b"], ["b"]), (["--pending"], ["a"]),
      ]
      for (options, nodes) in cases {
        let tool = try await CommandLineTool.run(
          ["db", "restart", "plone", "--detach"] + options, environment: ["TERCET_HOME": ana.home])
        #expect(tool.code == 0, "\(tool)")
        #expect(await Self.plone(manager)?.request?.nodes == nodes)
      }
      let late = try await ana.tercet("db", "restart", "plone", "--timeout", "1s")
      #expect(late.code == 4 && late.errors.contains("see `tercet db status plone`"))
    }
  }

  @Test("a restart is done when the request has ended and the database is writable")
  func restartGoal() async {
    let manager = FakeManager.withDatabase()
    let index = manager.decide(.databaseChange("plone", .restart(nodes: ["a"]))).index
    let goal = DatabaseRequestGoal(index: index, database: "plone", end: .writable)
    #expect(await Self.progress(manager, goal) == .moving)
    manager.updateServer(on: "a") { $0.server = .busy(.stopping) }
    manager.decide(.databaseChange("plone", .completed(request: index, node: "a")))
    #expect(await Self.progress(manager, goal) == .moving)
    manager.updateServer(on: "a") {
      $0.server = .primary(position: LSN(1), synchronousStandby: nil, standbys: [])
    }
    #expect(await Self.progress(manager, goal) == .done)
  }

  @Test("a promotion shows new warnings, but not the one about its target's last switchover")
  func promotionWarnings() async {
    let manager = FakeManager.withDatabase()
    manager.updateServer(on: "a") { $0.warnings = ["stopped waiting"] }
    manager.updateServer(on: "b") { $0.warnings = ["stopped waiting", "cannot start"] }
    let goal = PromotionGoal(index: 1, database: "plone", target: "b", earlierWarnings: ["stopped waiting"])
    let items = goal.items(in: ViewReader(await manager.view()).progress(ofStack: nil))
    #expect(
      items.dropFirst().map { "\($0.name): \($0.text)" } == ["  a: stopped waiting", "  b: cannot start"])
  }

  @Test("reinit refuses the primary, and is done when the secondary is synchronous again")
  func reinit() async throws {
    let manager = FakeManager.withDatabase()
    try await Operator.withManager(manager) { ana async throws in
      let refused = try await ana.tercet("db", "reinit", "plone", "a")
      #expect(refused.code == 1 && refused.errors.contains("a is the primary"))
      #expect(try await ana.tercet("db", "reinit", "plone", "b", "--detach").code == 0)
    }
    let index = try #require(await Self.plone(manager)?.request?.id)
    let goal = DatabaseRequestGoal(index: index, database: "plone", end: .replicated)
    manager.decide(.databaseChange("plone", .completed(request: index, node: "b")))
    #expect(await Self.progress(manager, goal) == .moving)
    manager.decide(
      .database(DatabaseStep(database: "plone", expectedEpoch: 6, mode: .sync(primary: "a", secondary: "b"))))
    #expect(await Self.progress(manager, goal) == .done)
  }

  @Test("pause and resume take effect")
  func pause() async throws {
    let manager = FakeManager.withDatabase()
    try await Operator.withManager(manager) { ana async throws in
      #expect(try await ana.tercet("db", "pause", "plone").code == 0)
      #expect(await Self.plone(manager)?.isPaused == true)
      #expect(try await ana.tercet("db", "resume", "plone").code == 0)
      #expect(await Self.plone(manager)?.isPaused == false)
    }
  }

  @Test("remove needs the name, waits for the reachable nodes, and says where the data is")
  func remove() async throws {
    let manager = FakeManager.withDatabase()
    try await Operator.withManager(manager) { ana async throws in
      let unasked = try await ana.tercet("db", "remove", "plone")
      #expect(unasked.code == 1 && unasked.errors.contains("--confirm plone"))
      #expect(try await ana.tercet("db", "remove", "plone", "--confirm", "plon").code == 1)
      #expect(await Self.plone(manager) != nil)
      async let removal = ana.tercet("db", "remove", "plone", "--confirm", "plone")
      try await eventually { manager.watchers > 0 }
      manager.ageReport(of: "b", to: .seconds(9))
      manager.updateReport(of: "a") { $0.databases = [] }
      let tool = try await removal
      #expect(tool.code == 0, "\(tool)")
      for part in ["renaming its data directory on a, b", ".removed-plone-TIME", "new, empty database"] {
        #expect(tool.output.contains(part), "\(tool)")
      }
    }
  }

  @Test("a deployment is not done while parameters are validated")
  func validating() async {
    let manager = FakeManager.withDatabase()
    var stack = FakeManager.databaseStack()
    stack.databases[0].parameters = [Setting("work_mem", "8MB")]
    let index = manager.decide(.deploy(stack)).index
    let goal = DeployGoal(services: ServicesGoal(index: index, names: []), databases: ["plone"])
    #expect(await Self.progress(manager, goal) == .moving)
    await manager.validateParameters(rejection: nil)
    #expect(await Self.progress(manager, goal) == .done)
  }

  @Test(
    "deploy fails on a rejected parameter while services roll out, and plan still shows it as a change",
    arguments: [false, true])
  func rejected(isNew: Bool) async throws {
    let manager = FakeManager()
    manager.registerNodes()
    if !isNew { manager.replicateDatabase() }
    try await Operator.withManager(manager) { ana async throws in
      let file = "\(ana.home)/stack.yml"
      try """
      name: data
      services:
        web: {image: "web:1"}
      x-databases:
        plone: {zones: [zone-a, zone-b], owner: plone, password: secret, parameters: {wal_keep_segments: 8}}
      """.write(toFile: file, atomically: false, encoding: .utf8)
      async let deployment = ana.tercet("deploy", file)
      try await eventually { await Self.plone(manager)?.parameterChange != nil }
      await manager.validateParameters(rejection: "unknown wal_keep_segments")
      let tool = try await deployment
      #expect(tool.code == 1 && tool.errors.contains("unknown wal_keep_segments"), "\(tool)")
      #expect(tool.errors.contains(isNew ? "is not created until" : "last valid parameters stay in force"))
      let plan = try await ana.tercet("plan", file)
      #expect(plan.code == 2 && plan.output.contains("wal_keep_segments"), "\(plan)")
    }
  }
}
