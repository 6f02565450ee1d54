import Cluster
import Testing
import Timing

@Suite("Copies of databases in the state")
struct CopyTests {
  private var replica = Replica(withRolesAt: .current)
  private var staging: Database? { replica.state.databases["staging"] }

  /// Each database is in the stack of its name, and runs on a. Only `shop` has backups.
  init() throws {
    for (name, port) in [("shop", 5432), ("staging", 5433)] {
      var database = DatabaseSpecification(name: name, zones: ["a"], port: port, owner: name, password: name)
      if name == "shop" {
        database.backup = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
      }
      replica.accept(.deploy(Stack(name: name, services: shop().services, databases: [database])))
      start(name)
    }
  }

  private mutating func start(_ name: String) {
    for mode in [Database.Mode.initializing(primary: "a"), .solo(primary: "a")] {
      let epoch = replica.state.databases[name]?.epoch ?? 0
      replica.accept(
        .database(DatabaseStep(database: name, expectedEpoch: epoch, mode: mode, systemIdentifier: 7)))
    }
  }

  private static func copy(_ source: CopySource, into target: String = "staging", at time: Int64? = nil)
    -> Intent
  {
    var request = BackupRequest(.restore)
    request.source = source
    request.targetMilliseconds = time
    return .backup(target, .begin(request))
  }

  @Test("a copy stops the target's stack alone, keeps its specification, and leaves the source as it is")
  mutating func replaces() {
    let source = replica.state.databases["shop"]
    let specification = staging?.specification
    replica.accept(Self.copy(CopySource(database: "shop", script: "DELETE FROM users")))
    let run = replica.state.appliedIndex
    replica.accept(.backup("staging", .finish(run: run, BackupOutcome(.succeeded, "copied"))))
    #expect(
      replica.state.backups.isStoppedForRestore(stack: "staging")
        && !replica.state.backups.isStoppedForRestore(stack: "shop")
    )
    replica.accept(.backup("staging", .replace(run: run)))
    start("staging")
    #expect(staging?.backups.lastRestore?.outcome.verdict == .succeeded && staging?.backups.run == nil)
    #expect(staging?.specification == specification && replica.state.databases["shop"] == source)
    #expect(staging?.backups.ownsRepository == false && staging?.backups.ancestors == [])
    #expect(!replica.state.history.intents.contains { $0.summary.contains("DELETE") })
  }

  @Test("a copy that cannot work is refused at once")
  mutating func refusals() {
    let intents = [
      Self.copy(CopySource(database: "missing")), Self.copy(CopySource(database: "staging")),
      Self.copy(
        CopySource(database: "shop", script: String(repeating: "x", count: CopySource.maximumScriptBytes + 1))
      ),
      // It has no backups.
      Self.copy(CopySource(database: "staging"), into: "shop", at: 1_000),
    ]
    for intent in intents { #expect(replica.apply(intent).isRefused) }
    // Its database may still be empty.
    replica.accept(.volume(.hold(stack: "shop", true)))
    #expect(replica.apply(Self.copy(CopySource(database: "shop"))).isRefused)
  }

  @Test("a deployer needs both stacks, and only an admin names another cluster's repository")
  mutating func roles() {
    replica.accept(
      .access(.grant(operator: "tester", Grant(.deployer, stacks: ["staging"]), key: nil)),
      .access(.grant(operator: "both", Grant(.deployer, stacks: ["shop", "staging"]), key: nil)))
    let own = Self.copy(CopySource(database: "shop"))
    let foreign = Self.copy(
      CopySource(database: "shop", repository: replica.state.databases["shop"]?.specification.backup))
    #expect("\(replica.apply(own, by: "tester"))".contains("may not read database shop"))
    #expect("\(replica.apply(own, by: "ci"))".contains("may not change database staging"))
    #expect("\(replica.apply(foreign, by: "both"))".contains("needs an admin"))
    #expect(replica.apply(own, by: "both") == .accepted)
  }
}
