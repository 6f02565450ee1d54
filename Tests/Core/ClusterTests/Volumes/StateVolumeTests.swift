import Testing
import WireFormat

@testable import Cluster

@Suite("The state's record of local volumes")
struct StateVolumeTests {
  private static func volume(_ name: String, _ options: Setting...) -> Mount {
    Mount(kind: .volume(driverOptions: options), source: name, target: "/data")
  }

  private static func bind(_ path: String) -> Mount { Mount(kind: .bind, source: path, target: "/data") }

  private static func mounting(_ mount: Mount) -> TaskTemplate {
    var template = template()
    template.mounts = [mount]
    return template
  }

  private static let stack = shop(mounting(volume("shop_data")), replicas: 1)

  /// `shop/web`, in revision 4, has one task on node b.
  private static func replica(_ stack: Stack = stack, level: FeatureLevel = .current) -> Replica {
    var replica = Replica()
    replica.accept(
      .raise(level), .register(described("a")), .register(described("b")), .deploy(stack),
      .assign(remove: [], add: [task(1, on: "b", revision: 4)]))
    return replica
  }

  @Test(
    "only writable storage of the node that outlives a task pins a service",
    arguments: [
      (volume("data"), true), (volume("data-{{.Task.Slot}}"), true), (bind("/srv/data"), true),
      (bind("/runner"), true),
      (volume("data", Setting("o", "bind"), Setting("type", "none")), true),
      (volume(""), false), (volume("data-{{ .Task.ID }}"), false),
      (volume("data", Setting("type", "nfs")), false),
      (volume("data", Setting("o", "rw,addr=files")), false),
      (volume("data", Setting("type", "tmpfs")), false),
      (bind("/var/run/docker.sock"), false), (bind("/srv/docker.sock"), false), (bind("/dev/fuse"), false),
      (Mount(kind: .bind, source: "/srv/data", target: "/data", isReadOnly: true), false),
      (Mount(kind: .temporary, source: "", target: "/data"), false),
    ])
  func mounts(mount: Mount, pins: Bool) {
    #expect(
      Self.replica(shop(Self.mounting(mount), replicas: 1)).state.pins.pinnedNode(of: shopWeb)
        == (pins ? "b" : nil))
  }

  @Test(
    "an assignment away from the data is refused once all managers know the rule",
    arguments: [FeatureLevel.countsRecoveries, .current])
  func staleAssignment(level: FeatureLevel) {
    var replica = Self.replica(level: level)
    #expect(
      replica.apply(.assign(remove: [], add: [task(1, on: "a", revision: 4)])).isRefused
        == (level == .current))
  }

  @Test("an update that drops the volume keeps the pin for as long as it can be rolled back")
  func droppedVolume() {
    var replica = Self.replica()
    replica.accept(.deploy(shop(replicas: 1)))
    #expect(replica.state.pins.pinnedNode(of: shopWeb) == "b")
    replica.accept(.rollout(shopWeb, revision: 6, .completed))
    #expect(replica.state.pins.pinnedNode(of: shopWeb) == nil)
  }

  @Test(
    "intents and snapshots keep every kind of record",
    arguments: [
      Intent.drain(node: "b"), .scale(shopWeb, replicas: 2), .release(shopWeb, from: "b"),
      .remove(stack: "shop"),
    ])
  func coding(intent: Intent) throws {
    var replica = Self.replica(level: .minimum)
    replica.accept(intent, .raise(.current))
    #expect(try Intent(decoding: intent.encoded()) == intent)
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
  }

  @Test("the oldest record of an unused volume is dropped at the limit", arguments: [0, 1])
  func limit(excess: Int) {
    var replica = Self.replica()
    let others = (1..<LocalVolume.maximumUnused + excess).map {
      Service(name: "s\($0)", template: Self.mounting(Self.volume("cache\($0)")), mode: .global)
    }
    replica.accept(
      .deploy(Stack(name: "shop", services: others)), .remove(stack: "shop"), .deploy(Self.stack))
    #expect(replica.state.pins.pinnedNode(of: shopWeb) == (excess == 0 ? "b" : nil))
  }
}
