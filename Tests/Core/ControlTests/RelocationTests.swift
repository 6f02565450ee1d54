import Cluster
import Testing
import Timing

@Suite("A database leaves dropped zones and removed nodes")
struct RelocationTests {
  private func scene(zones: [String]) -> Scene {
    var scene = Scene.replicated()
    var specification = scene.database.specification
    specification.zones = zones
    scene.accept(.deploy(Stack(name: "shop", databases: [specification])))
    return scene
  }

  @Test("a secondary is released, and a primary switches over first")
  func steps() {
    var first = scene(zones: ["a"])
    var second = scene(zones: ["b"])
    first.act()
    second.act()
    #expect(first.database.mode == .solo(primary: "a"))
    #expect(first.database.transitions.last?.reason == .zonesChanged)
    #expect(first.database.releasedNode(among: first.state.nodes) == "b")
    #expect(second.database.mode == .switching(from: "a", to: "b"))
  }

  @Test("the secondary stays while the primary is down")
  func primaryDown() {
    var scene = scene(zones: ["a"])
    scene.report(.stopped, on: "a")
    scene.act()
    #expect(scene.database.mode == .sync(primary: "a", secondary: "b"))
  }

  @Test("an obstacle is named, and changes nothing")
  func obstacles() {
    var paused = scene(zones: ["a"])
    var drained = scene(zones: ["b"])
    paused.accept(.databaseChange("db", .pause))
    drained.accept(.drain(node: "b"))
    for (start, remedy) in [
      (paused, "db resume"), (drained, "activate b"), (scene(zones: ["a", "x"]), "zone x"),
    ] {
      var scene = start
      scene.act()
      #expect(scene.database.mode == .sync(primary: "a", secondary: "b"))
      #expect(
        String(describing: scene.database.relocation(among: scene.state.nodes))
          .contains(remedy))
    }
  }

  @Test("a manager stays while it has the primary, or the copy that a failover needs")
  func removal() {
    var scene = Scene.replicated()
    #expect(
      scene.state.databases.conflict(ofRemoving: "a", among: scene.state.nodes)?.contains(
        "tercet node drain a") == true)
    #expect(scene.state.databases.conflict(ofRemoving: "b", among: scene.state.nodes) == nil)
    scene.accept(.health(node: "a", .lost))
    #expect(scene.state.databases.conflict(ofRemoving: "b", among: scene.state.nodes) != nil)
  }
}
