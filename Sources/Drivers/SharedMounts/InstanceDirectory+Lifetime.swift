internal import CMount
internal import Cluster
internal import FoundationEssentials
internal import Glibc
internal import Support

// The creation and removal of an instance. Nothing here waits for the file system.
extension InstanceDirectory {
  static func all(in parent: String) -> [InstanceDirectory] {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: parent)) ?? []
    return names.sorted().map { InstanceDirectory(path: "\(parent)/\($0)") }
  }

  /// Creates the directories above it too.
  func create(_ record: Record) throws(MountError) {
    let parent = String(path.dropLast(instance.count + 1))
    var directory = ""
    for part in root.split(separator: "/") {
      directory += "/\(part)"
      // Other programs' sockets are in /run/tercet.
      guard mkdir(directory, directory.count < parent.count ? 0o755 : 0o700) == 0 || errno == EEXIST else {
        throw MountError(failedTo: "create \(directory)")
      }
    }
    do { try write(record) } catch { throw MountError(error) }
  }

  /// Gives JuiceFS the time to unmount and to close its session, which releases its file locks on the other nodes. It
  /// cannot do so while a container uses the mount, or without its database.
  func stop(within limit: Duration) async {
    guard let keeper else { return }
    kill(keeper, SIGTERM)
    await awaitKeeperEnd(within: limit)
  }

  /// Ends the processes and every request that waits for them, detaches the mount, and deletes this directory.
  func remove() async throws(MountError) {
    // The call fails if nothing is mounted. `rmdir` tells whether that is the reason.
    while tercet_abort_mount(root) == 0 {}
    if let keeper {
      // The keeper leads a process group, which JuiceFS is in.
      kill(getpgid(keeper) == keeper ? -keeper : keeper, SIGKILL)
      await awaitKeeperEnd(within: .seconds(2))
    }
    // A starting JuiceFS may have mounted meanwhile.
    while tercet_abort_mount(root) == 0 {}
    // A mount point gives EBUSY, so the deletion below cannot reach the volume's files. The bare directory has files if
    // somebody has written there after the mount's end.
    guard rmdir(root) == 0 || errno == ENOENT || errno == ENOTEMPTY else {
      throw MountError(failedTo: "remove \(root)")
    }
    await deleteTrees([path])
    guard rmdir(path) == 0 || errno == ENOENT else { throw MountError(failedTo: "remove \(path)") }
  }

  private func awaitKeeperEnd(within limit: Duration) async {
    // The caller goes on in any case.
    _ = try? await waitUntil(every: .milliseconds(10), within: limit) { keeper == nil }
  }
}
