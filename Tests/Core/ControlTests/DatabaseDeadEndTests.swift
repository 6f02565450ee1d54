import Cluster
import Control
import Testing
import Timing

@Suite("Databases that cannot go on by themselves")
struct DatabaseDeadEndTests {
  private static let sync = Database.Mode.sync(primary: "a", secondary: "b")
  private static let promoting = Database.Mode.promoting(primary: "b", from: "a")
  private var scene = Scene.replicated()

  /// Acts now and after the time, and returns the modes of the second pass.
  private mutating func modes(afterSeconds seconds: Int) -> [Database.Mode] {
    #expect(scene.act().modes == [])
    return scene.act(after: .seconds(seconds)).modes
  }

  private mutating func stallPromotion() {
    scene.take(Self.promoting)
    scene.report(.stopped, on: "a")
    scene.databases["b"]?.data = .present(systemIdentifier: 42, timeline: 1, standby: true, shutdown: nil)
  }

  @Test("a damaged primary is replaced, unless its secondary is damaged too", arguments: [false, true])
  mutating func damagedPrimary(areBothDamaged: Bool) {
    scene.databases["a"]?.health = .damaged
    if areBothDamaged { scene.databases["b"]?.health = .damaged }
    #expect(modes(afterSeconds: 5) == (areBothDamaged ? [] : [Self.promoting]))
    #expect(areBothDamaged || scene.database.transitions.last?.reason == .primaryDamaged)
  }

  @Test("a secondary whose replay is paused gets no switchover, not even from a drained node")
  mutating func pausedReplay() {
    scene.databases["b"]?.follower?.isReplayPaused = true
    scene.accept(.promote(database: "db"))
    #expect(scene.act().modes == [Self.sync])
    scene.accept(.drain(node: "a"))
    #expect(modes(afterSeconds: 5) == [])
  }

  @Test("a drained primary waits for a lagging replay, unless only readers hold that up")
  mutating func laggingReplay() {
    scene.databases["b"]?.follower?.replayDelay = .seconds(4)
    scene.accept(.drain(node: "a"))
    #expect(modes(afterSeconds: 60) == [])
    scene.databases["b"]?.follower?.isBlockedByReaders = true
    #expect(scene.act().modes == [.switching(from: "a", to: "b")])
  }

  @Test("a switchover is abandoned when its secondary lags for ten seconds, and a failover is not delayed")
  mutating func laggingSwitchover() {
    scene.databases["b"]?.follower?.replayDelay = .seconds(4)
    scene.accept(.promote(database: "db"))
    #expect(modes(afterSeconds: 10) == [Self.sync])
    scene.databases["a"]?.health = .hung
    #expect(scene.act().modes == [Self.promoting])
  }

  @Test(
    "a crash in a switchover promotes only a secondary that has replayed its WAL", arguments: [true, false])
  mutating func crashInSwitchover(isStalled: Bool) {
    scene.accept(.promote(database: "db"))
    if isStalled { scene.databases["b"]?.follower?.replayed = LSN(2) }
    #expect(scene.act().modes == [])
    scene.report(.stopped, on: "a")
    // A standby that does not stream reports no delay.
    scene.databases["b"]?.follower?.link = .closed
    if isStalled {
      #expect(scene.act().modes == [Self.sync])
      #expect(scene.act(after: .seconds(4)).modes == [], "the primary gets its time to restart")
    } else {
      #expect(modes(afterSeconds: 4) == [Self.promoting])
    }
  }

  @Test("a drain begins no switchover that a failed primary would end at once")
  mutating func drainedWithFullDisk() {
    scene.databases["a"]?.health = .diskFull
    scene.databases["b"]?.follower?.replayed = LSN(2)
    scene.accept(.drain(node: "a"))
    #expect(modes(afterSeconds: 5) == [Self.promoting])
  }

  @Test(
    "an unfinished promotion returns to the old primary only if the new one has stopped without a commit",
    arguments: [true, false])
  mutating func unfinishedPromotion(isUnpromoted: Bool) {
    stallPromotion()
    #expect(modes(afterSeconds: 30) == [.abandoning(primary: "b", from: "a")])
    scene.databases["b"]?.server = .stopped
    scene.databases["b"]?.contents?.role = .standby(isUnpromoted: isUnpromoted)
    #expect(modes(afterSeconds: 1) == [], "a step of the earlier epoch may still promote it")
    let epoch = scene.database.epoch
    scene.databases["b"]?.epoch = epoch
    #expect(scene.act().modes == [.solo(primary: isUnpromoted ? "a" : "b")])
  }

  @Test("a promotion is not abandoned for an old primary that is lost, or has other data", arguments: 0..<3)
  mutating func nowhereToReturn(fault: Int) {
    stallPromotion()
    switch fault {
    case 0: scene.silence("a")
    case 1: scene.databases["a"]?.epoch = 1
    default: scene.databases["a"]?.data = .absent
    }
    #expect(modes(afterSeconds: 60) == [])
  }

  @Test(
    "a slow failover does not return to the server whose failure caused it",
    arguments: [DatabaseTransition.Reason.primaryDown, .primaryHung, .primaryDamaged, .primaryDiskFull])
  mutating func slowFailover(reason: DatabaseTransition.Reason) {
    var step = DatabaseStep(
      database: "db", expectedEpoch: scene.database.epoch, mode: Self.promoting, systemIdentifier: 42)
    step.reason = reason
    scene.accept(.database(step))
    scene.report(.stopped, on: "a")
    scene.databases["b"]?.data = .present(systemIdentifier: 42, timeline: 1, standby: true, shutdown: nil)
    #expect(modes(afterSeconds: 60) == [])
  }

  @Test("an operator may replace the only complete copy while it does not serve, and not otherwise")
  mutating func takeover() {
    let takeover = Intent.takeOver(database: "db", on: "b")
    scene.take(.solo(primary: "a"))
    scene.report(.stopped, on: "a")
    scene.act()
    #expect(scene.apply(takeover) != .accepted)
    scene.act(after: .seconds(30))
    var recovering = scene
    #expect(scene.apply(takeover) == .accepted && scene.database.lineage.formerCopies == ["a"])
    recovering.accept(.databaseChange("db", .pause))
    recovering.report(.primary(position: LSN(5), synchronousStandby: nil, standbys: []), on: "a")
    recovering.act()
    recovering.accept(.databaseChange("db", .resume))
    #expect(recovering.apply(takeover) != .accepted)
  }
}
