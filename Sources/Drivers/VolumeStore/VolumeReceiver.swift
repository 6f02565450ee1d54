internal import Cluster
internal import Foundation
internal import ProgramRunner

/// The node that a service's data moves to. Each session is an rsync daemon that is confined to the incoming directory.
///
/// A `VolumeError` from here ends the move; after any other error the sender tries again.
struct VolumeReceiver: Sendable {
  let workspace: Workspace

  private struct Interruption: QuotingError {
    let text: FailureText
  }

  func prepare(_ storage: [Mount], images: [ImageRequest]) async throws {
    _ = try Program.installed("rsync")
    for mount in storage {
      let directory = try await workspace.directory(of: mount, creating: true)
      try await blocking {
        try directory.requireParent()
        if let obstacle = directory.obstacleToReplacing { throw VolumeError(FailureText(obstacle)) }
      }
      try await workspace.claim(directory)
    }
    for image in images {
      workspace.progress("getting the image \(image.name)")
      switch await workspace.host.fetch(image) {
      case .failed(let reason), .refused(let reason): throw VolumeError(reason)
      case .lacksImage: throw VolumeError("this node lacks the image \(image.name)")
      case .done, .partial, .replaced: break
      }
    }
  }

  func receive(_ storage: Mount, isLast: Bool, over link: ByteLink) async throws {
    try Task.checkCancellation()
    let directory = try await workspace.directory(of: storage, creating: true)
    let configuration = "\(workspace.path)/rsyncd.conf"
    try await blocking {
      guard !DataDirectory.exists(directory.leaving) else {
        throw VolumeError(
          "both nodes see the same \(directory.path), so `tercet release` moves the service with its data")
      }
      // rsync expands `%NAME%` in its configuration.
      guard !directory.incoming.contains(where: { $0 == "%" || $0.isNewline }) else {
        throw VolumeError("the path \(directory.path) has a `%` or a line break")
      }
      if DataDirectory.exists(directory.staged) {
        try directory.move(directory.staged, to: directory.incoming)
      }
      if !DataDirectory.exists(directory.incoming) {
        try require(mkdir(directory.incoming, 0o700), "create \(directory.incoming)")
      }
      let lines = [
        "log file = /dev/null", "reverse lookup = no", "[volume]", "path = \(directory.incoming)",
        "use chroot = yes",
        "read only = no", "write only = yes", "uid = 0", "gid = 0", "numeric ids = yes",
        "munge symlinks = no",
      ]
      try Data((lines.joined(separator: "\n") + "\n").utf8).write(to: URL(fileURLWithPath: configuration))
    }
    let daemon = workspace.program(
      try Program.installed("rsync"), "--server", "--daemon", "--config", configuration, ".")
    try await workspace.watchingRoom(of: directory) {
      let ending = try await daemon.stream(read: link.read, output: link.write)
      guard ending.code == 0 || !isLast && [23, 24].contains(ending.code) else {
        throw Interruption(text: "rsync: \(quoting: ending.message)")
      }
    }
    try await workspace.synchronize(directory.incoming)
    if isLast { try await blocking { try directory.stage() } }
  }
}
