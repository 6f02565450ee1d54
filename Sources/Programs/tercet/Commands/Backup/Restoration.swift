import APIClient
import APIDocuments
import Cluster

/// Restores volumes in place on another node, and collects the warnings.
final class Restoration {
  let client: OperatorClient
  private let cluster: ClusterOptions
  private let timeout: TimeLimit
  private var warnings: [String] = []

  init(client: OperatorClient, cluster: ClusterOptions, timeout: TimeLimit) {
    self.client = client
    self.cluster = cluster
    self.timeout = timeout
  }

  /// Prints nothing but progress and warnings.
  ///
  /// - Parameter others: the volumes that follow the first one to its node.
  /// - Returns: why one of `others` was not restored; nil if all were.
  func restore(_ volume: VolumeStatus, _ order: BackupOrder, andThen others: [String]) async throws -> String?
  {
    guard !others.isEmpty else {
      try await restore(order, database: volume.database)
      return nil
    }
    let watch = BatchWatch(client: client, isSilent: cluster.json, timeout: timeout)
    let end = try await watch.run(
      .restore(first: order, others: others), interrupted: "the restores continue")
    warnings += end.batch.warnings
    if let failure = end.failure, end.batch.finished.isEmpty { throw failure }
    return end.failure?.message
  }

  func restore(_ order: BackupOrder, database: String?) async throws {
    Interrupt.announce("the restore continues; see `tercet status`")
    let reply = try await client.submit(.backup(order))
    let goal = BackupGoal(
      index: reply.index, database: order.database, joined: order.joint == true ? database : nil)
    let waiting = Waiting(
      client: client, options: .until(timeout), isSilent: cluster.json, followUp: "tercet status")
    for warning in goal.warnings(in: try await waiting.wait(for: goal)) { warn(warning) }
    if let database, order.joint != true {
      warn(Backups.warning(ofUnmatched: database, volume: order.database))
    }
  }

  func warn(_ warning: String) {
    warnings.append(warning)
    StandardError.line("tercet: warning: \(warning)")
  }

  /// Waits for the services, and prints the command's result with the time of a restored volume.
  ///
  /// - Parameters:
  ///   - start: an entry from before the restores.
  ///   - goal: makes the goal from an index at which they have ended.
  func finish(_ volume: String, since start: UInt64, _ effects: SideEffects?, goal: (UInt64) -> some Goal)
    async throws
  {
    let subject = try await BackupCommand.status(of: volume, client)
    let change = Change(
      client: client, cluster: cluster, waiting: .until(timeout), followUp: "tercet status",
      sideEffects: effects)
    try await change.finish(
      with: goal(subject.index), since: start, warnings: warnings,
      restored: subject.backup.lastRestore?.message)
  }

  /// The backup that a volume's present data was restored from.
  func restoredBackup(of volume: String) async throws -> BackupList.Backup {
    let origin = try await BackupCommand.status(of: volume, client).backup.restoredFrom
    let list = try await BackupCommand.list(of: volume, client)
    guard let backup = list.backups.first(where: { "\($0.stanza)/\($0.label)" == origin }) else {
      throw CommandFailure(.error, "the repository lacks the backup that volume \(volume) was restored from")
    }
    return backup
  }
}
