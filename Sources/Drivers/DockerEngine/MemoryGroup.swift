internal import Foundation

/// A cgroup of the memory controller, as a directory; see cgroups(7).
struct MemoryGroup: Hashable, Sendable {
  /// Cgroup v1 shows "no limit" as the largest multiple of the page size.
  private static let unlimited: Int64 = 1 << 62

  let mountPoint: String
  /// The names of the directories below the mount point.
  let path: [String]
  let limitFile: String

  /// The lowest limit of this group and the visible ones above it; 0 if there is none.
  var lowestLimitBytes: Int64 {
    let limits = (0...path.count).compactMap { depth in
      let file = ([mountPoint] + path.prefix(depth) + [limitFile]).joined(separator: "/")
      return Int64(Self.contents(of: file).trimmingCharacters(in: .whitespacesAndNewlines))
    }
    return limits.filter { $0 < Self.unlimited }.min() ?? 0
  }

  /// The top of the hierarchy, which has a limit if the node itself is a container.
  static func top() -> MemoryGroup? { parent(ofGroups: "", mounts: contents(of: "/proc/self/mountinfo")) }

  /// The group above a container's own.
  static func parent(of process: ContainerProcess) -> MemoryGroup? {
    let groups = process.head(of: "cgroup")
    guard !groups.isEmpty else { return nil }
    return parent(
      ofGroups: groups, container: process.container, mounts: contents(of: "/proc/self/mountinfo"))
  }

  /// Nil if the controller is not mounted. A group that the mount does not show gives the top of the hierarchy.
  ///
  /// - Parameters:
  ///   - groups: in the format of `/proc/PID/cgroup`.
  ///   - container: its ID, which is in the name of its group. The process may be in a group below that.
  ///   - mounts: in the format of `/proc/PID/mountinfo`.
  static func parent(ofGroups groups: String, container: String = "", mounts: String) -> MemoryGroup? {
    let table = mounts.split(separator: "\n").map { $0.split(separator: " ") }.filter { $0.count >= 10 }
    // A machine that mounts both versions has the controller in version 1.
    let version1 = table.last { $0[$0.count - 3] == "cgroup" && namesMemory($0[$0.count - 1]) }
    guard let mount = version1 ?? table.last(where: { $0[$0.count - 3] == "cgroup2" }) else { return nil }
    let line = groups.split(separator: "\n")
      .map { $0.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false) }
      .first { $0.count == 3 && (version1 == nil ? $0[1].isEmpty : namesMemory($0[1])) }
    let names = (line?[2] ?? "").split(separator: "/")
    let above = names.prefix(names.firstIndex { $0.contains(container) } ?? 0)
    let root = mount[3].split(separator: "/")
    let isVisible = above.starts(with: root) && !above.dropFirst(root.count).contains("..")
    return MemoryGroup(
      mountPoint: String(mount[4]), path: isVisible ? above.dropFirst(root.count).map(String.init) : [],
      limitFile: version1 == nil ? "memory.max" : "memory.limit_in_bytes")
  }

  private static func namesMemory(_ list: Substring) -> Bool { list.split(separator: ",").contains("memory") }

  /// Empty if it cannot be read.
  private static func contents(of path: String) -> String {
    guard let file = FileHandle(forReadingAtPath: path) else { return "" }
    defer { try? file.close() }
    var data = Data()
    // The kernel's files do not tell their size.
    while let part = try? file.read(upToCount: 4_096), !part.isEmpty { data += part }
    return String(decoding: data, as: UTF8.self)
  }
}
