import Cluster
import Foundation
import TestTraits
import Testing
import VolumeStore

@Suite("The deletion of a volume's directory", .serialized, .timed(.servers))
struct EngineDirectoryTests {
  @Test("the data has no usable name while it is deleted, and gets its name back if that is refused")
  func discarding() async throws {
    try await Node.with { node in
      try node.shell("echo data >note; cp -a . ../_data.kept-7-0a1b2c3d")
      let directory = EngineDirectory(mountPoint: node.data)
      func names() throws -> String { try node.shell("cd \(directory.path); echo _data*") }
      let before = try names()
      await #expect(throws: VolumeError.self) {
        try await directory.discard(check: { throw VolumeError("a deploy uses it") }, delete: { true })
      }
      #expect(try names() == before)
      #expect(try await directory.discard(check: {}, delete: { false }) == false)
      #expect(try names() == before)
      await #expect(throws: VolumeError.self) {
        try await directory.discard(check: {}, delete: { throw VolumeError("the engine has died") })
      }
      #expect(try await directory.isPartlyDeleted())
      #expect(
        try await VolumeCopies(host: node.host, plan: VolumePlan(), mounted: []).copies(of: "shop_data")
          .allSatisfy { $0.path.hasSuffix(".deleted") })
      // The node's own checks run in the volume's directory.
      try FileManager.default.createDirectory(atPath: node.data, withIntermediateDirectories: false)
    }
  }

  @Test("a directory that is a link to a host path is not deleted")
  func link() async throws {
    try await Node.with { node in
      let directory = EngineDirectory(mountPoint: node.data)
      #expect(try await directory.obstacleToDeleting() == nil)
      try node.shell("mv \(node.data) \(node.root)/files; ln -s \(node.root)/files \(node.data)")
      #expect(try await directory.obstacleToDeleting()?.contains("is a link") == true)
    }
  }
}
