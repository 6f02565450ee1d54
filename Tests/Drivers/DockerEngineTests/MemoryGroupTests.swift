import Foundation
import Testing

@testable import DockerEngine

@Suite("The cgroups above the containers")
struct MemoryGroupTests {
  private static let unified =
    "30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate"

  @Test(
    "the parent is above the container's own group, as far as the mount shows it",
    arguments: [
      ("0::/system.slice/docker-abc.scope", ["system.slice"]),
      ("0::/lab/zone/abc/init.scope", ["lab", "zone"]),
      ("0::/../other/abc", []), ("", []),
    ] as [(String, [String])])
  func version2(groups: String, path: [String]) {
    #expect(
      MemoryGroup.parent(ofGroups: groups, container: "abc", mounts: Self.unified)
        == MemoryGroup(mountPoint: "/sys/fs/cgroup", path: path, limitFile: "memory.max"))
  }

  @Test("version 1 has the controller where both are mounted, and its mount may begin below the root")
  func version1() {
    let mounts = """
      31 24 0:27 /lxc/node /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory
      32 24 0:28 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu
      \(Self.unified)
      """
    let groups = "5:cpu:/other/abc\n4:memory:/lxc/node/docker/abc\n0::/abc\n"
    #expect(
      MemoryGroup.parent(ofGroups: groups, container: "abc", mounts: mounts)
        == MemoryGroup(
          mountPoint: "/sys/fs/cgroup/memory", path: ["docker"], limitFile: "memory.limit_in_bytes"))
    #expect(MemoryGroup.parent(ofGroups: groups, container: "abc", mounts: "") == nil)
  }

  @Test(
    "the lowest limit counts, and both ways to write none give 0",
    arguments: [
      (["4096", "max", "8192"], 4_096), (["max", "8192", "4096"], 4_096),
      (["max", "9223372036854771712", ""], 0),
    ] as [([String], Int64)])
  func lowest(limits: [String], expected: Int64) throws {
    let top = FileManager.default.temporaryDirectory.path + "/tercet-cgroups-\(UUID())"
    try FileManager.default.createDirectory(atPath: "\(top)/a/b", withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: top) }
    for (directory, limit) in zip([top, "\(top)/a", "\(top)/a/b"], limits) {
      try Data("\(limit)\n".utf8).write(to: URL(filePath: "\(directory)/memory.max"))
    }
    #expect(
      MemoryGroup(mountPoint: top, path: ["a", "b"], limitFile: "memory.max").lowestLimitBytes == expected)
  }
}
