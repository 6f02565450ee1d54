import Cluster
import Testing
import Timing

@Suite("Backups and restores in the state")
struct BackupTests {
  private var replica = Replica()
  private var specification = DatabaseSpecification(name: "db", zones: ["a", "b"], owner: "ana")
  private var database: Database? { replica.state.databases["db"] }
  private var backups: Backups { database?.backups ?? Backups() }
  private var deployment: Intent {
    .deploy(Stack(name: "shop", services: shop().services, databases: [specification]))
  }

  init() throws {
    specification.backup = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    replica.accept(.raise(.current), .register(described("a")), .register(described("b")), deployment)
    step(.initializing(primary: "a"), .solo(primary: "a"))
    step(.syncing(primary: "a", secondary: "b"), .sync(primary: "a", secondary: "b"))
    try #require(begin(.backup) == .accepted)
    finish()
  }

  private mutating func step(_ modes: Database.Mode..., of name: String = "db") {
    for mode in modes {
      let epoch = replica.state.databases[name]?.epoch ?? 0
      replica.accept(
        .database(DatabaseStep(database: name, expectedEpoch: epoch, mode: mode, systemIdentifier: 7)))
    }
  }

  @discardableResult
  private mutating func begin(_ kind: BackupRequest.Kind, copy: String? = nil, on node: String? = nil)
    -> Outcome
  {
    var request = BackupRequest(kind)
    request.copy = copy
    request.node = node
    return replica.apply(.backup("db", .begin(request)))
  }

  private mutating func finish(_ verdict: BackupOutcome.Verdict = .succeeded) {
    replica.accept(.backup("db", .finish(run: backups.run?.id ?? 0, BackupOutcome(verdict, "so it went"))))
  }

  @Test("one run at a time; a restore ends a backup, and a late result changes nothing")
  mutating func oneRun() {
    begin(.backup)
    let first = replica.state.appliedIndex
    #expect(begin(.drill).isRefused && begin(.backup).isRefused)
    #expect(begin(.restore) == .accepted && backups.lastBackup?.outcome.verdict == .cancelled)
    #expect(begin(.restore).isRefused)
    #expect(replica.apply(.backup("db", .finish(run: first, BackupOutcome(.succeeded, "")))).isRefused)
  }

  @Test("a drill runs on the secondary, and damage makes the next backup a full one")
  mutating func drill() {
    begin(.drill)
    #expect(backups.run?.node == "b")
    finish(.damaged)
    #expect(backups.needsBackup && backups.lastGoodDrill == nil)
    begin(.backup)
    #expect(backups.run?.request.isFull == true)
  }

  @Test("a failover keeps the stanza and asks for a backup; the same file deployed again changes nothing")
  mutating func failover() {
    let generation = backups.generation
    #expect(replica.apply(deployment) == .unchanged && !backups.needsBackup)
    step(.promoting(primary: "b", from: "a"), .solo(primary: "b"))
    #expect(generation != nil && backups.generation == generation && backups.needsBackup)
  }

  @Test("a forced takeover and a new passphrase each begin a new stanza", arguments: [true, false])
  mutating func newGeneration(isTakeover: Bool) throws {
    let stanza = try #require(backups.generation?.stanza)
    specification.backup?.passphrase = "another"
    replica.accept(.health(node: "a", .lost), isTakeover ? .takeOver(database: "db", on: "b") : deployment)
    #expect(database?.effectiveSpecification.backup?.stanza == nil)
    // Only former stanzas expire.
    #expect(backups.formerStanzas == (isTakeover ? [stanza] : []))
    replica.accept(.health(node: "a", .ready))
    #expect(begin(.backup) == .accepted && backups.generation?.stanza != stanza && backups.ownsRepository)
  }

  @Test("another repository is not taken to be this database's own")
  mutating func moved() {
    specification.backup?.repository = "/elsewhere"
    replica.accept(deployment)
    #expect(!backups.ownsRepository && backups.formerStanzas.isEmpty && backups.lastGoodBackup == nil)
  }

  @Test("a restore in place stops the tasks, replaces the data, and lets them start when it serves")
  mutating func inPlace() throws {
    let web = ServiceName(stack: "shop", service: "web")
    let epoch = try #require(database?.epoch)
    replica.accept(
      .assign(remove: [], add: [task(1, on: "a", revision: replica.state.services[web]?.revision ?? 0)]))
    begin(.restore)
    let run = replica.state.appliedIndex
    #expect(replica.state.tasks.count == 1 && replica.apply(.backup("db", .replace(run: run))).isRefused)
    finish()
    #expect(
      replica.state.tasks.isEmpty && replica.state.backups.isStoppedForRestore(stack: "shop")
        && database?.epoch == epoch)
    replica.accept(.backup("db", .replace(run: run)))
    #expect(database?.mode == .waiting && replica.state.removedDatabases["db"]?.epoch == epoch + 1)
    #expect(backups.seed?.node == "a" && backups.generation == nil)
    #expect(replica.apply(.backup("db", .cancel)).isRefused)
    step(.initializing(primary: "a"), .solo(primary: "a"))
    #expect(
      !replica.state.backups.isStoppedForRestore(stack: "shop")
        && backups.lastRestore?.outcome.verdict == .succeeded)
  }

  private mutating func restoreInPlace(from stanza: String, of cluster: String) {
    begin(.restore)
    var outcome = BackupOutcome(.succeeded, "restored")
    outcome.origin = RestoreOrigin(cluster: cluster, stanza: stanza, label: "1F")
    let run = replica.state.appliedIndex
    replica.accept(.backup("db", .finish(run: run, outcome)), .backup("db", .replace(run: run)))
    step(.initializing(primary: "a"), .solo(primary: "a"))
  }

  @Test("data from another cluster's history is not backed up there until an operator asks")
  mutating func guest() {
    specification.backup?.repository = "/production"
    replica.accept(deployment)
    restoreInPlace(from: "p1", of: "prod")
    #expect(backups.isSuspended && !backups.ownsRepository && backups.generation == nil)
    #expect(
      backups.restoredFrom?.stanza == "p1"
        && backups.ancestors == [BackupOwner(cluster: "prod", stanzas: ["p1"])])
    var copy = replica.state
    let byLeader = Proposal(
      request: nil, origin: "controller/a", wallClockMilliseconds: 0,
      intent: .backup("db", .begin(BackupRequest(.backup))))
    _ = copy.apply(byLeader, at: copy.appliedIndex + 1)
    #expect(copy.databases["db"]?.backups.ownsRepository == false)
    begin(.backup)
    finish()
    #expect(backups.ownsRepository && !backups.isSuspended)
  }

  @Test("an import's owners are recorded once, and the next export names them after this cluster")
  mutating func inherited() {
    let owner = BackupOwner(cluster: "prod", stanzas: ["p2", "p1"])
    replica.accept(.backup("db", .inherit([owner])))
    #expect(replica.apply(.backup("db", .inherit([owner]))) == .unchanged)
    #expect(backups.owners(in: "c").map(\.stanzas) == [[backups.generation?.stanza ?? ""], ["p2", "p1"]])
  }

  @Test("a stanza with other WAL is left for good, and restoring it resumes the backups")
  mutating func diverged() throws {
    let stanza = try #require(backups.generation?.stanza)
    #expect(replica.apply(.backup("db", .diverge(ArchiveConflict(stanza: "other", file: "1")))).isRefused)
    begin(.backup)
    replica.accept(.backup("db", .diverge(ArchiveConflict(stanza: stanza, file: "1"))))
    #expect(backups.run == nil && backups.generation == nil && backups.formerStanzas == [])
    #expect(backups.isSuspended && !backups.ownsRepository && backups.ancestors.first?.stanzas == [stanza])
    restoreInPlace(from: stanza, of: replica.state.cluster)
    #expect(!backups.isSuspended && backups.ownsRepository && backups.formerStanzas == [])
  }

  @Test("a failover before the data is replaced ends the restore, and the tasks may start again")
  mutating func overtaken() {
    begin(.restore)
    let run = replica.state.appliedIndex
    finish()
    step(.promoting(primary: "b", from: "a"), .solo(primary: "b"))
    replica.accept(.backup("db", .replace(run: run)))
    #expect(database?.mode == .solo(primary: "b") && backups.lastRestore?.outcome.verdict == .failed)
    #expect(
      !replica.state.backups.isStoppedForRestore(stack: "shop") && !replica.state.removedDatabases.has("db"))
  }

  @Test("another node restores in place only when the primary's is lost")
  mutating func elsewhere() {
    #expect(begin(.restore, on: "b").isRefused)
    replica.accept(.health(node: "a", .lost))
    #expect(begin(.restore).isRefused && begin(.restore, on: "b") == .accepted)
  }

  @Test("a restored copy has a free port and no backups, and leaves its source as it is")
  mutating func copy() {
    #expect(begin(.restore, copy: "db").isRefused && begin(.restore, copy: "no name").isRefused)
    let before = database
    begin(.restore, copy: "old")
    finish()
    let copy = replica.state.databases["old"]
    #expect(
      copy?.specification.port == 5433 && copy?.specification.backup == nil && copy?.backups.seed?.node == "a"
    )
    step(.initializing(primary: "a"), .solo(primary: "a"), of: "old")
    #expect(
      backups.lastRestore?.outcome.verdict == .succeeded && backups.generation == before?.backups.generation)
    #expect(database?.epoch == before?.epoch)
  }

  @Test("a restored copy admits the containers that its source admits")
  mutating func clientsOfCopy() {
    let settings = NetworkSettings(range: "172.16.0.0/18")
    replica.accept(.network(.enable(settings)), .network(.activate(settings)))
    specification.service = ProvidedService(name: "postgres", networks: ["shop_back"])
    specification.clientScope = .ownNetworks
    specification.clientNetworks = ["192.0.2.7/32"]
    replica.accept(deployment)
    begin(.restore, copy: "old")
    finish()
    let copy = replica.state.databases["old"]?.specification
    #expect(copy?.clientScope == .ownNetworks && copy?.scopeNetworks == ["shop_back"])
  }

  @Test("a restored copy that does not start can be cancelled, and backups go on", arguments: [true, false])
  mutating func copyAbandoned(byOperator: Bool) {
    begin(.restore, copy: "old")
    finish()
    #expect(backups.run?.phase == .opening && begin(.backup).isRefused)
    if byOperator { replica.accept(.backup("db", .cancel)) } else { finish(.failed) }
    #expect(begin(.backup) == .accepted && replica.state.databases["old"]?.backups.seed != nil)
  }

  @Test("a value that would add a line to pgBackRest's configuration is refused without being quoted")
  mutating func lineBreak() {
    specification.backup?.passphrase = "hunter2\nrepo1-path=/x"
    let outcome = replica.apply(deployment)
    #expect(outcome.isRefused && !"\(outcome)".contains("hunter2"))
  }
}
