import Cluster
import Control
import Reconciler
import Testing
import Timing

@Suite("Decisions about backups")
struct BackupTests {
  private var scene: Scene

  /// A replicated database with a good backup.
  init() throws {
    let settings = BackupSettings(repository: "/backups", schedule: try Schedule("0 0 29 2 *"))
    scene = Scene.replicated { $0.backup = settings }
    begin(BackupRequest(.backup))
    finish()
    // Intents are applied at time 0.
    scene.wallClockOrigin = 1
  }

  private mutating func begin(_ request: BackupRequest) { scene.accept(.backup("db", .begin(request))) }

  private mutating func finish(_ verdict: BackupOutcome.Verdict = .succeeded) {
    let run = scene.database.backups.run?.id ?? 0
    scene.accept(.backup("db", .finish(run: run, BackupOutcome(verdict, "so it went"))))
  }

  private mutating func changes(after duration: Duration) -> [BackupChange] {
    scene.reconcile(after: duration).compactMap {
      if case .backup("db", let change) = $0 { change } else { nil }
    }
  }

  private mutating func restoreCopy() {
    var request = BackupRequest(.restore)
    request.copy = "old"
    begin(request)
    finish()
  }

  private func plan(of node: String) -> BackupPlan? {
    var reconciler = Reconciler(node: node, cluster: "c1")
    let actions = reconciler.reconcile(
      scene.state, others: [], wasAway: false, isCatchingUp: false, at: scene.now)
    return actions.compactMap { if case .backups(let plan) = $0.1 { plan } else { nil } }.first
  }

  @Test("a gap that the primary reports is answered by a backup")
  mutating func gap() {
    #expect(changes(after: .zero) == [] && changes(after: .seconds(31)) == [])
    var seen = BackupObservation()
    seen.hasGap = true
    scene.databases["a"]?.backup = seen
    #expect(changes(after: .zero) == [.begin(BackupRequest(.backup))])
  }

  @Test("other WAL in the stanza, as the primary finds it, stops the backups until an operator decides")
  mutating func conflict() throws {
    let conflict = ArchiveConflict(stanza: try #require(scene.database.backups.generation?.stanza), file: "1")
    var seen = BackupObservation()
    seen.conflict = conflict
    scene.databases["b"]?.backup = seen
    #expect(changes(after: .zero) == [])
    scene.databases["a"]?.backup = seen
    #expect(changes(after: .zero) == [.diverge(conflict)])
    scene.accept(.backup("db", .diverge(conflict)))
    #expect(changes(after: .zero) == [] && changes(after: .seconds(7_200)) == [])
  }

  @Test(
    "a backup learns from the log which one passed a drill, and that a later drill failed",
    arguments: [false, true])
  mutating func provenBackup(isReleased: Bool) throws {
    begin(BackupRequest(.drill))
    var passed = BackupOutcome(.succeeded, "backup 20260101-020000F restored and checked")
    if !isReleased {
      passed.message = "other words"
      passed.label = "20260101-020000F"
    }
    scene.accept(.backup("db", .finish(run: scene.database.backups.run?.id ?? 0, passed)))
    begin(BackupRequest(.drill))
    finish(.damaged)
    begin(BackupRequest(.backup))
    let work = try #require(plan(of: "a")?.work.first)
    #expect(work.provenLabel == "20260101-020000F" && work.hasFailedDrill)
  }

  @Test("only the primary's node checks the archive, and expects a backup there only after one has succeeded")
  mutating func audit() throws {
    let archive = try #require(plan(of: "a")?.archives.first)
    #expect(archive.settings.stanza == scene.database.backups.generation?.stanza && archive.expectsBackup)
    #expect(plan(of: "b")?.archives == [])
    begin(BackupRequest(.backup))
    #expect(plan(of: "a")?.archives.map(\.expectsBackup) == [false])
    finish(.failed)
    #expect(plan(of: "a")?.archives.map(\.expectsBackup) == [false])
  }

  @Test("a drill on the secondary awaits the test commit that the primary's node is told to make")
  mutating func testCommit() throws {
    begin(BackupRequest(.drill))
    let work = try #require(plan(of: "b")?.work.first)
    #expect(plan(of: "a")?.archives.map(\.drill) == [work.token])
    finish()
    #expect(plan(of: "a")?.archives.map(\.drill) == [nil])
  }

  @Test(
    "a restore in place is given up if its stack does not stop, and reported if its data does not start",
    arguments: [true, false])
  mutating func restoreTimeLimit(stops: Bool) {
    scene.accept(.deploy(.replicated(0)))
    if !stops { scene.orphans = [TaskReport(task: TaskID(1), name: "shop_web.1.1", phase: .starting)] }
    begin(BackupRequest(.restore))
    finish()
    for seconds in [0, 0, 599, 0] { scene.act(after: .seconds(seconds)) }
    #expect(
      scene.database.backups.run != nil && !scene.controllers.problems.contains { $0.code == .restoreOverdue }
    )
    scene.act(after: .seconds(1))
    #expect(scene.state.backups.isStoppedForRestore(stack: "shop") == stops)
    #expect(scene.controllers.problems.contains { $0.code == .restoreOverdue } == stops)
  }

  @Test("a drained primary switches over only after its restore")
  mutating func drainedPrimary() {
    begin(BackupRequest(.restore))
    scene.accept(.drain(node: "a"))
    #expect(scene.reconcile().modes == [])
    finish(.failed)
    #expect(scene.reconcile().modes == [.switching(from: "a", to: "b")])
  }

  @Test("a restored copy has no background workers")
  mutating func copyWithoutWorkers() {
    restoreCopy()
    #expect(scene.state.databases["old"]?.specification.parameters == [Setting("max_worker_processes", "0")])
  }

  @Test("a restored copy that has not started after five minutes fails its restore")
  mutating func copyTimeLimit() throws {
    restoreCopy()
    let run = try #require(scene.database.backups.run?.id)
    #expect(changes(after: .zero) == [] && changes(after: .seconds(299)) == [])
    let outcome = BackupOutcome(.failed, "database old did not start; see `tercet db status old`")
    #expect(changes(after: .seconds(1)) == [.finish(run: run, outcome)])
  }
}
