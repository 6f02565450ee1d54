internal import Cluster
internal import Foundation

/// The directory in which Docker's local driver keeps a volume: `_data`, and the copies beside it. Docker deletes all of
/// it with the volume.
public struct EngineDirectory: Sendable {
  private let mountPoint: String

  public init(mountPoint: String) { self.mountPoint = mountPoint }

  public var path: String { (mountPoint as NSString).deletingLastPathComponent }

  /// Why deleting it would reach other files than the volume's; nil if it would not.
  public func obstacleToDeleting() async throws -> String? {
    try await blocking {
      for link in [path, mountPoint] {
        guard let target = try? FileManager.default.destinationOfSymbolicLink(atPath: link) else { continue }
        return "\(link) is a link to the host path \(target); remove the link yourself"
      }
      return DataDirectory(path, token: "").mountPoints.first.map { "a file system is mounted at \($0)" }
    }
  }

  /// Whether a deletion has begun and not ended.
  public func isPartlyDeleted() async throws -> Bool {
    try await blocking { DataDirectory.exists(mountPoint + VolumeCopies.trashSuffix) }
  }

  /// Renames the data and its copies, so that nothing that is half deleted can pass for data. Then it runs `delete`.
  ///
  /// - Parameters:
  ///   - check: runs once no container can start on the data any more. If it throws, the names are restored.
  ///   - delete: returns false if it has deleted nothing, and the names are restored then too.
  /// - Returns: the result of `delete`.
  public func discard(check: () async throws -> Void, delete: () async throws -> Bool) async throws -> Bool {
    let paths = try await blocking { try dataPaths() }
    do {
      try await blocking {
        for path in paths { try move(path, to: path + VolumeCopies.trashSuffix) }
      }
      try await check()
    } catch {
      try await restore(paths)
      throw error
    }
    if try await delete() { return true }
    try await restore(paths)
    return false
  }

  private func dataPaths() throws -> [String] {
    guard DataDirectory.exists(path) else { return [] }
    return try FileManager.default.contentsOfDirectory(atPath: path).map { path + "/" + $0 }.filter {
      $0.hasPrefix(mountPoint) && !$0.hasSuffix(VolumeCopies.trashSuffix)
        && !DataDirectory.exists($0 + VolumeCopies.trashSuffix)
    }
  }

  private func restore(_ paths: [String]) async throws {
    try await blocking {
      for path in paths where !DataDirectory.exists(path) {
        try move(path + VolumeCopies.trashSuffix, to: path)
      }
    }
  }

  private func move(_ old: String, to new: String) throws {
    try require(rename(old, new), "rename \(old)")
    try DataDirectory.synchronize(path)
  }
}
