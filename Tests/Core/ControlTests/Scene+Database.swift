import Cluster
import Timing

extension Scene {
  var database: Database { state.databases["db"]! }

  /// Nodes a, b and c, with the database `db` in sync from a to b.
  static func replicated(_ change: (inout DatabaseSpecification) -> Void = { _ in }) -> Scene {
    var scene = Scene(nodes: ["a", "b", "c"]) { $0.runsContainers = false }
    var specification = DatabaseSpecification(name: "db", zones: ["a", "b"], owner: "ana")
    change(&specification)
    scene.accept(.deploy(Stack(name: "shop", databases: [specification])))
    scene.take(.initializing(primary: "a"), .solo(primary: "a"))
    scene.replicate(from: "a", to: "b")
    return scene
  }

  mutating func take(_ modes: Database.Mode...) {
    for mode in modes {
      accept(
        .database(
          DatabaseStep(database: "db", expectedEpoch: database.epoch, mode: mode, systemIdentifier: 42)))
    }
  }

  /// Takes a database that runs alone into sync, and lets both nodes report so.
  mutating func replicate(from primary: String, to secondary: String) {
    take(.syncing(primary: primary, secondary: secondary), .sync(primary: primary, secondary: secondary))
    let name = Database.standbyName(node: secondary, epoch: database.incarnation)
    let follower = DatabaseObservation.Standby(
      name: name, isStreaming: true, isSynchronous: true, flushed: LSN(5))
    report(.primary(position: LSN(5), synchronousStandby: name, standbys: [follower]), on: primary)
    report(
      .standby(received: LSN(5), replayed: LSN(5), streaming: true, name: name, upstream: primary),
      on: secondary)
  }

  mutating func report(_ server: DatabaseObservation.Server, on node: String) {
    databases[node] = DatabaseObservation(
      database: "db", data: .present(systemIdentifier: 42, timeline: 1, standby: false, shutdown: nil),
      server: server, epoch: database.epoch)
  }
}
