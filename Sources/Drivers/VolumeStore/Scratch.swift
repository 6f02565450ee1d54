internal import CFiles
internal import Cluster
internal import Foundation

/// The directory in which a backup keeps local copies of a volume's files. It is deleted with the workspace.
struct Scratch: Sendable {
  /// This much may be taken from the disk's reserve, because a volume on a full disk needs its backups most.
  static let unwatchedBytes = 16 << 20

  /// The directory that the scratch directory is beside.
  let neighbour: DataDirectory

  var path: String { neighbour.frozen }
  var tree: String { "\(path)/\(FrozenPart.treeName)" }
  var inodes: String { path + "/inodes" }

  /// Beside the volume, where files can be cloned, unless that is on a file server. It blocks.
  init(for volume: DataDirectory, _ workspace: Workspace) {
    let isRemote = tercet_is_network_filesystem(volume.parent) == 1
    neighbour = isRemote ? DataDirectory(workspace.path + "/volume", token: workspace.token) : volume
  }

  /// Leaves an empty directory.
  func reset(_ workspace: Workspace) async throws {
    try await workspace.claim(neighbour)
    try await workspace.remove(path)
    try await blocking { try RootAttributes(of: neighbour.parent).create(path) }
  }

  /// The check blocks.
  func requireRoom() throws {
    guard neighbour.freeBytes < DataDirectory.reserveBytes else { return }
    throw VolumeError("the disk of \(neighbour.parent) has no room for a copy of the changed files")
  }
}
