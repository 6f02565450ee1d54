import Cluster
import Control
import Testing
import Timing

@Suite("Nodes that cannot start tasks")
struct FailingNodeTests {
  private static let full = TaskReport.Phase.ended(succeeded: false, message: "the disk is full")

  /// Updates two replicas while every new task on these nodes fails, and its node reports that as its own fault.
  private func update(_ order: UpdatePolicy.Order, failingOn nodes: [String], atPull: Bool) -> Scene {
    let policy = UpdatePolicy(order: order)
    var scene = Scene(nodes: ["a1", "b1"])
    scene.accept(.deploy(update: policy))
    scene.settle()
    scene.accept(.deploy(image: "web:2", update: policy))
    for node in ["a1", "b1"] {
      let fails = atPull && nodes.contains(node)
      scene.images[node] = [ImageReport(image: "web:2", failure: fails ? "the disk is full" : nil)]
      if fails { scene.refusedImages[node] = ["web:2"] }
    }
    for _ in 0..<30 {
      scene.act(after: .milliseconds(500))
      for task in scene.tasks where task.revision == scene.revision {
        scene.phases[task.id] = nodes.contains(task.node) ? Self.full : .serving
        if nodes.contains(task.node) { scene.refusedImages[task.node] = ["web:2"] }
      }
    }
    return scene
  }

  @Test(
    "an update completes on the other node", arguments: [UpdatePolicy.Order.stopFirst, .startFirst],
    [false, true])
  func oneFails(order: UpdatePolicy.Order, atPull: Bool) {
    let scene = update(order, failingOn: ["a1"], atPull: atPull)
    #expect(scene.rollout == .completed)
    #expect(scene.places == ["b1", "b1"])
    #expect(scene.tasks.allSatisfy { $0.revision == scene.revision && $0.attempt == 0 })
  }

  @Test(
    "an update that fails on every node is paused", arguments: [UpdatePolicy.Order.stopFirst, .startFirst],
    [false, true])
  func allFail(order: UpdatePolicy.Order, atPull: Bool) {
    let scene = update(order, failingOn: ["a1", "b1"], atPull: atPull)
    #expect(scene.rollout == .paused(reason: "the disk is full"))
  }

  @Test("an update is paused at the third failing node of many")
  func manyFail() {
    var scene = Scene(nodes: (1...6).flatMap { ["a\($0)", "b\($0)"] })
    scene.accept(.deploy())
    scene.settle()
    scene.accept(.deploy(image: "web:2"))
    for node in scene.state.nodes.keys { scene.images[node] = [ImageReport(image: "web:2", failure: nil)] }
    for _ in 0..<30 where scene.rollout != .paused(reason: "the disk is full") {
      for task in scene.tasks where task.revision == scene.revision {
        scene.phases[task.id] = Self.full
        scene.refusedImages[task.node] = ["web:2"]
      }
      scene.act(after: .milliseconds(500))
    }
    #expect(scene.rollout == .paused(reason: "the disk is full"))
    #expect(scene.refusedImages.keys.count == 3)
  }

  @Test(
    "a fault with another image keeps a service away only if there are several",
    arguments: [(["other:1"], ["a1", "b1"]), (["other:1", "other:2"], ["b1", "b1"])])
  func otherImages(refused: [String], places: [String]) {
    var scene = Scene(nodes: ["a1", "b1"])
    scene.refusedImages["a1"] = refused
    scene.accept(.deploy())
    scene.settle()
    #expect(scene.places == places)
  }
}
