import APIDocuments
import Quantities

extension BackupList {
  /// The table of backups, and then each history with the times that can be restored.
  var lines: [String] {
    guard !backups.isEmpty else { return ["There are no backups."] }
    var table = TextTable(["backup", "type", "ended", "database", "stored", "postgres", "stanza", "drill"])
    var stanzas: [String] = []
    for backup in backups {
      table.add([
        backup.label, "\(backup.type)", Self.time(backup.endedMilliseconds),
        SizeText(bytes: backup.databaseBytes).description,
        SizeText(bytes: backup.storedBytes).description, backup.postgresVersion, backup.stanza,
        backup.passedDrill == true ? "passed" : "-",
      ])
      if !stanzas.contains(backup.stanza) { stanzas.append(backup.stanza) }
    }
    return table.lines
      + stanzas.flatMap { stanza in Self.history(of: backups.filter { $0.stanza == stanza }) }
  }

  /// The table of a volume's backups.
  var volumeLines: [String] {
    guard !backups.isEmpty else { return ["There are no backups."] }
    var table = TextTable(["backup", "began", "size", "new", "history", "cluster", "drill"])
    for backup in backups {
      table.add([
        backup.label, Self.time(backup.startedMilliseconds),
        SizeText(bytes: backup.databaseBytes).description,
        SizeText(bytes: backup.storedBytes).description, backup.stanza,
        (backup.cluster ?? "unknown") + (backup.own == true ? "" : " (foreign)"),
        backup.unproven == true ? "unproven" : backup.passedDrill == true ? "passed" : "-",
      ])
    }
    guard backups.contains(where: { $0.unproven == true }) else { return table.lines }
    return table.lines + [
      "",
      "The files of an unproven backup were rewritten while they were copied, so they may be corrupt.",
      "A restore uses such a backup only with `--backup LABEL`.",
    ]
  }

  /// The table of the cluster's own exports.
  var exportLines: [String] {
    guard !backups.isEmpty else { return ["There are no exports."] }
    var table = TextTable(["export", "made", "size", "cluster", "drill"])
    for export in backups {
      table.add([
        export.label, Self.time(export.startedMilliseconds),
        SizeText(bytes: export.databaseBytes).description,
        (export.cluster ?? "unknown") + (export.own == false ? " (foreign)" : ""),
        export.passedDrill == true ? "passed" : "-",
      ])
    }
    return table.lines
  }

  /// The proof of a time follows a busy database's WAL by up to this.
  private static let usualLagMilliseconds: Int64 = 120_000

  /// The times that one run of WAL restores, from the end of its first backup.
  private struct TimeRange {
    var label: String
    var from: Int64
    var until: Int64
    var archived: Int64
    var missing: String?

    /// Whether a later backup lies in the same run of WAL.
    func includes(_ backup: Backup, restorableUntil end: Int64) -> Bool {
      // No WAL continues a replaced primary's backup. Any other backup is followed by the later backup's own WAL.
      let isReplaced = missing == nil && archived == from && archived < backup.startedMilliseconds
      // Backups in one run of WAL end at the same file and time.
      return !isReplaced && missing == backup.missingSegment && end <= max(until, backup.endedMilliseconds)
    }
  }

  private static func history(of backups: [Backup]) -> [String] {
    guard let first = backups.first else { return [] }
    let facts = [
      first.cluster.map { "cluster \($0)" } ?? "cluster unknown",
      first.restoredFrom.map { "restored from \($0)" },
      first.own == true ? "this database's" : "not known as this database's",
    ]
    var ranges: [TimeRange] = []
    var unusable: [String] = []
    for backup in backups {
      guard let until = backup.restorableUntilMilliseconds else {
        if let missing = backup.missingSegment {
          unusable.append("  backup \(backup.label) cannot be restored: the WAL file \(missing) is missing")
        }
        continue
      }
      let archived = backup.latestStateMilliseconds ?? until
      if let last = ranges.last, last.includes(backup, restorableUntil: until) {
        ranges[ranges.count - 1].archived = max(last.archived, archived)
      } else {
        ranges.append(
          TimeRange(
            label: backup.label, from: backup.endedMilliseconds, until: until, archived: archived,
            missing: backup.missingSegment))
      }
    }
    var lines = ["", "History \(first.stanza) (\(facts.compactMap(\.self).joined(separator: ", ")))"]
    for (place, range) in ranges.enumerated() {
      let next = ranges.dropFirst(place + 1).first.map { time($0.from) }
      let endsAtGap = next != nil || range.missing != nil
      // A restore without `--to` begins with the newest backup, and fails at a gap.
      let options = endsAtGap ? "with --backup \(range.label) --to backup" : "without --to"
      var times = range.until > range.from ? "\(time(range.from)) to \(time(range.until))" : options
      if range.archived - range.until > usualLagMilliseconds {
        times += ", and perhaps from \(time(range.until)) to \(time(range.archived))"
      }
      lines.append("  restorable  \(times)")
      guard endsAtGap else { continue }
      lines.append(
        "  gap         \(time(range.archived)) to \(next ?? "the next backup")"
          + (range.missing.map { ": the WAL file \($0) is missing" } ?? ""))
    }
    return lines + unusable
  }

  private static func time(_ milliseconds: Int64) -> String {
    String(ClockTime.text(milliseconds).dropLast(4))
  }
}
