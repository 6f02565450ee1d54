import Cluster
import Control
import Testing
import Timing

@Suite("Controllers under the cluster's tolerance")
struct ToleranceTests {
  private static let failover = Database.Mode.promoting(primary: "b", from: "a")
  private var scene = Scene.replicated { $0.relaxAfter = .seconds(2) }

  init() { scene.accept(.settings(.tolerance(.standard))) }

  /// The milliseconds until the database takes this step; nil if it does not within 10 s.
  private mutating func time(until mode: Database.Mode) -> Int? {
    for time in stride(from: 0, to: 10_000, by: 100) {
      // A change of a node's health takes a pass of its own.
      if (scene.act() + scene.act()).modes.contains(mode) { return time }
      scene.pass(.milliseconds(100))
    }
    return nil
  }

  @Test("a silent primary is replaced when the tolerance is over")
  mutating func silentPrimary() {
    scene.silence("a")
    let time = time(until: Self.failover)
    #expect(time == 5_000)
  }

  @Test("the status does not say that a server streams once its secondary cannot reach it")
  mutating func managerAwayAndThenLost() {
    scene.databases["b"]?.follower?.link = .confirmed
    scene.silence("a")
    scene.act(after: .seconds(5))
    scene.act()
    #expect(scene.controllers.problems.map(\.code).contains(.databaseManagerAway))
    scene.databases["b"]?.follower?.link = .unconfirmed
    #expect(scene.act(after: .seconds(1)).modes == [])
    #expect(!scene.controllers.problems.map(\.code).contains(.databaseManagerAway))
  }

  @Test("a node's own timings win")
  mutating func timings() {
    var settings = ControlSettings()
    settings.databaseFailoverAfter = .seconds(1)
    settings.overridesFailover = true
    scene.controllers = Controllers(settings: settings)
    scene.silence("a")
    let time = time(until: Self.failover)
    #expect(time == 1_000)
  }

  @Test("a secondary that has just fallen silent too is not promoted")
  mutating func silentSecondary() {
    scene.silence("a")
    scene.act()
    scene.act(after: .seconds(4))
    scene.silence("b")
    let time = time(until: Self.failover)
    #expect(time == nil)
  }

  @Test(
    "a primary waits the tolerance for its secondary, and longer for one that is heard",
    arguments: [false, true])
  mutating func secondary(isHeard: Bool) {
    scene.databases["a"]?.primary?.standbys = []
    if !isHeard { scene.silence("b") }
    let time = time(until: .solo(primary: "a"))
    #expect(time == (isHeard ? 7_000 : 5_000))
  }

  @Test("a primary that was cut off with a long lease keeps the long tolerance")
  mutating func loweredDuringCut() {
    scene.silence("a")
    scene.accept(.settings(.tolerance(.shortest)))
    let time = time(until: Self.failover)
    #expect(time == 5_000)
    scene.act()
    scene.act(after: .seconds(2))
    #expect(scene.state.settings.toleranceInForce == .shortest)
  }
}
