internal import CMount
internal import Cluster
internal import FoundationEssentials
internal import Glibc
internal import Support
internal import Synchronization

/// The files behind containers' secrets and configs: one directory per task, on a tmpfs that only root can enter.
/// Each file is bind-mounted read-only. A reboot empties the tmpfs, and each start of a container writes its files.
struct SecretDirectory: Sendable {
  let root: String

  /// Writes the launch's files, and returns the launch with a mount for each.
  func provide(for launch: TaskLaunch) throws(DockerError) -> TaskLaunch {
    guard let mounts = launch.template.secrets else { return launch }
    guard mounts.count == launch.secrets.count else { throw .secrets("the cluster has lost their content") }
    let directory = "\(root)/\(launch.task.id)"
    try make(directory)
    var launch = launch
    for (number, file) in launch.secrets.enumerated() {
      let path = "\(directory)/\(number)"
      do {
        try AtomicFile(path).write(
          file.content.bytes, mode: mode_t(file.mount.mode),
          owner: (uid_t(file.mount.user), gid_t(file.mount.group)))
      } catch {
        throw .secrets("cannot \(error.operation.rawValue) \(error.path): \(error)")
      }
      launch.template.mounts.append(
        Mount(kind: .bind, source: path, target: file.mount.target, isReadOnly: true))
    }
    return launch
  }

  /// The contents of a container's secrets, without its configs; nil if a file is gone, as after a reboot.
  func contents(mountedBy container: ContainerDetails) -> [[UInt8]]? {
    guard let task = container.label(Labels.task) else { return [] }
    let configs = container.label(Labels.configs)?.split(separator: ",") ?? []
    var contents: [[UInt8]] = []
    for path in (container.mounts ?? []).compactMap(\.source) where path.hasPrefix("\(root)/\(task)/") {
      if let number = path.split(separator: "/").last, configs.contains(number) { continue }
      guard let secret = bytes(ofFile: path) else { return nil }
      contents.append(secret)
    }
    return contents
  }

  func remove(_ task: TaskID) {
    // Most tasks have no directory. One that cannot be removed is tried again by `removeOrphanedSecrets`.
    try? FileManager.default.removeItem(atPath: "\(root)/\(task)")
  }

  /// The directories that are too old to belong to a container that is still being created.
  func settledTasks() -> [TaskID] {
    let files = FileManager.default
    return ((try? files.contentsOfDirectory(atPath: root)) ?? []).filter { name in
      let written = (try? files.attributesOfItem(atPath: "\(root)/\(name)"))?[.modificationDate] as? Date
      return written.map { $0.timeIntervalSinceNow < -600 } ?? false
    }.compactMap(Labels.taskID)
  }

  private func make(_ directory: String) throws(DockerError) {
    var path = ""
    for part in directory.split(separator: "/") {
      path += "/\(part)"
      // Other programs' sockets are in the parents.
      guard mkdir(path, path.count < root.count ? 0o755 : 0o700) == 0 || errno == EEXIST else {
        throw .secrets("cannot create \(path): \(String(cString: strerror(errno)))")
      }
    }
    guard tercet_is_in_memory(directory) == 1 else {
      throw .secrets(
        "\(root) is not on a tmpfs, and secrets are never written to a disk; mount a tmpfs on /run")
    }
  }
}

extension DockerEngine {
  /// Removes the files of tasks without a container: a launch failed, or somebody removed the container by hand.
  func removeOrphanedSecrets() async throws {
    let settled = secrets.settledTasks()
    guard !settled.isEmpty else { return }
    let present = try await containers().compactMap { Labels.taskID($0.labels[Labels.task]) }
    let attended = oneOffSessions.withLock { $0 }
    for task in settled where !present.contains(task) && !attended.contains(task) { secrets.remove(task) }
  }
}
