import Cluster
import Control
import Reconciler
import Testing
import Timing

@Suite("Backups and drills take turns on a node")
struct BackupTurnTests {
  private var scene: Scene
  private var reconciler = Reconciler(node: "a", cluster: "c1")
  private var plan = BackupPlan()
  private var now = Instant.origin

  /// The databases db, blog and wiki have their primaries on a.
  init() throws {
    let settings = BackupSettings(repository: "/backups", schedule: try Schedule("0 0 29 2 *"))
    scene = Scene.replicated { $0.backup = settings }
    for (name, port) in [("blog", 5501), ("wiki", 5502)] {
      var specification = DatabaseSpecification(name: name, zones: ["a"], port: port, owner: name)
      specification.backup = settings
      scene.accept(.deploy(Stack(name: name, databases: [specification])))
      for mode in [Database.Mode.initializing(primary: "a"), .solo(primary: "a")] {
        let epoch = try #require(scene.state.databases[name]).epoch
        scene.accept(.database(DatabaseStep(database: name, expectedEpoch: epoch, mode: mode)))
      }
    }
  }

  private mutating func begin(_ kind: BackupRequest.Kind, of name: String) {
    scene.accept(.backup(name, .begin(BackupRequest(kind))))
  }

  /// The databases whose runs the driver has after a pass.
  private mutating func working(after seconds: Int = 0) -> [String] {
    now = now + .seconds(seconds)
    for (id, action) in reconciler.reconcile(
      scene.state, others: [], wasAway: false, isCatchingUp: false, at: now)
    {
      guard case .backups(let new) = action else { continue }
      plan = new
      _ = reconciler.finish(id, .done, at: now)
    }
    return plan.work.map(\.database)
  }

  private mutating func report(_ progress: String, of name: String) {
    var seen = DatabaseObservation(database: name, data: .absent, server: .stopped, epoch: 0)
    seen.backup = BackupObservation()
    seen.backup?.progress = progress
    _ = reconciler.observe(.database(seen), at: now)
  }

  @Test("they work one at a time, in the order in which they began")
  mutating func order() {
    begin(.backup, of: "wiki")
    begin(.drill, of: "blog")
    begin(.backup, of: "db")
    #expect(working() == ["wiki"])
    scene.accept(.backup("wiki", .cancel))
    begin(.backup, of: "wiki")
    #expect(working() == ["blog"])
    scene.accept(.backup("blog", .cancel))
    #expect(working() == ["db"])
  }

  @Test("a run keeps its turn while it makes progress, and goes on beside the next one once it has yielded")
  mutating func yielding() {
    for name in ["blog", "db", "wiki"] { begin(.backup, of: name) }
    #expect(working() == ["blog"])
    for percent in 1...5 {
      report("copying files: \(percent)%", of: "blog")
      #expect(working(after: 29) == ["blog"])
    }
    #expect(working(after: 29) == ["blog"])
    #expect(working(after: 1) == ["blog", "db"])
    #expect(working(after: 29) == ["blog", "db"])
  }

  @Test("a restore neither waits nor holds a backup up")
  mutating func restore() {
    begin(.backup, of: "blog")
    begin(.backup, of: "wiki")
    #expect(working() == ["blog"])
    begin(.restore, of: "db")
    #expect(working() == ["blog", "db"])
    scene.accept(.backup("blog", .cancel))
    #expect(working() == ["db", "wiki"])
  }
}
