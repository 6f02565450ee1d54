import Cluster
import Testing
import Timing
import WireFormat

@Suite("The list of operations")
struct OperationTests {
  private static let upgrade = Intent.databaseChange("db", .maintenance(.upgrade(to: 18, onlyChecks: false)))
  private static let requests: KeyValuePairs<String, Intent> = [
    "promote": .promote(database: "db"), "restart": .databaseChange("db", .restart(nodes: [])),
    "reinit": .databaseChange("db", .reinit(node: "b")), "upgrade": upgrade,
    "backup": .backup("db", .begin(BackupRequest(.backup))),
    "restore": .backup("db", .begin(BackupRequest(.restore))), "pause": .databaseChange("db", .pause),
    "drain": .drain(node: "b"),
  ]

  private static func request(_ name: String) throws -> Intent {
    try #require(requests.first { $0.key == name }?.value)
  }

  /// The database `db` is replicated from a to b.
  private func replicated(at level: FeatureLevel = .current) throws -> Replica {
    var specification = DatabaseSpecification(name: "db", zones: ["a", "b"], owner: "ana")
    specification.backup = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    var replica = Replica()
    replica.accept(
      .raise(level), .register(described("a")), .register(described("b")),
      .deploy(Stack(name: "shop", databases: [specification])))
    replica.step(.initializing(primary: "a"), .solo(primary: "a"))
    replica.step(.syncing(primary: "a", secondary: "b"), .sync(primary: "a", secondary: "b"))
    return replica
  }

  private func accepted(after first: String, at level: FeatureLevel) throws -> String {
    var replica = try replicated(at: level)
    replica.accept(try Self.request(first))
    return Self.requests.filter {
      var trial = replica
      return trial.apply($0.value) == .accepted
    }.map(\.key).joined(separator: " ")
  }

  @Test(
    "an operation admits only these beside it",
    arguments: [
      ("promote", "drain"), ("upgrade", "backup drain"), ("restore", "promote restart reinit pause drain"),
      ("restart", "promote restart reinit backup restore pause drain"),
      ("reinit", "reinit backup restore pause drain"),
      ("backup", "promote restart reinit upgrade restore pause drain"),
      ("drain", "promote restart reinit upgrade backup restore pause"),
    ])
  func admission(first: String, others: String) throws {
    #expect(try accepted(after: first, at: .current) == others)
  }

  @Test(
    "a released log keeps its rules",
    arguments: [
      ("upgrade", "promote restart reinit backup drain"), ("restore", "promote restart reinit pause drain"),
      ("restart", "promote restart reinit backup restore pause drain"),
      ("reinit", "reinit backup restore pause drain"),
    ])
  func released(first: String, others: String) throws {
    #expect(try accepted(after: first, at: FeatureLevel(rawValue: 9)) == others)
  }

  @Test("a refusal names the operation, which the list shows with its owner and nodes")
  func refusal() throws {
    var replica = try replicated()
    #expect(replica.state.operations.isEmpty)
    replica.accept(Self.upgrade)
    let upgrade = try #require(replica.state.operations.first)
    #expect(ClusterOperation.ID("database-upgrade:db:9") == upgrade.id)
    #expect(upgrade.owner == "operator/ana" && upgrade.nodes == ["a", "b"] && upgrade.phase == "checking")
    let reason = try #require(replica.state.obstacle(to: Self.request("restart")))
    #expect(reason.contains("`tercet operation wait database-upgrade:db:9`"))
  }

  @Test("a failover waits for none", arguments: ["restart", "upgrade", "backup", "restore"])
  func failover(during other: String) throws {
    var replica = try replicated()
    replica.accept(try Self.request(other))
    replica.step(.promoting(primary: "b", from: "a"))
    #expect(replica.state.operations.contains { $0.kind == .failover })
  }

  @Test("a switchover keeps its ID, and succeeds only with a new primary", arguments: [true, false])
  func switchover(succeeds: Bool) throws {
    var replica = try replicated()
    replica.accept(.promote(database: "db"))
    let id = try #require(replica.state.operations.first?.id)
    replica.step(.stopped(from: "a", to: "b", at: LSN(5)))
    if succeeds { replica.step(.promoting(primary: "b", from: "a")) }
    #expect(replica.state.operations.map(\.id) == [id] && replica.state.result(of: id) == nil)
    replica.step(.solo(primary: succeeds ? "b" : "a"))
    #expect(
      replica.state.result(of: id) == (succeeds ? .succeeded : .failed("the database went on alone on a")))
  }

  @Test(
    "a cancelled operation leaves the list, and is no success",
    arguments: ["reinit", "upgrade", "backup", "restore"])
  func cancel(name: String) throws {
    var replica = try replicated()
    replica.accept(try Self.request(name))
    let id = try #require(replica.state.operations.first?.id)
    replica.accept(try #require(id.cancellation))
    #expect(![nil, .succeeded, .unknown].contains(replica.state.result(of: id)))
  }

  @Test("the ID of a backup does not cancel the restore that took its place")
  func replaced() throws {
    var replica = try replicated()
    replica.accept(try Self.request("backup"))
    let id = try #require(replica.state.operations.first?.id)
    #expect(replica.state.refusal(toCancel: id) == nil)
    replica.accept(try Self.request("restore"))
    #expect(replica.state.refusal(toCancel: id) != nil)
  }

  @Test("of two reasons, a released log stores the one that it did")
  func releasedOrder() throws {
    var replica = try replicated(at: FeatureLevel(rawValue: 9))
    replica.accept(Self.upgrade, .health(node: "a", .lost))
    let outcome = replica.apply(try Self.request("restore"))
    #expect(outcome == .refused(reason: "database db: node a is lost; name another with --on"))
  }

  @Test("a restore of release 0.3 does not release the hold of a recovery")
  func holds() throws {
    var replica = try replicated()
    replica.accept(.volume(.hold(stack: "shop", true, owner: .recovery)))
    #expect(replica.apply(.volume(.hold(stack: "shop", true))) == .unchanged)
    #expect(replica.apply(.volume(.hold(stack: "shop", false))).isRefused)
    #expect(replica.state.operations.map(\.owner) == ["recovery"])
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
    let backup = try Self.request("backup")
    #expect(
      replica.state.obstacle(to: backup, isScheduled: true) != nil
        && replica.state.obstacle(to: backup) == nil)
    replica.accept(.volume(.hold(stack: "shop", false, owner: .recovery)))
    #expect(replica.state.operations.isEmpty)
  }

  @Test("other texts are not IDs", arguments: ["", "drain", "drain:", "walk:a", "drain:a:x", "drain:a:1:2"])
  func invalid(text: String) { #expect(ClusterOperation.ID(text) == nil) }
}

extension Replica {
  fileprivate mutating func step(_ modes: Database.Mode...) {
    for mode in modes {
      let epoch = state.databases["db"]?.epoch ?? 0
      accept(.database(DatabaseStep(database: "db", expectedEpoch: epoch, mode: mode, systemIdentifier: 7)))
    }
  }
}
