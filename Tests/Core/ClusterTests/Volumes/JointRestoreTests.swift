import Cluster
import Testing
import Timing

@Suite("Volumes and their database in the state")
struct JointRestoreTests {
  private var replica = Replica()
  private var stack: Stack
  private let app = ServiceName(stack: "shop", service: "app")
  /// The volume that the steps below are about.
  private var name = "shop/files"
  private var state: State { replica.state }
  private var volume: Backups { state.volumes[name]?.backups ?? Backups() }
  private var database: Backups { state.databases["db"]?.backups ?? Backups() }

  init() throws {
    let settings = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    var service = Service(name: "app", template: template())
    service.template.mounts = ["files", "images"].map {
      Mount(kind: .volume(driverOptions: []), source: "shop_\($0)", target: "/\($0)")
    }
    stack = Stack(
      name: "shop", services: [service],
      databases: [DatabaseSpecification(name: "db", zones: ["a", "b"], owner: "ana")])
    stack.databases[0].backup = settings
    stack.volumes = ["files", "images"].map {
      var volume = VolumeSpecification(name: $0, source: "shop_\($0)", backup: settings)
      volume.procedure.database = "db"
      volume.procedure.stops = true
      return volume
    }
    replica.accept(.raise(.current), .register(described("a")), .register(described("b")), .deploy(stack))
    take(.initializing(primary: "a"), .solo(primary: "a"))
    take(.syncing(primary: "a", secondary: "b"), .sync(primary: "a", secondary: "b"))
    let task = Assignment(service: app, slot: 1, node: "b", revision: state.services[app]?.revision ?? 0)
    replica.accept(.assign(remove: [], add: [task]))
  }

  private mutating func take(_ modes: Database.Mode...) {
    for mode in modes {
      let epoch = state.databases["db"]?.epoch ?? 0
      replica.accept(
        .database(DatabaseStep(database: "db", expectedEpoch: epoch, mode: mode, systemIdentifier: 7)))
    }
  }

  private static func point(_ number: UInt64) -> RestorePoint {
    RestorePoint(
      milliseconds: Int64(number),
      record: .init(stanza: "db-1", name: "p\(number)", timeline: 1, position: LSN(number)))
  }

  private func restore(isJoint: Bool = true) -> BackupChange {
    var request = BackupRequest(.restore)
    request.isJoint = isJoint
    return .begin(request)
  }

  private mutating func step(_ verdict: BackupOutcome.Verdict = .succeeded, at point: RestorePoint? = nil) {
    var outcome = BackupOutcome(verdict, "")
    outcome.restorePoint = point
    replica.accept(.volume(.endStep(volume.run?.stepID ?? "", outcome)))
  }

  private mutating func finishDatabase(_ verdict: BackupOutcome.Verdict = .succeeded) {
    replica.accept(.backup("db", .finish(run: database.run?.id ?? 0, BackupOutcome(verdict, "so it went"))))
  }

  /// Begins a joint restore, and stages so many of its two halves.
  private mutating func stage(_ halves: Int) {
    replica.accept(.volume(.backup(name, restore())))
    if halves > 0 { step(at: Self.point(5)) }
    if halves > 1 { finishDatabase() }
  }

  @Test("a database's drill tries the point of each volume's newest backup, unless it checks a chosen backup")
  mutating func drill() throws {
    replica.accept(.volume(.backup(name, .begin(BackupRequest(.backup)))))
    for _ in 0..<10 where volume.run != nil {
      step(at: volume.run?.phase.isMarking == true ? Self.point(5) : nil)
    }
    let subject = try #require(state.databases["db"])
    var work = BackupWork(token: "1", request: BackupRequest(.drill), specification: subject.specification)
    work.volumePoints = state.backups.newestPoints(of: subject)
    #expect(work.pointDrills.map(\.volume) == [name])
    let drill = try #require(work.pointDrills.first).work
    #expect(drill.request.point == Self.point(5) && drill.request.history == "db-1")
    #expect(drill.pointDrills.isEmpty)
    work.request.label = "chosen"
    #expect(work.pointDrills.isEmpty)
    work.request = BackupRequest(.restore)
    #expect(work.pointDrills.isEmpty)
  }

  @Test("a backup with `stop` records the restore point from within the stop, and the database keeps that")
  mutating func marks() throws {
    replica.accept(.volume(.backup(name, .begin(BackupRequest(.backup)))))
    for point in [nil, Self.point(1), nil, nil] { step(at: point) }
    #expect(volume.run?.phase == .lastMarking && state.storage.volumeHold(on: app) != nil)
    for point in [Self.point(2), nil, nil] { step(at: point) }
    #expect(state.backups.neededPoints(of: try #require(state.databases["db"])) == [Self.point(2)])
    #expect(
      RestorePoint(text: Self.point(2).text) == Self.point(2) && RestorePoint(text: "1:s:a'b:1:0/1") == nil)
  }

  @Test("nothing stops before both are staged, and one entry replaces both")
  mutating func together() {
    stage(1)
    #expect(database.run?.request.point == Self.point(5) && database.run?.request.history == "db-1")
    #expect(state.tasks.count == 1 && state.storage.volumeHold(on: app) == nil)
    finishDatabase()
    #expect(
      state.tasks.isEmpty && replica.apply(.backup("db", .replace(run: database.run?.id ?? 0))).isRefused)
    step()
    #expect(volume.run?.phase == .opening && database.run?.phase == .opening)
    step()
    #expect(state.backups.isStoppedForRestore(stack: "shop"))
    take(.initializing(primary: "a"), .solo(primary: "a"))
    #expect([volume, database].allSatisfy { $0.lastRestore?.outcome.verdict == .succeeded })
  }

  enum Ending: CaseIterable {
    case volumeFails, databaseFails, volumeCancelled, databaseCancelled, failover, deploy
  }

  @Test("the end of either half ends the other, and replaces nothing", arguments: 0...2, Ending.allCases)
  mutating func ended(halves: Int, ending: Ending) {
    stage(halves)
    switch ending {
    case .volumeFails: step(.failed)
    case .databaseFails: finishDatabase(.damaged)
    case .volumeCancelled: replica.accept(.volume(.backup(name, .cancel)))
    case .databaseCancelled: replica.accept(.backup("db", .cancel))
    case .failover:
      take(.promoting(primary: "b", from: "a"), .solo(primary: "b"))
      if halves != 1 { step(at: Self.point(5)) }
      if halves != 2 { finishDatabase() }
    case .deploy:
      stack.databases[0].backup?.repository = "/other"
      replica.accept(.deploy(stack))
    }
    #expect([volume, database].allSatisfy { $0.run == nil && $0.lastRestore?.outcome.verdict != .succeeded })
    #expect(state.databases["db"]?.primary != nil && state.storage.volumeHold(on: app) == nil)
    #expect(!state.backups.isStoppedForRestore(stack: "shop"))
  }

  @Test("a volume that cannot be installed keeps its services from the replaced database")
  mutating func notInstalled() {
    stage(2)
    step()
    step(.failed)
    take(.initializing(primary: "a"), .solo(primary: "a"))
    #expect(
      state.storage.volumeHold(on: app) != nil
        && replica.apply(.volume(.backup(name, restore()))) == .accepted)
  }

  @Test("the database goes to the earliest point of its restored volumes", arguments: [3, 8] as [UInt64])
  mutating func siblings(other: UInt64) {
    #expect(replica.apply(.backup("db", restore())).isRefused)
    name = "shop/images"
    replica.accept(.volume(.backup(name, restore(isJoint: false))))
    for point in [Self.point(other), nil, nil] { step(at: point) }
    replica.accept(.backup("db", restore()))
    #expect(database.run?.request.point == Self.point(other))
    replica.accept(.backup("db", .cancel))
    name = "shop/files"
    stage(1)
    #expect(database.run?.request.point == Self.point(min(other, 5)))
  }

  @Test("a backup without a restore point is matched by its time, with a warning")
  mutating func byTime() {
    stage(0)
    step(at: RestorePoint(milliseconds: 500))
    #expect(database.run?.request.targetMilliseconds == 500 && database.run?.warnings.count == 1)
  }

  @Test("a backup is overdue an hour after its time, also the first; one that copies has longer")
  mutating func overdue() throws {
    let daily = try Schedule("@daily")
    func isOverdue(_ backups: Backups, atMinutes minutes: Int64...) -> [Bool] {
      minutes.map { backups.overdueSeconds(by: daily, at: $0 * 60_000) != nil }
    }
    for backups in [volume, database] { #expect(isOverdue(backups, atMinutes: 59, 61) == [false, true]) }
    replica.accept(.backup("db", .begin(BackupRequest(.backup))))
    #expect(isOverdue(database, atMinutes: 61, 1_441) == [false, true])
    finishDatabase()
    #expect(isOverdue(database, atMinutes: 1_499, 1_501) == [false, true])
  }
}
