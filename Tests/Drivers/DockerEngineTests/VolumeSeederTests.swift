import Cluster
import Foundation
import TestTraits
import Testing

@testable import DockerEngine

/// A plain directory stands for the file system. Tests/System/services/test_sharing_data.py has two nodes on JuiceFS.
@Suite("An image's files in a shared volume", .needs("root"), .timed(.servers))
final class VolumeSeederTests: Sendable {
  private let directory = "/tmp/tercet-seeds-\(UInt64.random(in: 0 ... .max))"

  private var seeder: VolumeSeeder { VolumeSeeder(fileSystem: SharedFileSystem(root: directory + "/root")) }

  init() throws {
    try FileManager.default.createDirectory(
      atPath: directory + "/root/volume", withIntermediateDirectories: true)
    try shell(
      """
      for image in 1 2; do
        mkdir -p $image/d; for name in a d/b .hidden "-x y" only-$image; do echo $image >"$image/$name"; done
        ln -s /etc $image/link; chown -hR 50$image:60 $image; chmod 2750 $image
      done
      mkdir -m 755 absent; mkdir -m 770 uploads; chown 33:33 uploads
      """)
  }

  deinit { try? FileManager.default.removeItem(atPath: directory) }

  @discardableResult
  private func shell(_ script: String) throws -> String {
    let pipe = try #require(popen("set -e; cd \(directory); " + script, "re"))
    let output = try FileHandle(fileDescriptor: fileno(pipe)).readToEnd() ?? Data()
    let status = pclose(pipe)
    try #require(status == 0, "\(script)")
    return String(decoding: output, as: UTF8.self).trimmingCharacters(in: .newlines)
  }

  private func listing(_ path: String = "root/volume") throws -> String {
    try shell(
      "cd \(path); find . -printf '%p %y %U:%G %m %l\\n' | sort; find . -type f -exec md5sum {} + | sort")
  }

  private func seed(from image: String) async throws { try await seeder.seed(from: "\(directory)/\(image)") }

  @Test(
    "the volume keeps its inode, gets files only while it is empty, and gets them again once it is emptied")
  func whileEmpty() async throws {
    let inode = try shell("stat -c %i root/volume")
    try await seed(from: "1")
    try await seed(from: "2")
    #expect(try listing() == listing("1"))
    try shell("find root/volume -mindepth 1 -delete")
    try await seed(from: "2")
    #expect(try listing() == listing("2"))
    #expect(try shell("stat -c %i root/volume") == inode)
    #expect(try shell("echo root/*") == "root/seed-2 root/seed-2.done root/volume")
  }

  @Test("an empty directory gives its owner and mode once, and an image without the path leaves them")
  func emptyDirectory() async throws {
    for image in ["uploads", "absent", "uploads"] { try await seed(from: image) }
    #expect(try listing() == listing("uploads"))
    #expect(try shell("echo root/*") == "root/seed-1 root/seed-1.done root/volume")
  }

  @Test("launches at the same time all see the whole of one image's files", .long, arguments: 1...5)
  func atOnce(round: Int) async throws {
    let seen = try await withThrowingTaskGroup(of: String?.self) { group in
      for image in ["1", "2", "uploads", "1", "2"] {
        group.addTask {
          try await self.seed(from: image)
          // An image without files may start before the others have begun.
          return image == "uploads" ? nil : try self.shell("ls -A root/volume")
        }
      }
      return try await group.reduce(into: Set<String?>()) { $0.insert($1) }.subtracting([nil])
    }
    #expect(try seen == [shell("ls -A root/volume")])
    #expect(try [listing("1"), listing("2")].contains(listing()))
  }

  @Test("a launch finishes the seed of a crashed node, replaces nothing, and deletes incomplete copies")
  func afterCrash() async throws {
    try shell(
      """
      mkdir -p root/seed-1/skipped root/seed-1.ab/files; touch root/seed-1.ab/files/half
      cp -a 1 root/seed-1/files; mv root/seed-1/files/d root/volume
      echo mine >root/volume/a; ln -s nowhere root/volume/.hidden
      """)
    #expect(try await !seeder.settle())
    #expect(try shell("cd root/volume; cat a d/b only-1; readlink .hidden") == "mine\n1\n1\nnowhere")
    #expect(
      try shell("stat -c '%u %a' root/volume; echo root/*")
        == "501 2750\nroot/seed-1 root/seed-1.done root/volume")
  }

  @Test("a copy that fails leaves the volume empty, and says so")
  func failure() async throws {
    try shell("mount -t tmpfs -o size=64k tmpfs root; mkdir root/volume; head -c 1M /dev/urandom >1/large")
    defer { _ = try? shell("umount root") }
    let failure = await #expect(throws: SharedFileSystem.Failure.self) { try await self.seed(from: "1") }
    #expect(try #require(failure).description.contains("No space left on device"))
    #expect(try shell("find root -mindepth 1") == "root/volume")
  }
}
