internal import Foundation
internal import Glibc

/// The main process of a running container, as `/proc` shows it.
struct ContainerProcess: Sendable {
  /// The process's directory, such as `/proc/1234`.
  let directory: String
  let container: String

  /// Returns nil if the process cannot be seen.
  init?(_ process: Int, container: String, in processDirectory: String = "/proc") {
    directory = "\(processDirectory)/\(process)"
    self.container = container
    guard isInContainer else { return nil }
  }

  /// Kills a process if this PID namespace shows it as one of the container's.
  static func kill(_ process: Int, in container: String) {
    guard process > 1, let id = pid_t(exactly: process),
      ContainerProcess(process, container: container) != nil
    else { return }
    Glibc.kill(id, SIGKILL)
  }

  /// The process ID may have been reused, or belong to another PID namespace.
  var isInContainer: Bool { head(of: "cgroup").contains(container) }

  /// The first 64 KiB of one of its files; empty if the process has ended.
  func head(of name: String) -> String {
    guard let file = FileHandle(forReadingAtPath: "\(directory)/\(name)") else { return "" }
    defer { try? file.close() }
    return String(decoding: (try? file.read(upToCount: 64 << 10)) ?? Data(), as: UTF8.self)
  }
}
