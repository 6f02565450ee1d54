import APIDocuments
import Testing

@testable import tercet

@Suite("The ranges of `tercet backup ls`")
struct BackupListTests {
  /// The `restorable` lines for backups after which no time is proven.
  private func ranges(missing segments: [String?]) -> [String] {
    let backups = segments.enumerated().map { place, segment in
      let time = Int64(place) * 60_000
      var backup = BackupList.Backup(
        label: "L\(place)", type: .full, stanza: "shop", startedMilliseconds: time,
        endedMilliseconds: time + 1_000, databaseBytes: 1, storedBytes: 1, postgresVersion: "17")
      backup.restorableUntilMilliseconds = backup.endedMilliseconds
      backup.missingSegment = segment
      return backup
    }
    let list = BackupList(backups: backups, warnings: [], undecipherableStanzas: [])
    return list.lines.filter { $0.hasPrefix("  restorable") }
  }

  @Test("only a range that reaches the archive's end restores without --to")
  func options() {
    let first = "  restorable  with --backup L0 --to backup"
    let latest = "  restorable  without --to"
    #expect(ranges(missing: [nil]) == [latest])
    #expect(ranges(missing: ["06"]) == [first])
    #expect(ranges(missing: ["06", nil]) == [first, latest])
  }
}
