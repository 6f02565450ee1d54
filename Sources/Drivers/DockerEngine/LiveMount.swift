internal import CMount
internal import Foundation

/// Replaces a file bind mount inside a running container.
///
/// A bind mount refers to an inode, and a unix socket can only be bound to a new one, so a mounted socket goes stale
/// when its server restarts. Docker cannot change the mounts of a running container. Mounting a directory instead
/// would need a link in the container's `/run`, which may be read-only or a tmpfs.
struct LiveMount: Sendable {
  struct Failure: Error, CustomStringConvertible {
    let description: String
  }

  /// The file on the host.
  let source: String
  /// The path in the container.
  let target: String
  let isReadOnly: Bool

  /// Opens the mount namespace of a container's process. The caller closes the descriptor.
  static func namespace(ofProcess process: Int, container: String) throws -> Int32 {
    let descriptor = try check(
      open("/proc/\(process)/ns/mnt", O_RDONLY | O_CLOEXEC), "open its mount namespace")
    // The process ID may have been reused, or belong to another PID namespace.
    let groups = try? String(contentsOfFile: "/proc/\(process)/cgroup", encoding: .utf8)
    guard groups?.contains(container) == true else {
      close(descriptor)
      throw Failure(description: "process \(process) is not in the container's control group")
    }
    return descriptor
  }

  /// Does nothing if the container already sees the current file.
  func replace(inNamespace namespace: Int32) async throws {
    try await withCheckedThrowingContinuation { continuation in
      // The thread stays in the container's namespace, so it must not be one of a pool.
      Thread.detachNewThread { continuation.resume(with: Result { try enterAndReplace(namespace) }) }
    }
  }

  private func enterAndReplace(_ namespace: Int32) throws {
    let mount = try Self.check(tercet_clone_mount(source), "bind \(source)")
    defer { close(mount) }
    try Self.check(tercet_enter_mount_namespace(namespace), "enter its mount namespace")
    var current = stat()
    var mounted = stat()
    try Self.check(fstat(mount, &current), "inspect \(source)")
    try Self.check(stat(target, &mounted), "inspect \(target)")
    if (current.st_dev, current.st_ino) != (mounted.st_dev, mounted.st_ino) {
      // EINVAL: an interrupted attempt has unmounted it already.
      let detached = tercet_detach_mount(target)
      if errno != EINVAL { try Self.check(detached, "unmount \(target)") }
      try Self.check(tercet_attach_mount(mount, target), "mount \(target)")
    }
    if isReadOnly { try Self.check(tercet_make_mount_read_only(target), "make \(target) read-only") }
  }

  @discardableResult
  private static func check(_ result: Int32, _ step: @autoclosure () -> String) throws -> Int32 {
    guard result < 0 else { return result }
    let reason = String(cString: strerror(errno))
    throw Failure(description: "cannot \(step()): \(reason)")
  }
}
