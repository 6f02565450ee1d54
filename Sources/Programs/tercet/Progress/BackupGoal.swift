import APIDocuments
import Cluster

/// A backup, a drill or a restore that has ended.
struct BackupGoal: Goal {
  /// The request's log index, which is also the run's identity.
  let index: UInt64
  /// The database's name, or `stack/volume`, or `ClusterBackup.name`.
  let database: String
  /// The database that is restored with the volume. Its run has the same identity.
  var joined: String?

  private var partner: BackupGoal? { joined.map { BackupGoal(index: index, database: $0) } }
  private var subject: String {
    database == ClusterBackup.name
      ? "the cluster's backup" : "\(database.namesVolume ? "volume" : "database") \(database)"
  }

  func progress(in report: ProgressReport) -> Progress {
    guard let status = status(in: report) else {
      return .failed("\(database) or its `backup:` was removed meanwhile")
    }
    if status.running?.id == index { return .moving }
    if let rejected = status.lastRejected, rejected.id == index {
      return .failed("nothing was changed: on \(rejected.node), \(rejected.message)")
    }
    guard let result = result(in: report) else {
      return .stuck("a later run has replaced the result; see `tercet log`")
    }
    guard result.hasSucceeded else { return .failed("\(subject) on \(result.node): \(result.message)") }
    return partner?.progress(in: report) ?? .done
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    if let run = status(in: report)?.running, run.id == index {
      return [.init(name: database, text: "\(run.kind) on \(run.node): \(run.progress)")]
    }
    guard let result = result(in: report) else { return [] }
    guard result.hasSucceeded else { return [.init(name: database, text: "failed")] }
    return [.init(name: database, text: result.message)] + (partner?.items(in: report) ?? [])
  }

  func warnings(in report: ProgressReport) -> [String] {
    (result(in: report)?.warnings ?? []).map { "\(subject): \($0)" } + (partner?.warnings(in: report) ?? [])
  }

  /// A volume and its database are restored to the volume's time.
  func restored(in report: ProgressReport) -> String? {
    guard let restore = status(in: report)?.lastRestore, restore.id == index else { return nil }
    return restore.message
  }

  private func result(in report: ProgressReport) -> BackupStatus.Result? {
    let status = status(in: report)
    return [
      status?.lastBackup, status?.lastGoodBackup, status?.lastDrill, status?.lastGoodDrill,
      status?.lastRestore,
    ]
    .compactMap(\.self).first { $0.id == index }
  }

  private func status(in report: ProgressReport) -> BackupStatus? {
    report.backup(of: database)
  }
}

/// A database or a volume without a running backup, drill or restore.
struct BackupIdleGoal: Goal {
  let index: UInt64
  let database: String

  func progress(in report: ProgressReport) -> Progress { items(in: report).isEmpty ? .done : .moving }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    guard let run = report.backup(of: database)?.running else { return [] }
    return [.init(name: database, text: "waiting for the \(run.kind) on \(run.node): \(run.progress)")]
  }
}

extension ProgressReport {
  fileprivate func backup(of name: String) -> BackupStatus? {
    guard name != ClusterBackup.name else { return clusterBackup }
    return databases.first { $0.name == name }?.backup ?? volumes?.first { $0.name == name }?.backup
  }
}

/// A copy that has ended, in a database that need not have `backup:`.
struct CopyGoal: Goal {
  /// The request's log index, which is also the run's identity.
  let index: UInt64
  let database: String

  func progress(in report: ProgressReport) -> Progress {
    guard let status = report.databases.first(where: { $0.name == database }) else {
      return .failed("\(database) was removed meanwhile")
    }
    if status.runningCopy?.id == index { return .moving }
    guard let result = status.lastRestore, result.id == index else {
      return .stuck("a later run has replaced the result; see `tercet log`")
    }
    guard result.hasSucceeded else {
      return .failed("database \(database) on \(result.node): \(result.message)")
    }
    return status.writable ? .done : .moving
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    let status = report.databases.first { $0.name == database }
    if let run = status?.runningCopy, run.id == index {
      return [.init(name: database, text: "copy on \(run.node): \(run.progress)")]
    }
    guard let result = status?.lastRestore, result.id == index else { return [] }
    return [.init(name: database, text: result.hasSucceeded ? result.message : "failed")]
  }

  func warnings(in report: ProgressReport) -> [String] {
    let status = report.databases.first { $0.name == database }
    guard let result = status?.lastRestore, result.id == index else { return [] }
    return (result.warnings ?? []).map { "database \(database): \($0)" }
  }

  func restored(in report: ProgressReport) -> String? {
    report.databases.first { $0.name == database }?.lastRestore?.message
  }
}
