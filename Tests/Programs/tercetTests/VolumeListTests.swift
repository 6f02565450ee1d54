import APIDocuments
import Cluster
import Testing

@testable import tercet

@Suite("The list of volumes")
struct VolumeListTests {
  /// The volume is on b, and a has set its copy aside.
  private static func list(
    activity: String? = nil, unready: String? = nil, unreachable: [String: String] = [:],
    _ change: (inout [VolumeCopy]) -> Void = { _ in }
  ) -> VolumeList {
    var volume = VolumeList.Volume(name: "shop/files", source: "shop_files")
    volume.nodes = ["b"]
    volume.writers = ["shop/web"]
    volume.readers = ["shop/proxy"]
    volume.epoch = 5
    volume.activity = activity
    volume.backedUp = true
    volume.lastBackupMilliseconds = 0
    volume.unreadyService = unready
    var copies = [
      VolumeCopy(source: "shop_files", node: "a", kind: .kept, path: "/v.kept"),
      VolumeCopy(source: "shop_files", node: "a", kind: .volume, path: "/v"),
      VolumeCopy(source: "shop_files", node: "b", kind: .volume, path: "/v"),
    ]
    copies[0].epoch = 5
    copies[1].isEmpty = true
    copies[2].epoch = 5
    copies[2].bytes = 3 << 20
    change(&copies)
    var list = VolumeList(
      appliedIndex: 1, answeredBy: "a", isCurrent: true, unconfirmedMilliseconds: 0,
      volumes: [volume, .init(name: "old_data", source: "old_data"), .init(name: "/srv/x", source: "/srv/x")])
    list.add(copies, unreachable: unreachable)
    return list
  }

  @Test("a kept copy is free to delete only if the volume's own data was seen")
  func doubts() {
    func doubt(_ list: VolumeList) -> String? { list.volumes[0].copies?[0].doubt }
    #expect(doubt(Self.list()) == nil)
    #expect(doubt(Self.list { $0.removeLast() }) == "node b lacks the volume's data")
    #expect(doubt(Self.list { $0[2].problem = "older" }) == "node b lacks the volume's data")
    #expect(doubt(Self.list { $0[2].isEmpty = true }) == "the volume on node b is empty")
    #expect(doubt(Self.list { $0[0].epoch = 6 }) == "node a has a newer copy than the one in use")
    #expect(doubt(Self.list { $0[0].doubt = "no mark" }) == "no mark")
    #expect(
      doubt(Self.list(unreachable: ["b": "lost"]) { $0.removeLast() })?.hasSuffix("did not answer") == true)
    #expect(doubt(Self.list(unready: "shop/web")) == "shop/web has no ready task on the present data")
    #expect(Self.list(activity: "it is moving").volumes[0].copies?[0].obstacle != nil)
  }

  @Test("the table and the question of accept say which copy is newer")
  func text() {
    let list = Self.list {
      $0[1].isEmpty = false
      $0[1].epoch = 6
      $0[1].bytes = 8_192
    }
    let expected = """
      VOLUME      NODE  SIZE   LAST BACKUP  USERS
      shop/files  b     3 MiB  5 s ago      shop/web, shop/proxy (reads)
      old_data    -     -      -            unused
      /srv/x      -     -      -            unused

      COPY OF     NODE  SIZE   STATE      PATH
      shop/files  a     ?      set aside  /v.kept
      shop/files  a     8 KiB  newer      /v
      """
    #expect(list.text(now: 5_000) == expected)
    #expect(list.consequence(ofAccepting: list.volumes[0], on: "b").hasSuffix("Node a has a newer copy."))
    #expect(
      list.consequence(ofAccepting: list.volumes[0], on: "d").hasPrefix("shop/files starts empty on node d."))
  }

  @Test("a volume is named by its stack or by its source")
  func names() throws {
    let list = Self.list()
    let sources = try ["shop/files", "shop_files", "old/data", "/srv//x/"].map {
      try list.volume(named: $0).source
    }
    #expect(sources == ["shop_files", "shop_files", "old_data", "/srv/x"])
    for text in ["", "files", "shop"] {
      #expect(throws: CommandFailure.self) { try list.volume(named: text) }
    }
  }
}
