internal import Cluster
internal import Foundation

/// Gives a shared volume's file system its first files: those of the local volume, which is only read, or none.
///
/// A step may be killed at any moment, and is then repeated.
struct VolumeFill: Sendable {
  /// While the services run, passes follow each other until one is this short.
  private static let shortPass = Swift.Duration.seconds(2)
  private static let mostPasses = 5

  let job: FillJob
  let storage: Mount?
  let room: DatabaseRoom
  let workspace: Workspace

  private var target: FillTarget { FillTarget(root: job.root, workspace: workspace) }

  func perform() async throws -> BackupOutcome {
    guard job.root.hasPrefix("/") else { throw VolumeError("the step is invalid") }
    let contents = try await target.contents()
    if contents.volume != nil {
      guard let origin = job.liveOrigin else {
        return BackupOutcome(.succeeded, "the database has the volume's files already")
      }
      guard let publisher = contents.publisher, publisher.origin == origin else { throw foreignFiles }
      if publisher.token == workspace.token { return BackupOutcome(.succeeded, "") }
    }
    let incoming = try await copy(into: contents.incoming)
    guard job.isLast else { return BackupOutcome(.succeeded, "") }
    return try await publish(incoming, replacing: contents.volume)
  }

  /// - Parameter present: the inode of `incoming`, if it exists.
  /// - Returns: the inode of the directory that has the copy.
  private func copy(into present: Substring?) async throws -> Substring {
    // The proofs have passed, so a volume that the engine lacks was never created.
    guard let storage, let directory = try await workspace.existingDirectory(of: storage) else {
      if try await target.hasIncomingFiles() { throw unfinishedCopy }
      return try await target.createIncoming()
    }
    try await blocking { try directory.requireData() }
    if job.isLast { try await workspace.waitUntilUnused(storage, directory, writing: true) }
    let pass = FillPass(
      source: directory, name: storage.source, incoming: target.incoming, room: room, workspace: workspace)
    try await pass.waitForEarlierPrograms()
    let inode = try await ownIncoming(present, for: pass)
    var previous: Swift.Duration?
    for number in 1...(job.isLast ? 1 : Self.mostPasses) {
      let began = ContinuousClock.now
      try await pass.run(named: job.isLast ? "last pass" : "pass \(number)", isLast: job.isLast)
      let length = ContinuousClock.now - began
      if length < Self.shortPass { break }
      // If the services write faster than a pass copies, every further pass leaves more for the stop.
      if let previous, length >= previous { break }
      previous = length
    }
    guard job.isLast,
      let writer = try await workspace.host.containers(using: storage, at: directory.path, writing: true)
        .first
    else { return inode }
    throw VolumeError("the container \(writer) began to use \(storage.source) during the copy; stop it")
  }

  /// The lists in the workspace describe only the directory that this attempt has created.
  private func ownIncoming(_ present: Substring?, for pass: FillPass) async throws -> Substring {
    if let present, try await workspace.read("incoming") == [String(present)] { return present }
    try await workspace.write(nil, to: "incoming")
    try await pass.forgetCopies()
    let inode = try await target.createIncoming()
    try await workspace.write([String(inode)], to: "incoming")
    return inode
  }

  /// - Parameter outdated: the inode of the volume's directory, if an earlier attempt has published one.
  private func publish(_ incoming: Substring, replacing outdated: Substring?) async throws -> BackupOutcome {
    if outdated != nil { try await target.setVolumeAside() }
    if let origin = job.liveOrigin { try await target.mark(incoming, asFrom: origin) }
    try await target.publish()
    if try await target.contents().volume == incoming {
      let kept: FailureText = "the files of an earlier attempt are kept in \(target.keptName)"
      return BackupOutcome(.succeeded, outdated == nil ? "" : kept)
    }
    // Another node has been faster.
    try await target.discardIncoming()
    guard job.liveOrigin == nil else { throw foreignFiles }
    return BackupOutcome(.succeeded, "the database has the volume's files already")
  }

  /// A database can be restored or recovered to a time at which the copy was under way.
  private var unfinishedCopy: VolumeError {
    VolumeError(
      "the database has an unfinished copy of this volume, and no node has the local volume \(job.mount.source) to "
        + "finish it. Restore the database to a later time, or deploy the volume with `x-backup` and restore its own "
        + "backup. To begin empty, give the volume another key"
    )
  }

  private var foreignFiles: VolumeError {
    VolumeError(
      "the database already holds other files for this volume's key, so the local volume \(job.mount.source) is not "
        + "copied. To use those files, give the volume another `name:` in the stack file, which leaves the local "
        + "volume alone. To copy the local files, give the volume another key with `name: \(job.mount.source)`"
    )
  }
}
