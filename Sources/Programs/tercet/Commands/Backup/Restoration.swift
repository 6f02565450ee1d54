import APIClient
import APIDocuments
import Cluster

/// Restores in place, for the commands that combine several of them. It collects their warnings.
final class Restoration {
  let client: OperatorClient
  private let cluster: ClusterOptions
  private let timeout: TimeLimit
  private(set) var warnings: [String] = []

  init(client: OperatorClient, cluster: ClusterOptions, timeout: TimeLimit) {
    (self.client, self.cluster, self.timeout) = (client, cluster, timeout)
  }

  /// Prints nothing but progress and warnings.
  ///
  /// - Parameter database: the volume's `database`, if it has one.
  func restore(_ order: BackupOrder, database: String? = nil) async throws {
    try await check(order)
    let reply = try await client.submit(.backup(order))
    let goal = BackupGoal(
      index: reply.index, database: order.database, joined: order.joint == true ? database : nil)
    for warning in goal.warnings(in: try await wait(for: goal)) { warn(warning) }
    if let database, order.joint != true {
      warn("database \(database) may refer to files that the backup of volume \(order.database) lacks")
    }
  }

  /// An older manager would ignore these keys.
  func check(_ order: BackupOrder) async throws {
    if order.salvage == true, try await !supports(.auditsBackups) {
      throw CommandFailure(.error, "nothing was changed: --salvage needs all managers upgraded")
    }
    if order.joint == true, try await !supports(.restoresJointly) {
      throw CommandFailure(
        .error,
        "\(order.database) was not restored: matching a volume and its database needs all managers upgraded. Until "
          + "then, restore the volume with --volume-only, and the database with --to the time when that backup began"
      )
    }
  }

  func supports(_ feature: FeatureLevel) async throws -> Bool {
    try await client.nodes()?.featureLevel ?? 0 >= feature.rawValue
  }

  func warn(_ warning: String) {
    warnings.append(warning)
    StandardError.line("tercet: warning: \(warning)")
  }

  @discardableResult
  func wait(for goal: some Goal) async throws -> ProgressReport {
    try await Waiting(
      client: client, options: .until(timeout), isSilent: cluster.json, followUp: "tercet status"
    )
    .wait(for: goal)
  }

  /// Prints the command's result.
  func finish(at index: UInt64) {
    Change(client: client, cluster: cluster, waiting: .until(timeout)).finish(at: index, warnings: warnings)
  }

  func hold(_ stack: String, _ isHeld: Bool) async throws -> IntentReply {
    try await client.submit(.hold(HoldOrder(stack: stack, held: isHeld)))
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
