internal import Cluster

/// Follows the memory limit of the cgroups above the node's containers.
///
/// The engine does not tell its `--cgroup-parent`, so that is learned from the first container that runs. Until then,
/// only a limit at the top of the hierarchy is seen.
struct MemoryLimitWatch: Sendable {
  private var group = MemoryGroup.top()
  private var isGroupOfContainers = false
  private var reportedBytes: Int64 = 0

  /// A restarted engine may have another parent group. The former one counts until a container runs.
  mutating func learnAgain() { isGroupOfContainers = false }

  /// Nil if the limit has not changed.
  ///
  /// - Parameter process: of any running container.
  mutating func change(learningFrom process: ContainerProcess?) -> Observation? {
    if !isGroupOfContainers, let parent = process.flatMap(MemoryGroup.parent(of:)) {
      group = parent
      isGroupOfContainers = true
    }
    let bytes = group?.lowestLimitBytes ?? 0
    guard bytes != reportedBytes else { return nil }
    reportedBytes = bytes
    return .memoryLimit(bytes: bytes)
  }
}
