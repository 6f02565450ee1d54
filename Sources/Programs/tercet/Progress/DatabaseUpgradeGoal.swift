import APIDocuments

/// A database that has carried out an order about its upgrade, and serves again.
struct DatabaseUpgradeGoal: Goal {
  let index: UInt64
  let database: String
  let action: DatabaseUpgradeOrder.Action

  func progress(in report: ProgressReport) -> Progress {
    guard let status = report.databases.first(where: { $0.name == database }), let upgrade = status.upgrade
    else {
      return .failed("\(database) was removed meanwhile")
    }
    if [.start, .check].contains(action), upgrade.id != index {
      return .failed("another upgrade of \(database) has begun meanwhile; see `tercet log`")
    }
    if status.paused == true, action != .finish {
      return .halted("\(database) was paused meanwhile; run `tercet db resume \(database)`")
    }
    let version = status.servers.first { $0.node == status.primary }?.version
    let isWhole = status.writable && (status.replicated || !status.expectsSecondary)
    let reason = upgrade.failure ?? "no reason was given"
    switch (action, upgrade.phase) {
    case (.check, .checked): return .done
    case (.cancel, _): return status.writable ? .done : .moving
    case (.start, .failed), (.check, .failed):
      guard status.writable, let version else { return .moving }
      return .failed("\(database) was not upgraded and serves with Postgres \(version): \(reason)")
    case (.start, .upgraded), (.start, .finished): return isWhole && version == upgrade.to ? .done : .moving
    case (.start, .rolledBack): return .failed("the upgrade was rolled back meanwhile")
    case (.rollBack, .upgraded): return .failed("the upgrade was not rolled back: \(reason)")
    // The other node may be lost: that can be the very reason for the rollback.
    case (.rollBack, .rolledBack), (.rollBack, .finished):
      let isDone = isWhole || status.writable && status.mode == .solo && !report.lostNodes.isEmpty
      return isDone && version == upgrade.from ? .done : .moving
    case (.finish, _):
      return status.servers.allSatisfy { $0.keptVersions?.isEmpty != false } ? .done : .moving
    default: return .moving
    }
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    DatabaseRequestGoal(index: index, database: database, end: .replicated).items(in: report)
  }

  func remaining(in report: ProgressReport) -> [String] { report.remaining(ofDatabases: [database]) }
}
