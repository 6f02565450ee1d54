import Cluster
import Control
import Testing
import Timing

@Suite("A zone without the outside")
struct OutsideTests {
  private func scene(a: Bool?, b: Bool?, relaxAfter: Duration = .seconds(5)) -> Scene {
    var scene = Scene.replicated { $0.relaxAfter = relaxAfter }
    scene.outside["a"] = a
    scene.outside["b"] = b
    return scene
  }

  private func part(_ scene: inout Scene) {
    scene.report(.primary(position: LSN(9), synchronousStandby: "b", standbys: []), on: "a")
  }

  @Test(
    "the primary stays unless its node alone has lost the outside",
    arguments: [(true, true), (false, false), (true, false), (false, nil), (nil, true)] as [(Bool?, Bool?)])
  func stays(a: Bool?, b: Bool?) {
    var scene = scene(a: a, b: b)
    #expect(scene.reconcile().modes == [])
    #expect(scene.reconcile(after: .seconds(3_600)).modes == [])
  }

  @Test("a switchover comes after 10 s without a break, and the next one after twice as long")
  func damping() {
    var scene = scene(a: false, b: true)
    #expect(scene.reconcile().modes == [])
    scene.outside["a"] = true
    #expect(scene.reconcile(after: .seconds(9)).modes == [])
    scene.outside["a"] = false
    #expect(scene.reconcile().modes == [])
    #expect(scene.reconcile(after: .seconds(9)).modes == [])
    #expect(scene.act(after: .seconds(1)).modes == [.switching(from: "a", to: "b")])

    scene.take(.promoting(primary: "b", from: "a"), .solo(primary: "b"))
    scene.replicate(from: "b", to: "a")
    scene.outside["a"] = true
    scene.outside["b"] = true
    #expect(scene.reconcile().modes == [])
    scene.outside["b"] = false
    #expect(scene.reconcile().modes == [])
    #expect(scene.reconcile(after: .seconds(19)).modes == [])
    #expect(scene.reconcile(after: .seconds(1)).modes == [.switching(from: "b", to: "a")])
  }

  @Test("a primary without its secondary waits for its probe, and is replaced if that fails")
  func parted() {
    var scene = scene(a: true, b: true, relaxAfter: .seconds(1))
    part(&scene)
    #expect(scene.reconcile().modes == [])
    #expect(scene.reconcile(after: .seconds(3)).modes == [])
    var reachable = scene
    #expect(reachable.reconcile(after: .seconds(1)).modes == [.solo(primary: "a")])
    scene.outside["a"] = false
    #expect(scene.reconcile().modes == [])
    #expect(scene.reconcile(after: .seconds(3)).modes == [])
    #expect(scene.reconcile(after: .seconds(1)).modes == [.promoting(primary: "b", from: "a")])
  }

  @Test("one slow reply of the secondary does not cut the switchover's delay short")
  func slowReply() {
    var scene = scene(a: false, b: true)
    #expect(scene.reconcile().modes == [])
    scene.databases["a"]?.primary?.standbySilence = .milliseconds(600)
    #expect(scene.reconcile(after: .seconds(5)).modes == [])
    scene.databases["a"]?.primary?.standbySilence = nil
    #expect(scene.reconcile(after: .seconds(1)).modes == [])
    #expect(scene.reconcile(after: .seconds(4)).modes == [.switching(from: "a", to: "b")])
  }

  @Test("a secondary with a full disk is not promoted", arguments: [true, false])
  func fullDisk(isParted: Bool) {
    var scene = scene(a: false, b: true)
    if isParted { part(&scene) }
    scene.databases["b"]?.health = .diskFull
    #expect(scene.reconcile().modes == [])
    #expect(scene.reconcile(after: .seconds(60)).modes == (isParted ? [.solo(primary: "a")] : []))
  }

  @Test("a switchover that a cut has interrupted goes forward")
  func interrupted() {
    var scene = scene(a: false, b: true)
    scene.take(.switching(from: "a", to: "b"), .stopped(from: "a", to: "b", at: LSN(100)))
    #expect(scene.reconcile().modes == [])
    #expect(scene.reconcile(after: .seconds(2)).modes == [.promoting(primary: "b", from: "a")])
  }

  @Test("a primary that runs alone stays, and the leader says why")
  func alone() {
    var scene = scene(a: false, b: true)
    scene.take(.solo(primary: "a"), .syncing(primary: "a", secondary: "b"))
    scene.report(.primary(position: LSN(9), synchronousStandby: nil, standbys: []), on: "a")
    #expect(scene.reconcile().modes == [])
    #expect(scene.reconcile(after: .seconds(60)).modes == [])
    #expect(scene.controllers.problems.map(\.message.encoded).contains { $0.contains("cannot move to b") })
  }
}
