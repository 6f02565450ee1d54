import Cluster
import Control
import Testing
import Timing

@Suite("A lost node's task stays until its replacement serves, and wins if it returns first")
struct LostTaskTests {
  private var scene = Scene(nodes: ["a1", "b1"], holdsImages: true) { $0.isManager = true }
  private let original: TaskID
  private let replacement: TaskID

  /// Node a1 is lost, and the replacement of its task is starting.
  init() {
    scene.accept(.deploy(.replicated(2)))
    scene.settle()
    original = scene.task(1).id
    scene.silence("a1")
    scene.act(after: .seconds(2))
    scene.act()
    replacement = scene.task(1).id
    scene.phases[replacement] = .starting
  }

  private mutating func comeBack() {
    scene.speak("a1")
    #expect(scene.act() == [.health(node: "a1", .ready)])
  }

  @Test("the replacement is withdrawn, also by a new leader", arguments: [false, true])
  mutating func returnsFirst(hasNewLeader: Bool) {
    #expect(scene.act(after: .seconds(2)) == [])
    if hasNewLeader { scene.controllers = Controllers() }
    comeBack()
    #expect(scene.act() == [.assign(remove: [replacement], add: [])])
    #expect(scene.act(after: .seconds(60)) == [])
    #expect(scene.places == ["a1", "b1"])
  }

  @Test("the original is removed when the replacement serves and nobody reaches its node")
  mutating func staysAway() {
    scene.reached["b1"] = []
    scene.unheard["b1"] = ["a1"]
    scene.phases[replacement] = .serving
    #expect(scene.act() == [.assign(remove: [original], add: [])])
  }

  @Test("a report from before the loss withdraws nothing")
  mutating func staleReport() {
    scene.appliedIndexes["a1"] = original.placedAt
    comeBack()
    #expect(scene.act() == [])
    scene.appliedIndexes["a1"] = nil
    scene.phases[original] = .ended(succeeded: false, message: "its machine has restarted")
    #expect(scene.act() == [.assign(remove: [original], add: [])])
  }

  @Test("the replacement stays while its node is cut off from the original's")
  mutating func cut() {
    scene.unheard["b1"] = ["a1"]
    comeBack()
    #expect(scene.act().removed == [])
    scene.unheard["b1"] = []
    #expect(scene.act().removed == [replacement])
  }

  @Test(
    "on a node that another reaches, the original outlasts a serving replacement", arguments: [false, true])
  mutating func onlyItsManagerIsAway(isHeard: Bool) {
    if isHeard { scene.unheard["b1"] = [] } else { scene.reached["b1"] = ["a1"] }
    scene.phases[replacement] = .serving
    #expect(scene.act() == [])
    #expect(scene.act(after: .seconds(59)) == [])
    var late = scene
    #expect(late.act(after: .seconds(1)).removed == [original])
    // A restarted manager has yet to list its containers.
    scene.phases[original] = .preparing
    comeBack()
    #expect(scene.act() == [])
    scene.phases[original] = .serving
    #expect(scene.act() == [.assign(remove: [replacement], add: [])])
  }

  @Test(
    "a drain or an update does not wait for it",
    arguments: [Intent.drain(node: "a1"), .deploy(image: "web:2")])
  mutating func notAwaited(intent: Intent) {
    scene.reached["b1"] = ["a1"]
    scene.phases[replacement] = .serving
    scene.accept(intent)
    #expect(scene.act().removed.contains(original))
  }

  @Test("a move that spreads the tasks again is not withdrawn, also by a new leader")
  mutating func rebalance() {
    scene.settle()
    comeBack()
    scene.act()
    #expect(scene.act(after: .seconds(30)).added.map(\.node) == ["a1"])
    scene.controllers = Controllers()
    #expect(scene.act() == [])
    scene.settle()
    #expect(scene.places.sorted() == ["a1", "b1"])
  }
}
