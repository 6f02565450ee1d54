import Cluster
import Testing

@Suite("The verdict on a database's copy")
struct DatabaseCopiesTests {
  private var database = Database(
    specification: DatabaseSpecification(name: "db", zones: ["a", "b"], owner: "ana"), stack: "shop",
    epoch: 9,
    mode: .sync(primary: "a", secondary: "b"))

  init() {
    database.systemIdentifier = 7
    database.lineage.acknowledged = Self.at(100)
    database.lineage.since = 3
  }

  private static func at(_ lsn: UInt64, timeline: UInt64 = 2) -> WALPosition {
    WALPosition(timeline: timeline, lsn: LSN(lsn))
  }

  /// A copy as its node reports it after a reboot.
  private static func stopped(at end: UInt64?, timeline: UInt64 = 2, standby: Bool = false)
    -> DatabaseObservation
  {
    var seen = DatabaseObservation(
      database: "db",
      data: .present(
        systemIdentifier: 7, timeline: timeline, standby: standby, shutdown: nil, end: end.map(LSN.init)),
      server: .stopped, epoch: 9)
    seen.isUnproven = true
    return seen
  }

  private static func standby(received: UInt64, replayed: UInt64? = nil, isProven: Bool = false)
    -> DatabaseObservation
  {
    var seen = stopped(at: nil, standby: true)
    seen.server = .standby(
      received: LSN(received), replayed: LSN(replayed ?? received), streaming: false, name: "", upstream: "")
    seen.isUnproven = !isProven
    return seen
  }

  private static var primary: DatabaseObservation {
    var seen = stopped(at: nil)
    seen.server = .primary(position: LSN(100), synchronousStandby: nil, standbys: [])
    return seen
  }

  private func copies(a: DatabaseObservation? = nil, b: DatabaseObservation? = nil) -> DatabaseCopies {
    var copies = DatabaseCopies(database)
    if let a { copies.add(a, on: "a") }
    if let b { copies.add(b, on: "b") }
    return copies
  }

  @Test(
    "a copy that ends before the acknowledged position never serves",
    arguments: [(99, 2), (500, 1)] as [(UInt64, UInt64)])
  func behind(end: UInt64, timeline: UInt64) {
    let expected = DatabaseCopies.Verdict.wait(
      .behind(at: Self.at(end, timeline: timeline), acknowledged: Self.at(100)))
    let old = Self.stopped(at: end, timeline: timeline)
    #expect(copies(a: old).verdict(on: "a", as: .primary) == expected)
    #expect(copies(b: old).verdict(on: "b", as: .successor) == expected)
  }

  @Test("a position from a report counts, unless it is of an earlier history", arguments: [2, 3] as [UInt64])
  func heard(epoch: UInt64) {
    var copies = copies(a: Self.stopped(at: 100), b: Self.standby(received: 100))
    copies.add(AcknowledgedPosition(database: "db", epoch: epoch, position: Self.at(101)))
    #expect((copies.verdict(on: "a", as: .primary) == .serve) == (epoch == 2))
  }

  @Test("a primary yields to a secondary that has more, even beyond every report")
  func secondaryAhead() {
    let copies = copies(a: Self.stopped(at: 104), b: Self.standby(received: 105))
    #expect(copies.verdict(on: "a", as: .primary) == .wait(.behindCopy(on: "b")))
    #expect(copies.verdict(on: "b", as: .successor) == .serve)
  }

  @Test("a lone primary keeps waiting when the former secondary that has more falls silent")
  mutating func formerSecondaryAhead() {
    database.mode = .solo(primary: "a")
    let primary = Self.stopped(at: 104)
    #expect(copies(a: primary, b: Self.standby(received: 104)).requiredPosition(of: "a") == Self.at(100))
    let required = copies(a: primary, b: Self.standby(received: 105)).requiredPosition(of: "a")
    #expect(required == Self.at(105))
    database.lineage.acknowledged = required
    #expect(
      copies(a: primary).verdict(on: "a", as: .primary)
        == .wait(.behind(at: Self.at(104), acknowledged: Self.at(105))))
  }

  @Test("a part of a record is no commit, on either side")
  func partOfRecord() {
    let torn = Self.standby(received: 8_192, replayed: 8_000)
    #expect(copies(a: Self.stopped(at: 8_000), b: torn).verdict(on: "a", as: .primary) == .serve)
    var primary = Self.stopped(at: nil)
    primary.server = .primary(position: LSN(8_192), synchronousStandby: nil, standbys: [])
    #expect(primary.acknowledgedPosition == nil)
  }

  @Test("only a secondary that has followed all along may lack the primary's tail", arguments: [true, false])
  func tail(isProven: Bool) {
    let copies = copies(a: Self.stopped(at: 105), b: Self.standby(received: 104, isProven: isProven))
    #expect(copies.verdict(on: "b", as: .successor) == (isProven ? .serve : .wait(.behindCopy(on: "a"))))
  }

  @Test("a secondary that is interrupted during its promotion is compared again", arguments: [true, false])
  mutating func duringPromotion(isProven: Bool) {
    database.mode = .promoting(primary: "b", from: "a")
    let successor = Self.standby(received: 104, isProven: isProven)
    let verdict = copies(a: Self.stopped(at: 105), b: successor).verdict(on: "b", as: .primary)
    #expect(verdict == (isProven ? .serve : .wait(.behindCopy(on: "a"))))
    #expect(copies(a: Self.stopped(at: 104), b: successor).verdict(on: "b", as: .primary) == .serve)
  }

  @Test("an uncompared secondary does not join on an old report that it streams")
  mutating func staleStream() {
    database.mode = .solo(primary: "a")
    database.lineage.uncompared = .init(node: "b", position: Self.at(100), wasPrimary: false)
    var primary = Self.stopped(at: nil)
    var secondary = Self.standby(received: 100)
    primary.server = .primary(position: LSN(100), synchronousStandby: nil, standbys: [])
    #expect(copies(a: primary, b: secondary).mayJoin("b"))
    secondary.follower?.link = .confirmed
    #expect(!copies(a: primary, b: secondary).mayJoin("b"))
    primary.primary?.standbys = [.init(name: "b", isStreaming: true, isSynchronous: false, flushed: LSN(100))]
    #expect(copies(a: primary, b: secondary).mayJoin("b"))
  }

  @Test("a rebooted copy without the other serves only on record, and an unreadable one never")
  func uncompared() {
    #expect(copies(a: Self.stopped(at: 100)).verdict(on: "a", as: .primary) == .serveUncompared(with: "b"))
    #expect(
      copies(b: Self.standby(received: 100)).verdict(on: "b", as: .successor) == .serveUncompared(with: "a"))
    #expect(copies(a: Self.stopped(at: nil)).verdict(on: "a", as: .primary) == .wait(.unknownPosition))
  }

  @Test("a copy that was given up is replaced and kept once, although it seems to follow")
  mutating func givenUp() {
    database.mode = .syncing(primary: "a", secondary: "b")
    database.lineage.completeness = .lacksCommits(heldBy: ["b"])
    var copy = Self.stopped(at: 90, standby: true)
    #expect(
      copies(a: Self.primary, b: copy).verdict(on: "b", as: .secondary(needsCopy: false))
        == .replace(keepingData: true))
    copy.contents?.copiedIn = 4
    #expect(copies(b: copy).verdict(on: "b", as: .secondary(needsCopy: false)) == .follow)
    #expect(
      copies(a: Self.primary, b: copy).verdict(on: "b", as: .secondary(needsCopy: true))
        == .replace(keepingData: false))
  }

  @Test("data is replaced only while the primary is heard, runs, and has passed its probe")
  mutating func evidenceForReplacing() {
    database.mode = .syncing(primary: "a", secondary: "b")
    func verdict(beside primary: DatabaseObservation?) -> DatabaseCopies.Verdict {
      copies(a: primary, b: Self.stopped(at: 100, standby: true)).verdict(
        on: "b", as: .secondary(needsCopy: true))
    }
    var restarted = Self.primary
    restarted.awaitsProbe = true
    var damaged = Self.primary
    damaged.findings = [ServerFinding(.damaged, "a file is missing")]
    #expect(verdict(beside: Self.primary) == .replace(keepingData: false))
    #expect(verdict(beside: damaged) == .wait(.sourceDamaged))
    for silent in [nil, Self.stopped(at: 100), restarted] {
      #expect(verdict(beside: silent) == .wait(.sourceUnproven))
    }
  }

  @Test("a secondary that was promoted by hand is kept, and one that lost log entries promoted is a conflict")
  func ownTimeline() {
    var copy = Self.stopped(at: 200, timeline: 3)
    #expect(
      copies(a: Self.primary, b: copy).verdict(on: "b", as: .secondary(needsCopy: true))
        == .replace(keepingData: true))
    copy.epoch = 11
    #expect(copies(b: copy).verdict(on: "b", as: .secondary(needsCopy: true)) == .wait(.conflict(with: "b")))
  }
}
