import Cluster
import Control
import Testing
import Timing

@Suite("Rehearsals, and the adoption of a sole manager's data")
struct RecoveredClusterTests {
  private var scene = Scene(nodes: ["a"]) { $0.runsDatabases = true }
  private var state: State { scene.state }
  private var database: Database? { state.databases["db"] }
  private let rehearse = Intent.settings(.recovery(.rehearsal))
  private let confirm = Intent.settings(.recovery(.confirmed))
  private let resume = Intent.volume(.hold(stack: "shop", false, owner: .recovery))

  private mutating func recover() throws {
    let settings = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    var stack = Stack(
      name: "shop", services: [Service(name: "web", template: TaskTemplate(image: "web:1"))],
      databases: [DatabaseSpecification(name: "db", zones: ["a"], owner: "ana")])
    stack.services[0].template.mounts = [
      Mount(kind: .volume(driverOptions: []), source: "shop_files", target: "/files")
    ]
    stack.databases[0].backup = settings
    stack.volumes = [VolumeSpecification(name: "files", source: "shop_files", backup: settings)]
    stack.volumes?[0].awaitsRestore = true
    let end = WALPosition(timeline: 1, lsn: LSN(100))
    let copies = SoleCopies(
      cluster: "old", node: "a", databases: [.init(name: "db", systemIdentifier: 7, epoch: 9, reaching: end)],
      volumes: [.init(name: "shop/files", epoch: 20, backupMilliseconds: 500)])
    scene.accept(.volume(.hold(stack: "shop", true, owner: .recovery)), .deploy(stack))
    scene.accept(.adoption(.expect(copies)), .volume(.beginBatch(.recover(stacks: ["shop"]))))
  }

  private static func data(
    identifier: UInt64 = 7, epoch: UInt64 = 9, timeline: UInt64 = 1, end: UInt64 = 150,
    isStandby: Bool = false
  ) -> DatabaseObservation {
    DatabaseObservation(
      database: "db",
      data: .present(
        systemIdentifier: identifier, timeline: timeline, standby: isStandby, shutdown: nil, end: LSN(end)),
      server: .stopped, epoch: epoch)
  }

  private mutating func report(
    _ seen: DatabaseObservation, volume verdict: BackupOutcome.Verdict = .succeeded
  ) {
    var search = VolumeStepReport(id: state.volumes["shop/files"]?.searchID ?? "")
    search.outcome = BackupOutcome(verdict, "")
    scene.databases["a"] = seen
    scene.volumeSteps = [search]
    scene.settle()
  }

  @Test("intact data is adopted, and the stack starts without a restore")
  mutating func intact() throws {
    try recover()
    report(Self.data())
    #expect(database?.primary == "a" && database?.epoch == 10 && database?.systemIdentifier == 7)
    #expect(state.batches.last?.outcome?.verdict == .succeeded && state.batches.last?.finished == [])
    #expect(state.heldStacks == [] && database?.backups.isSuspended == true)
  }

  @Test("only the volume that is gone is restored")
  mutating func missingVolume() throws {
    try recover()
    report(Self.data(), volume: .failed)
    #expect(state.batches.last?.step?.summary == "restoring volume shop/files")
  }

  @Test("a volume needs the exported cluster's mark, and must not be older than its last backup")
  mutating func marks() throws {
    try recover()
    let expected = try #require(state.volumes["shop/files"]?.expected)
    let marks: [VolumeMark] = [.absent, .unmarked, .unmarkable, .epoch(19), .epoch(20), .epoch(21)]
    let proof = try #require(state.volumes["shop/files"]?.search(on: "a"))
    var accepted = marks.map { VolumeSighting(proof: proof, mark: $0) }.filter(expected.accepts)
    try #require(accepted.map(\.mark) == [.epoch(20), .epoch(21)])
    accepted[0].backupMilliseconds = 500
    accepted[1].backupMilliseconds = 499
    #expect(accepted.map(expected.accepts) == [true, false])
  }

  @Test(
    "data that the export does not prove waits for an operator, and nothing is replaced",
    arguments: [
      data(identifier: 8), data(epoch: 10), data(timeline: 2), data(end: 99), data(isStandby: true),
    ])
  mutating func unproven(seen: DatabaseObservation) throws {
    try recover()
    report(seen, volume: .failed)
    #expect(database?.primary == nil && state.heldStacks == ["shop"] && state.batches.last?.step == nil)
    #expect(scene.controllers.problems.map(\.code).contains(.databaseDirectoryInUse))
    scene.accept(.adoption(.vouch(database: "db")))
    scene.settle()
    #expect(database?.primary == (seen.isMarkedAsStandby ? nil : "a"))
  }

  @Test("several machines prove no copy")
  mutating func severalMachines() throws {
    scene = Scene(nodes: ["a", "b"]) { $0.runsDatabases = true }
    try recover()
    #expect(state.soleCopies == nil)
    #expect(scene.apply(.adoption(.vouch(database: "db"))).isRefused)
  }

  @Test("backups begin with the confirmation, which a repeated recovery does not undo")
  mutating func confirmation() throws {
    scene.accept(rehearse)
    try recover()
    #expect(scene.apply(confirm).isRefused)
    report(Self.data())
    let request = BackupChange.begin(BackupRequest(.backup))
    #expect(scene.apply(.backup("db", request)).isRefused)
    #expect(scene.apply(.volume(.backup("shop/files", request))).isRefused)
    scene.accept(confirm)
    let all = [database?.backups, state.volumes["shop/files"]?.backups]
    #expect(all.allSatisfy { $0?.ownsRepository == true && $0?.isSuspended == false })
    #expect(scene.apply(rehearse) == .unchanged)
    #expect(scene.apply(.settings(.recovery(.rehearsal, of: "another"))).isRefused)
  }

  @Test("a database without its data gets the repository only by starting over", arguments: [false, true])
  mutating func emptyDatabase(startsOver: Bool) throws {
    scene.accept(rehearse)
    try recover()
    var request = BackupRequest(.backup)
    request.startsOver = startsOver
    #expect(scene.apply(.backup("db", .begin(request))).isRefused != startsOver)
    #expect(database?.backups.run == nil && database?.backups.generation == nil)
    scene.accept(resume, confirm)
    #expect(database?.backups.ownsRepository == startsOver)
  }

  @Test("a cluster with stacks of its own is never silenced")
  mutating func liveCluster() throws {
    try recover()
    #expect(scene.apply(rehearse).isRefused)
    #expect(scene.apply(confirm) == .unchanged)
  }
}
