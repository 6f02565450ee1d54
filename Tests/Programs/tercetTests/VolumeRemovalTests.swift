import APIDocuments
import Testing

@testable import tercet

@Suite("The choice of volumes to delete")
struct VolumeRemovalTests {
  /// An unused volume has its data on a. Node b has used it earlier, and c has an unrelated volume of that name.
  private static func list(
    unreachable: [String: String] = [:],
    _ change: (inout VolumeList.Volume, inout [EngineVolume]) -> Void = { _, _ in }
  ) -> VolumeList {
    var volume = VolumeList.Volume(name: "shop_files", source: "shop_files")
    volume.nodes = ["a"]
    volume.usedOn = ["a", "b"]
    var found = ["a", "b", "c"].map { EngineVolume(source: "shop_files", node: $0) }
    found[2].isForeign = true
    change(&volume, &found)
    var list = VolumeList(
      appliedIndex: 1, answeredBy: "a", isCurrent: true, unconfirmedMilliseconds: 0, volumes: [volume])
    list.add(found)
    list.add(
      [VolumeCopy(source: volume.source, node: "b", kind: .kept, path: "/v.kept")], unreachable: unreachable)
    return list
  }

  @Test("the present data goes last, and a foreign volume stays")
  func order() {
    let removal = VolumeRemoval(of: Self.list { $1[2].obstacle = "a container of another project" })
    #expect(removal.volumes.flatMap(\.ownVolumes).map(\.node) == ["b", "a"])
    #expect(removal.lines.contains("  with its copy /v.kept (?)"))
    #expect(removal.lines.last?.hasPrefix("shop_files on c stays") == true)
  }

  @Test("an obstacle on one node spares the volume on all")
  func obstacles() {
    func obstacle(_ change: (inout VolumeList.Volume, inout [EngineVolume]) -> Void) -> String? {
      let removal = VolumeRemoval(of: Self.list(change))
      #expect(removal.volumes.isEmpty)
      return removal.obstacles["shop_files"]
    }
    #expect(obstacle { volume, _ in volume.obstacle = "it is used" } == "it is used")
    #expect(obstacle { volume, _ in volume.activity = "it is moving" } == "it is moving")
    #expect(obstacle { $1[1].obstacle = "it is mounted" } == "on node b, it is mounted")
    #expect(obstacle { $1[1].device = "/srv/files" }?.contains("tercet volume prune") == true)
  }

  @Test("the record stays while a silent node may have the data")
  func silence() {
    func mayForget(silent node: String, usedOn: [String] = ["a", "b"]) -> Bool {
      let list = Self.list(unreachable: [node: "lost"]) { volume, _ in volume.usedOn = usedOn }
      return VolumeRemoval(of: list).mayForget(list.volumes[0])
    }
    #expect(!mayForget(silent: "a") && !mayForget(silent: "b") && !mayForget(silent: "d", usedOn: []))
    #expect(mayForget(silent: "d"))
  }

  @Test("volumes without a record and kept anonymous volumes are listed, and can be named")
  func others() throws {
    var list = Self.list { _, found in
      found.append(EngineVolume(source: "shop_slot-1", node: "b"))
      found[3].stack = "shop"
    }
    let name = String(repeating: "0123456789abcdef", count: 4)
    list.anonymousVolumes = [
      KeptAnonymousVolume(
        name: name, service: "shop/redis", slot: 1, target: "/data", node: "a", path: "/v",
        keptMilliseconds: 0)
    ]
    let rows = list.text(now: 5_000).split(separator: "\n").map {
      $0.split(separator: " ").joined(separator: " ")
    }
    #expect(rows.contains("shop_slot-1 b - - unused (stack shop)"))
    #expect(rows.last == "0123456789ab shop/redis 1 /data a ? 5 s ago /v")
    #expect(throws: CommandFailure.self) { try list.keep(only: ["0123"]) }
    try list.keep(only: ["shop/slot-1", "0123456789ab"])
    #expect(list.volumes.map(\.source) == ["shop_slot-1"] && list.anonymousVolumes?.count == 1)
  }
}
