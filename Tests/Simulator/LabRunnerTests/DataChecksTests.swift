import Cluster
import Foundation
import Simulation
import Testing

@testable import LabRunner

@Suite("Rows and files across restores, copies and moves on real zones")
struct DataChecksTests {
  /// Row N of `shop` and file 100 + N of `example/data` are written at N + 0.5 seconds. Entry N comes at N seconds.
  private static func history(_ entries: [UInt64: Intent], opening database: String? = nil) -> ClientHistory {
    var history = ClientHistory()
    for number in 1...40 {
      let time = Double(number) + 0.5
      history.writes.append(.init(zone: .a, rows: number...number, sent: time, answered: time, timeline: 1))
      history.files.append(
        .init(
          store: "example/data", items: 100 + number...100 + number, session: time, sent: time,
          acknowledged: time))
    }
    for (index, intent) in entries.sorted(by: { $0.key < $1.key }) {
      history.log.take(intent.summary, index: index, proposed: Double(index))
    }
    if let database {
      history.log.modes = [
        .init(database: database, name: "initializing", time: 30.1),
        .init(database: database, name: "solo", time: 30.2),
      ]
    }
    return history
  }

  private static func check(_ history: ClientHistory, _ store: String, has ranges: ClosedRange<Int>...)
    -> Finding.Check?
  {
    history.dataChecks.finding(
      in: .init(store: store, reader: "a", time: 50...50, items: IndexSet(ranges.joined())))?.check
  }

  private static func restore(
    _ database: String, _ request: BackupRequest = .init(.restore), message: String = "restored"
  )
    -> [UInt64: Intent]
  {
    [
      5: .backup(database, .begin(.init(.backup))),
      8: .backup(database, .finish(run: 5, .init(.succeeded, "done"))),
      20: .backup(database, .begin(request)),
      25: .backup(database, .finish(run: 20, .init(.succeeded, FailureText(message)))),
      30: .backup(database, .replace(run: 20)),
    ]
  }

  private static func step(_ run: Int, _ phase: BackupRun.Phase) -> Intent {
    .volume(.endStep("\(run)-5e0a91c4/\(phase)", .init(.succeeded, "")))
  }

  @Test("a restore keeps the rows from before its request, and none from after its replay")
  func latest() {
    let history = Self.history(Self.restore("shop"), opening: "shop")
    #expect(Self.check(history, "shop", has: 1...19, 30...40) == nil)
    #expect(Self.check(history, "shop", has: 1...24, 30...40) == nil)
    #expect(Self.check(history, "shop", has: 1...18, 30...40) == .noLostRow)
    #expect(Self.check(history, "shop", has: 1...19, 31...40) == .noLostRow)
    #expect(Self.check(history, "shop", has: 1...25, 30...40) == .restoreIsExact)
    #expect(history.log.counters.filter { $0.value > 0 } == [.backups: 1, .restores: 1])
  }

  @Test("a restore whose data never starts excuses nothing, and one that warns needs only the backup's rows")
  func failures() {
    #expect(Self.check(Self.history(Self.restore("shop")), "shop", has: 1...24, 30...40) == .noLostRow)
    let warned = Self.history(Self.restore("shop", message: "later commits may be missing"), opening: "shop")
    #expect(Self.check(warned, "shop", has: 1...4, 30...40) == nil)
    #expect(Self.check(warned, "shop", has: 1...3, 30...40) == .noLostRow)
  }

  @Test("a restore to a time ends exactly there")
  func toTime() {
    var history = Self.history(Self.restore("shop"), opening: "shop")
    history.calls = [
      .init(zone: .c, summary: "", called: 20, index: 20, order: .init(subject: "shop", point: 15))
    ]
    #expect(Self.check(history, "shop", has: 1...14, 30...40) == nil)
    #expect(Self.check(history, "shop", has: 1...13, 30...40) == .noLostRow)
    #expect(Self.check(history, "shop", has: 1...15, 30...40) == .restoreIsExact)
  }

  @Test("a copy replaces the target's rows, and takes none from the source")
  func copy() {
    var request = BackupRequest(.restore)
    request.source = CopySource(database: "shop")
    var history = Self.history(Self.restore("staging", request), opening: "staging")
    history.writes.append(
      .init(database: "staging", zone: .a, rows: 99...99, sent: 1, answered: 1, timeline: 1))
    #expect(Self.check(history, "staging", has: 1...19) == nil)
    #expect(Self.check(history, "staging", has: 1...18) == .noLostRow)
    #expect(Self.check(history, "staging", has: 1...19, 99...99) == .restoreIsExact)
    #expect(Self.check(history, "shop", has: 1...24, 30...40) == .noLostRow)
  }

  @Test("a joint restore takes files and rows back to the backup's last pass")
  func joint() {
    var request = BackupRequest(.restore)
    request.isJoint = true
    let entries: [UInt64: Intent] = [
      5: .volume(.backup("example/data", .begin(.init(.backup)))), 8: Self.step(5, .working),
      10: Self.step(5, .stopping), 11: Self.step(5, .lastPass), 15: Self.step(5, .finishing),
      20: .volume(.backup("example/data", .begin(request))), 22: Self.step(20, .working),
      30: Self.step(20, .stopping), 31: Self.step(20, .opening),
    ]
    let history = Self.history(entries, opening: "shop")
    #expect(Self.check(history, "example/data", has: 101...109, 131...140) == nil)
    #expect(Self.check(history, "example/data", has: 101...108, 131...140) == .noLostFile)
    #expect(Self.check(history, "example/data", has: 101...111, 131...140) == .restoreIsExact)
    #expect(Self.check(history, "shop", has: 1...9, 30...40) == nil)
    #expect(Self.check(history, "shop", has: 1...11, 30...40) == .restoreIsExact)
  }

  @Test(
    "a restore that fails in its last step leaves the old files or the restored ones, and keeps later ones")
  func failedOpening() {
    let history = Self.history([
      5: .volume(.backup("example/data", .begin(.init(.backup)))), 10: Self.step(5, .stopping),
      11: Self.step(5, .lastPass), 20: .volume(.backup("example/data", .begin(.init(.restore)))),
      30: Self.step(20, .stopping), 31: .volume(.endStep("20-5e0a91c4/opening", .init(.failed, "no room"))),
    ])
    #expect(Self.check(history, "example/data", has: 101...140) == nil)
    #expect(Self.check(history, "example/data", has: 101...109, 131...140) == nil)
    #expect(Self.check(history, "example/data", has: 101...139) == .noLostFile)
  }

  @Test("a move gives up no file, and a release only the earlier ones")
  func moves() {
    let phases: [UInt64: VolumeMove.Phase] = [
      11: .preparing, 12: .copying, 13: .stopping, 14: .installing, 15: .starting,
    ]
    let moved = Self.history(
      phases.mapValues { .volume(.endStep("10-5e0a91c4/\($0)", .init(.succeeded, ""))) })
    #expect(moved.log.counters[.moves] == 1)
    #expect(Self.check(moved, "example/data", has: 101...140) == nil)
    #expect(Self.check(moved, "example/data", has: 101...112, 114...140) == .noLostFile)
    var released = Self.history([20: .release(ExampleStack.store, from: "a")])
    released.volumeGroups = ["example/store": ["example/data"]]
    #expect(Self.check(released, "example/data", has: 120...140) == nil)
    #expect(Self.check(released, "example/data", has: 121...140) == .noLostFile)
  }
}
