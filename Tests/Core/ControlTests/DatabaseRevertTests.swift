import Cluster
import Control
import Testing
import Timing

@Suite("Databases whose copies return from snapshots")
struct DatabaseRevertTests {
  private var scene = Scene.replicated()

  init() {
    scene.accept(.databaseChange("db", .acknowledged(epoch: scene.database.epoch, Self.at(5))))
  }

  private static func at(_ lsn: UInt64) -> WALPosition { WALPosition(timeline: 1, lsn: LSN(lsn)) }

  private var lineage: Lineage { scene.database.lineage }

  /// The node has rebooted. A standby's server has started; a primary's waits.
  private mutating func reboot(_ node: String, at end: UInt64, asStandby: Bool = false) {
    scene.speak(node)
    scene.report(
      asStandby
        ? .standby(received: LSN(end), replayed: LSN(end), streaming: false, name: "", upstream: "")
        : .stopped,
      on: node)
    scene.databases[node]?.data = .present(
      systemIdentifier: 42, timeline: 1, standby: asStandby, shutdown: nil, end: LSN(end))
    scene.databases[node]?.isUnproven = true
  }

  /// Acts four times a second, and returns the modes of all steps.
  @discardableResult
  private mutating func run(seconds: Int) -> [Database.Mode] {
    (0..<seconds * 4).flatMap { _ in scene.act(after: .milliseconds(250)).modes }
  }

  private func problem(_ code: ProblemCode) -> String? {
    scene.controllers.problems.first { $0.code == code }?.message.encoded
  }

  @Test("the secondary replaces a reverted primary at once")
  mutating func revertedPrimary() {
    reboot("a", at: 4)
    reboot("b", at: 5, asStandby: true)
    #expect(scene.act().modes == [.promoting(primary: "b", from: "a")])
    #expect(scene.database.transitions.last?.reason == .primaryBehind)
  }

  @Test("a reverted secondary is not promoted; the problem names the primary, and a command that is accepted")
  mutating func revertedSecondary() {
    scene.silence("a")
    reboot("b", at: 4, asStandby: true)
    #expect(run(seconds: 60) == [])
    #expect(problem(.databaseCopyBehind)?.contains("It waits for a") == true)
    #expect(problem(.databaseCopyBehind)?.contains("promote db --node b --accept-lost-commits") == true)
    scene.accept(.takeOver(database: "db", on: "b"))
    #expect(lineage.formerCopies == ["a"] && lineage.acknowledged == nil)
  }

  @Test("of two reverted copies the operator is offered the newer one, even the primary's")
  mutating func bothReverted() {
    reboot("a", at: 4)
    reboot("b", at: 3, asStandby: true)
    #expect(run(seconds: 60) == [])
    #expect(problem(.databaseCopyBehind)?.contains("promote db --node a --accept-lost-commits") == true)
    scene.accept(.takeOver(database: "db", on: "a"))
    #expect(lineage.formerCopies == ["b"])
  }

  @Test(
    "a primary that went on alone is stopped if its secondary had more, and only then",
    arguments: [6, 7] as [UInt64])
  mutating func conflict(secondarysEnd: UInt64) {
    scene.silence("b")
    reboot("a", at: 6)
    #expect(run(seconds: 4) == [] && run(seconds: 4) == [.solo(primary: "a")])
    scene.report(.primary(position: LSN(50), synchronousStandby: nil, standbys: []), on: "a")
    reboot("b", at: secondarysEnd, asStandby: true)
    let modes = run(seconds: 2)
    guard secondarysEnd > 6 else { return #expect(modes == [.syncing(primary: "a", secondary: "b")]) }
    #expect(modes == [] && !scene.database.mayServe(on: "a") && scene.database.duty(of: "b") == .standDown)
    #expect(problem(.databaseHistoriesConflict)?.contains("--node b --accept-lost-commits") == true)
    #expect(scene.apply(.databaseChange("db", .reinit(node: "b"))).isRefused)
    scene.accept(.takeOver(database: "db", on: "b"))
    #expect(lineage.formerCopies == ["a"] && scene.database.condition == .normal)
  }

  @Test("the tail of a primary whose successor had rebooted is kept", arguments: [5, 6] as [UInt64])
  mutating func doubtfulTail(primarysEnd: UInt64) {
    scene.silence("a")
    reboot("b", at: 5, asStandby: true)
    #expect(run(seconds: 4) == [] && run(seconds: 4) == [.promoting(primary: "b", from: "a")])
    scene.databases["b"]?.server = .primary(position: LSN(50), synchronousStandby: nil, standbys: [])
    scene.databases["b"]?.data = .present(systemIdentifier: 42, timeline: 2, standby: false, shutdown: nil)
    #expect(run(seconds: 1) == [.solo(primary: "b")])
    reboot("a", at: primarysEnd)
    #expect(run(seconds: 2) == [.syncing(primary: "b", secondary: "a")])
    #expect(lineage.formerCopies == (primarysEnd > 5 ? ["a"] : []) && lineage.uncompared == nil)
  }

  @Test(
    "a position is recorded after a second, however little it has moved, and at once when the primary stops")
  mutating func recording() {
    func heard(_ lsn: UInt64) -> [AcknowledgedPosition] {
      [AcknowledgedPosition(database: "db", epoch: scene.database.epoch, position: Self.at(lsn))]
    }
    let history = scene.state.history
    scene.acknowledged = heard(1_000)
    run(seconds: 2)
    #expect(lineage.acknowledged == Self.at(1_000))
    scene.acknowledged = heard(1_100)
    scene.act()
    #expect(lineage.acknowledged == Self.at(1_000))
    run(seconds: 2)
    #expect(lineage.acknowledged == Self.at(1_100))
    scene.acknowledged = heard(1_200)
    scene.report(.stopped, on: "a")
    scene.act()
    #expect(lineage.acknowledged == Self.at(1_200) && scene.state.history == history)
  }

  @Test("a primary that recovers for minutes after a power cut is waited for, and no loss is offered")
  mutating func longRecovery() {
    reboot("a", at: 6)
    scene.databases["a"]?.server = .busy(.unknown)
    reboot("b", at: 5, asStandby: true)
    #expect(
      run(seconds: 120) == [] && scene.database.condition == .normal && problem(.databaseCopyBehind) == nil)
  }

  @Test("an uncompared secondary whose WAL cannot be read is kept")
  mutating func unreadableSecondary() {
    scene.silence("b")
    reboot("a", at: 6)
    #expect(run(seconds: 8) == [.solo(primary: "a")])
    scene.report(.primary(position: LSN(50), synchronousStandby: nil, standbys: []), on: "a")
    reboot("b", at: 7)
    scene.databases["b"]?.contents?.end = nil
    run(seconds: 2)
    #expect(lineage.formerCopies == ["b"])
  }

  @Test("a starting primary is not taken for reverted when others report its new WAL first")
  mutating func startingPrimary() {
    reboot("a", at: 6)
    scene.databases["a"]?.server = .busy(.unknown)
    reboot("b", at: 7, asStandby: true)
    scene.acknowledged = [
      AcknowledgedPosition(database: "db", epoch: scene.database.epoch, position: Self.at(7))
    ]
    #expect(run(seconds: 2) == [] && scene.database.condition == .normal)
  }
}
