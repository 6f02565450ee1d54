import Cluster
import Testing
import Timing
import WireFormat

@Suite("The cluster's settings, and the fences under a tolerance")
struct SettingsTests {
  private var replica = Replica()
  private var settings: ClusterSettings { replica.state.settings }

  @Test("only a new cluster gets the initial tolerance", arguments: [false, true])
  mutating func initial(isUpgraded: Bool) {
    if isUpgraded { replica.accept(.raise(FeatureLevel(rawValue: 10))) }
    replica.apply(.settings(.initialize(.standard)))
    replica.accept(.raise(.current))
    #expect(settings.toleranceInForce == (isUpgraded ? .shortest : .standard))
  }

  @Test("a tolerance out of range changes nothing", arguments: [-1, 0, 599, 10_001])
  mutating func range(milliseconds: Int) {
    replica.accept(.raise(.current))
    let outcome = replica.apply(.settings(.tolerance(Tolerance(.milliseconds(milliseconds)))))
    #expect(outcome.isRefused && settings == ClusterSettings())
  }

  @Test("the longest recent tolerance stays in force until the last change has reached the guards")
  mutating func lowering() throws {
    replica.accept(.raise(.current), .settings(.tolerance(.longest)), .settings(.tolerance(.standard)))
    let first = replica.state.appliedIndex
    replica.accept(.settings(.tolerance(.shortest)))
    replica.apply(.settings(.endFormerTolerance(replacedAt: first)))
    #expect(settings.tolerance == .shortest && settings.toleranceInForce == .longest)
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
    replica.accept(.settings(.endFormerTolerance(replacedAt: first + 1)))
    #expect(settings.toleranceInForce == .shortest)
  }

  @Test("a worker learns the settings")
  mutating func worker() {
    replica.accept(.raise(.current), .settings(.tolerance(.standard)))
    var own = State(cluster: "c1")
    var delta = StateDelta(cluster: "c1", appliedIndex: replica.state.appliedIndex)
    delta.addChanges(from: own, to: WorkerProjection(replica.state).state(for: "w"))
    delta.apply(to: &own, of: "w")
    #expect(own.settings.tolerance == .standard)
  }

  /// The first step at which a fence that was last renewed at 0 rejects clients. Times are in milliseconds.
  private func fenced(_ tolerance: Tolerance, paused: Range<Int> = 0..<0, exposed: Range<Int>) -> Int? {
    var fence = PrimaryFence(at: .origin)
    fence.renew(at: .origin, tolerance: tolerance)
    return stride(from: 0, to: 60_000, by: 100).first { time in
      !paused.contains(time)
        && fence.rejectsClients(at: .origin + .milliseconds(time)) { exposed.contains(time) }
    }
  }

  @Test(
    "a primary that is cut off is fenced after the tolerance",
    arguments: [Tolerance.shortest, .standard, .longest])
  func cut(tolerance: Tolerance) throws {
    // Postgres lists a silent standby for up to 2 s.
    for start in [0, 2_000] {
      let time = try #require(fenced(tolerance, exposed: start..<60_000))
      #expect(time > tolerance.duration.milliseconds && time < tolerance.fencedWithin.milliseconds)
    }
  }

  @Test("a primary without its manager outlasts a tolerated cut")
  func withoutManager() { #expect(fenced(.standard, exposed: 20_000..<24_000) == nil) }

  @Test("a standby that is still listed after a pause does not begin the tolerance again")
  func pause() { #expect(fenced(.standard, paused: 100..<20_000, exposed: 20_300..<60_000) == 20_700) }

  @Test("an ingress tolerates silence, but not a later holder", arguments: [false, true])
  func ingress(isReplaced: Bool) throws {
    var fence = IngressFence(at: .origin)
    let peers = ["a", "b", "c"].map { IngressPlan.Peer(name: $0, address: "", isManager: true) }
    fence.adopt([.init(stack: "shop", generation: 7, isHeld: true)], on: "a", peers: peers)
    fence.renew(at: .origin, tolerance: .standard)
    let dropped = stride(from: 0, to: 10_000, by: 100).first { time in
      let now = Instant.origin + .milliseconds(time)
      if isReplaced { fence.take([.init(stack: "shop", generation: 8, isHeld: false)], from: "c", at: now) }
      fence.step(at: now)
      return !fence.keeps("shop", at: now)
    }
    #expect(dropped == (isReplaced ? 1_500 : 5_800))
  }
}
