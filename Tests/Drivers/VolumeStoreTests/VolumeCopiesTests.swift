import Cluster
import TestTraits
import Testing
import VolumeStore

@Suite("The copies of a volume", .long, .serialized, .timed(.servers))
struct VolumeCopiesTests {
  private static let token = "7-0a1b2c3d"

  /// The body gets the path of a copy that the driver has set aside.
  private static func withKeptCopy(_ body: (Node, String) async throws -> Void) async throws {
    try await Node.with { node in
      try node.shell("head -c 2M /dev/urandom >old; mkdir inner; ln -s ../_data link")
      #expect(try await node.perform(.setAside, token: token).verdict == .succeeded)
      try node.shell("echo new >new")
      try await body(node, "\(node.data).kept-\(token)")
    }
  }

  @Test("only a directory that was set aside is deleted")
  func deletion() async throws {
    try await Self.withKeptCopy { node, kept in
      let others = [
        ".kept-old", ".kept-7-0a1b2c3d.mine", "2.kept-7-0a1b2c3d", ".staged-8-0a1b2c3d",
        ".restored-8-0a1b2c3d",
      ]
      for suffix in others + [".kept-9-20260101"] { try node.shell("cp -a \(kept) ../_data\(suffix)") }
      try node.shell("ln -s _data ../_data.kept-8-0a1b2c3d")
      let store = VolumeCopies(host: node.host, plan: VolumePlan(), mounted: [])
      let expected: [VolumeCopies.Copy.Role] = [
        .volume, .kept(token: Self.token, .displaced), .kept(token: "9-20260101", .unknown),
        .restored,
      ]
      #expect(try await store.copies(of: "shop_data").map(\.role) == expected)
      for suffix in others + ["", ".kept-8-0a1b2c3d", ".kept-7-0a1b2c3d/inner", ".kept-7-0a1b2c3d/../_data"] {
        await #expect(throws: VolumeError.self, "\(suffix)") {
          try await store.delete(node.data + suffix, of: "shop_data")
        }
      }
      for _ in 0..<2 { try await store.delete(kept, of: "shop_data") }
      #expect(try node.shell("test ! -e \(kept); cat new; ls .. | wc -l") == "new\n8")
    }
  }

  @Test("a copy stays while a step or a service needs it, and an interrupted deletion is completed")
  func obstacles() async throws {
    try await Self.withKeptCopy { node, kept in
      var running = VolumePlan()
      var settingAside = VolumePlan()
      running.tokens = [Self.token]
      settingAside.steps = [VolumeStep(id: "1", token: Self.token, subject: "", storage: [], work: .setAside)]
      try node.shell("ln -s \(kept)/inner \(node.root)/files")
      for (plan, mounted) in [(running, []), (settingAside, []), (VolumePlan(), [node.root + "/files"])] {
        let store = VolumeCopies(host: node.host, plan: plan, mounted: mounted)
        await #expect(throws: VolumeError.self) { try await store.delete(kept, of: "shop_data") }
      }
      try node.shell("mv \(kept) \(kept).deleted")
      try await VolumeCopies(host: node.host, plan: VolumePlan(), mounted: []).delete(
        kept + ".deleted", of: "shop_data")
      #expect(try node.shell("ls ..") == "_data")
    }
  }

  @Test("sizes are measured while there is time")
  func sizes() async throws {
    try await Self.withKeptCopy { node, kept in
      let paths = [kept, node.data, node.root, node.repository, kept + "/inner", kept + "/none"]
      let sizes = await VolumeCopies.sizes(of: paths, within: .seconds(60))
      #expect(sizes.count == 5 && sizes[kept].map { $0 >> 20 } == 2)
      #expect(await VolumeCopies.sizes(of: paths, within: .zero).isEmpty)
    }
  }
}
