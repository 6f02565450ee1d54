internal import Cluster

/// The WAL files of one stanza in the repository, and how far they take each backup.
package struct ArchiveListing: Hashable, Sendable {
  /// How far a restore gets from a backup.
  package struct Reach: Hashable, Sendable {
    /// The time of the latest archived state, in Unix seconds; nil if the backup lacks the WAL that makes it consistent.
    package var until: Int64?
    /// The file at which the WAL breaks off; nil if nothing follows.
    package var missing: String?
    /// The latest time that a restore is known to reach, in Unix seconds; nil if there is none after the backup.
    package var latestTarget: Int64?

    package init(until: Int64?, missing: String? = nil) {
      self.until = until
      self.missing = missing
    }
  }

  /// When each segment and history file was stored, in Unix seconds.
  private var stored: [String: Int64] = [:]
  private let hasOpenSegment: Bool
  /// The content of the `neededHistories`, by timeline.
  package var histories: [UInt64: String] = [:]
  package var idleRecord: IdleRecord?

  /// - Parameter files: paths and times. A segment is `FIRST-16-DIGITS/NAME-CHECKSUM.zst`.
  package init(files: [String: Int64]) {
    hasOpenSegment = files[OpenSegment.fileName] != nil
    for (path, time) in files where !path.hasSuffix(".tmp") {
      let name = String(path.split(separator: "/").last?.prefix { $0 != "-" } ?? "")
      if name.utf8.count == 24 && name.allSatisfy(\.isHexDigit) || name.hasSuffix(".history") {
        stored[name] = time
      }
    }
  }

  /// The timelines whose history files the recoveries from these backups read.
  package func neededHistories(for backups: [BackupCatalog.Backup]) -> Set<UInt64> {
    Set(backups.filter { target(from: $0.timeline) != $0.timeline }.map { target(from: $0.timeline) })
  }

  /// Postgres recovers to the last of the consecutive timelines that have a history file (`findNewestTimeLine`).
  private func target(from timeline: UInt64) -> UInt64 {
    stored[RecoveryPath.fileName(of: timeline + 1)] == nil ? timeline : target(from: timeline + 1)
  }

  /// The backups' reaches, by label.
  ///
  /// - Parameter backups: those of the stanza, oldest first.
  package func reaches(of backups: [BackupCatalog.Backup]) -> [String: Reach] {
    var result: [String: Reach] = [:]
    // Most backups lie within the run of segments that the one before began.
    var run: (path: RecoveryPath, segments: Range<UInt64>)?
    for backup in backups {
      guard let bytes = backup.segmentBytes else { continue }
      let timeline = target(from: backup.timeline)
      var path = RecoveryPath(timeline: timeline, text: histories[timeline] ?? "", segmentBytes: bytes)
      // A replaced primary's backup only restores to its own end.
      let isContinued = path.includes(timeline: backup.timeline, upTo: backup.end)
      if !isContinued { path = RecoveryPath(timeline: backup.timeline, text: "", segmentBytes: bytes) }
      let first = backup.start.rawValue / bytes
      var end =
        run.flatMap { $0.path == path && $0.segments.contains(first) ? $0.segments.upperBound : nil } ?? first
      while stored[path.name(ofSegment: end)] != nil { end += 1 }
      run = (path, first..<end)
      let missing = path.name(ofSegment: end)
      // The segment with a fork is also complete on the backup's own timeline.
      let last = segmentName(
        (max(backup.end.rawValue, 1) - 1) / bytes, timeline: backup.timeline, bytes: bytes)
      if end * bytes < backup.end.rawValue, missing.dropFirst(8) != last.dropFirst(8) || stored[last] == nil {
        result[backup.label] = Reach(until: nil, missing: missing)
        continue
      }
      guard isContinued else {
        result[backup.label] = Reach(until: backup.ended + 1)
        continue
      }
      let later = stored.filter { $0.key.utf8.count == 24 && $0.key > missing }.values
      // A segment that waited for the repository was closed before any later one was stored or backed up.
      let bounds =
        [stored[path.name(ofSegment: max(end, 1) - 1)] ?? 0] + later
        + backups.filter { $0.start.rawValue / bytes >= end }.map(\.started)
      let archived = bounds.min() ?? 0
      let idle = endOfIdleness(on: path, before: end, isGap: !later.isEmpty) ?? 0
      var reach = Reach(until: max(backup.ended + 1, archived, idle), missing: later.isEmpty ? nil : missing)
      // Postgres reaches a target time only when it reads a later commit, and the time of an upload proves none.
      if idle > backup.ended + 1 { reach.latestTarget = idle }
      result[backup.label] = reach
    }
    return result
  }

  /// The time of the idle record, if the WAL reaches its position.
  ///
  /// - Parameters:
  ///   - missing: the number of the first segment that is not stored. A record within it was stored after the
  ///     `OpenSegment`.
  ///   - isGap: whether later segments are stored. The `OpenSegment` may then be a copy of any segment.
  private func endOfIdleness(on path: RecoveryPath, before missing: UInt64, isGap: Bool) -> Int64? {
    let end = hasOpenSegment && !isGap ? (missing + 1) * path.segmentBytes - 1 : missing * path.segmentBytes
    guard let record = idleRecord, record.position <= LSN(end),
      path.includes(timeline: record.timeline, upTo: record.position)
    else { return nil }
    return record.milliseconds / 1_000
  }
}
