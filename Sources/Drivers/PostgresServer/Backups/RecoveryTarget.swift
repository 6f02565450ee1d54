internal import Cluster
internal import Support

/// Where a scratch server ends its replay.
enum RecoveryTarget: Hashable, Sendable {
  case endOfWAL
  case endOfBackup
  /// Before the first commit that is later.
  case time(milliseconds: Int64)
  case restorePoint(RestorePoint.Record)
  case before(LSN)
  /// The server then shuts down, so that another replay can continue.
  case beforeCommit(time: String)
  case afterTransaction(id: String)

  init(_ request: BackupRequest) {
    if let record = request.point?.record {
      self = .restorePoint(record)
    } else if let time = request.targetMilliseconds {
      self = .time(milliseconds: time)
    } else {
      self = request.stopsAtBackup ? .endOfBackup : .endOfWAL
    }
  }

  /// - Parameter timeline: that of the restored backup.
  func settings(on timeline: UInt64?) -> [(String, String)] {
    let exclusive = ("recovery_target_inclusive", "off")
    var action = "promote"
    let target: [(String, String)]
    switch self {
    case .endOfWAL: return []
    case .endOfBackup: target = [("recovery_target", "immediate"), ("recovery_target_timeline", "current")]
    case .time(let time): target = [("recovery_target_time", utcText(milliseconds: time))]
    case .restorePoint(let record):
      // A failover may have left the point behind, so the latest timeline will not do. Postgres accepts a number only
      // with its history file, which a stanza lacks for the timeline that it began on.
      let number = record.timeline == timeline ? "current" : String(record.timeline)
      target = [("recovery_target_name", record.name), ("recovery_target_timeline", number)]
    case .before(let position): target = [("recovery_target_lsn", position.description), exclusive]
    case .beforeCommit(let time):
      target = [("recovery_target_time", time), exclusive]
      action = "shutdown"
    case .afterTransaction(let id): target = [("recovery_target_xid", id)]
    }
    // Postgres 15 reads WAL ahead to prefetch pages, and would fail on a damaged segment beyond the target.
    return target + [("recovery_target_action", action), ("maintenance_io_concurrency", "0")]
  }
}
