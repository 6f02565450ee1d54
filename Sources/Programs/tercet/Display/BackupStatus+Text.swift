import APIDocuments
import Cluster
import Foundation
import Timing

extension [DatabaseStatus] {
  /// One row for each database and volume with backups, and for the cluster itself; empty if there is none.
  func backupTable(with volumes: [VolumeStatus] = [], cluster: BackupStatus? = nil, now: Date = Date())
    -> String
  {
    func age(_ result: BackupStatus.Result?) -> String {
      result.map {
        BackupStatus.age(seconds: Int64(now.timeIntervalSince1970) - $0.endedMilliseconds / 1_000)
      } ?? "never"
    }
    let all =
      map { ($0.name, $0.backup) } + volumes.map { ($0.name, $0.backup) } + [(ClusterBackup.name, cluster)]
    guard all.contains(where: { $0.1 != nil }) else { return "" }
    var table = TextTable(["backups of", "last backup", "last proven restore", "wal", "running"])
    for case (let name, let backup?) in all {
      let isUnheard = contains { $0.name == name && $0.primaryUnheard == true }
      table.add([
        name, age(backup.lastGoodBackup), age(backup.lastGoodDrill),
        name.namesVolume || name == ClusterBackup.name ? "-" : isUnheard ? "unknown" : backup.archiving,
        backup.running.map { "\($0.kind) on \($0.node), \($0.progress)" } ?? "-",
      ])
    }
    return table.text + "\n"
  }
}

extension BackupStatus {
  fileprivate var archiving: String {
    if stanza == nil { return "awaits a backup" }
    let state =
      archiveFailure != nil ? "failing" : hasGap ? "gap" : spooledSegments == nil ? "archived" : "catching up"
    return state + (spooledSegments.map { ", \($0) segments on a former primary" } ?? "")
  }

  static func age(seconds: Int64) -> String {
    "\(DurationText(seconds: max(0, seconds)).rounded()) ago"
  }
}
