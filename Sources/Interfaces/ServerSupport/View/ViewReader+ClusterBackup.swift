package import APIDocuments
package import Cluster
import Manager
internal import Timing

extension ViewReader {
  /// Enough time for the loss of a node and a few retries.
  private static let exportOverdueSeconds: Int64 = 300

  /// The export that the cluster stores in this repository.
  package func export(for settings: BackupSettings) -> ClusterExport {
    var export = export
    var plan = settings
    plan.passphrase = ""
    plan.accessKey = ""
    plan.secretKey = ""
    export.backup = plan
    return export
  }

  /// The status of the cluster backup, or nil while it is disabled.
  var clusterBackup: BackupStatus? {
    state.clusterBackup.settings.map(clusterBackup(in:))
  }

  /// The status of the cluster backup, also while the first settings are on trial, and after their rejection.
  var clusterBackupProgress: BackupStatus? {
    let backup = state.clusterBackup
    return clusterBackup ?? (backup.isActive || backup.rejection != nil ? clusterBackup(in: .blank) : nil)
  }

  private func clusterBackup(in settings: BackupSettings) -> BackupStatus {
    let backup = state.clusterBackup
    var status = BackupStatus(backup.backups, in: settings) {
      progress(ofStep: $0.stepID, on: $0.node, using: [])
    }
    status.lastRejected = backup.rejection?.status
    status.recoveredKeys = state.recoveredKeys(in: settings)
    status.restoredFrom = backup.predecessor
    status.pendingSinceMilliseconds = backup.backups.awaitedSinceMilliseconds
    status.sharingFailure = sharingFailure(foundBy: backup.repositoryStepID)
    guard backup.settings != nil, !state.isRehearsal else { return status }
    let now = view.wallClockMilliseconds
    // An entry without a time has 0.
    if let since = status.pendingSinceMilliseconds, since > 0,
      (now - since) / 1_000 > Self.exportOverdueSeconds
    {
      status.overdue =
        "no export has the changes of the last \(DurationText(milliseconds: now - since).rounded())"
    } else if let seconds = backup.backups.overdueSeconds(by: settings.schedule, at: now) {
      status.overdue = "its export is overdue by \(DurationText(seconds: seconds).rounded())"
    }
    return status
  }

  // MARK: Advice

  /// The cluster's recoverability, or nil for an empty cluster without a backup.
  func recoverability(_ status: ClusterStatus) -> Recoverability? {
    guard status.clusterBackup != nil || !state.stacks.isEmpty else { return nil }
    let databases = status.databases.compactMap { database in database.backup.map { (database.name, $0) } }
    let volumes = (status.volumes ?? []).compactMap { volume in volume.backup.map { (volume.name, $0) } }
    var missing = [status.clusterBackup.map(Self.gap(inExports:)) ?? Self.noBackup].compactMap(\.self)
    missing += omissions + (databases + volumes).compactMap { gap(inBackupsOf: $0, $1) }
    // The cluster cannot tell a mount of other storage from a node's own disk.
    let repositories = ([status.clusterBackup] + (databases + volumes).map(\.1)).compactMap { $0?.repository }
    missing += Set(repositories.filter { $0.hasPrefix("/") }).sorted().map {
      "the repository \($0) is lost with the nodes, unless other storage is mounted there"
    }
    guard missing.isEmpty, let repository = status.clusterBackup?.repository else {
      return Recoverability(
        complete: false, summary: "After the loss of all machines, not everything could be recovered.",
        missing: missing)
    }
    let all =
      [state.clusterBackup.settings] + state.databases.values.map(\.specification.backup)
      + state.volumes.values.map(\.specification.backup)
    let files = Set(all.compactMap { $0?.authorityFile }).subtracting([""]).sorted()
    let proviso = files.isEmpty ? "" : ", on machines that have \(files.joined(separator: " and "))"
    return Recoverability(
      complete: true, summary: "Everything could be recovered from \(repository)\(proviso).", missing: [])
  }

  private static let noBackup = "the cluster does not back itself up; see `tercet cluster backup enable`"

  private static func gap(inExports backup: BackupStatus) -> String? {
    guard backup.lastGoodBackup != nil else { return "the cluster has stored no export yet" }
    if backup.pendingSinceMilliseconds != nil { return "the latest changes are in no export yet" }
    return backup.isDoubtful ? "the cluster's backup has a problem" : nil
  }

  private func gap(inBackupsOf name: String, _ backup: BackupStatus) -> String? {
    // The omissions name data that has never had a backup.
    guard backup.lastGoodBackup != nil else { return nil }
    if (state.databases[name]?.backups ?? state.volumes[name]?.backups)?.lacksBackup == true {
      return "\(name) has no backup of its present data yet"
    }
    return backup.isDoubtful ? "the backups of \(name) have a problem" : nil
  }
}

extension BackupStatus {
  /// Whether a problem speaks against a restore.
  fileprivate var isDoubtful: Bool { problems.contains { $0.code != .backupWarning } }
}
