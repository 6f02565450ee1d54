import APIDocuments
import Testing

@testable import tercet

@Suite("The ranges of `tercet backup ls`")
struct BackupListTests {
  /// The `restorable` lines for backups that are a minute apart.
  ///
  /// - Parameters:
  ///   - proven: the latest restorable time of each backup that has one, by the backup's place.
  ///   - archived: the time of the latest archived state, if that is later.
  private func ranges(missing segments: [String?], proven: [Int: Int64] = [:], archived: [Int: Int64] = [:])
    -> [String]
  {
    let backups = segments.enumerated().map { place, segment in
      let time = Int64(place) * 60_000
      var backup = BackupList.Backup(
        label: "L\(place)", type: .full, stanza: "shop", startedMilliseconds: time,
        endedMilliseconds: time + 1_000, databaseBytes: 1, storedBytes: 1, postgresVersion: "17")
      backup.restorableUntilMilliseconds = proven[place] ?? backup.endedMilliseconds
      backup.archivedUntilMilliseconds = archived[place]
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

  @Test("a replaced primary's backup neither begins the range of later backups nor splits a range")
  func replacedPrimary() {
    let later = ranges(missing: [nil, nil], proven: [1: 200_000])
    #expect(later.count == 2)
    #expect(later.first == "  restorable  with --backup L0 --to backup")
    let whole = ranges(missing: [nil], proven: [0: 200_000])
    #expect(ranges(missing: [nil, nil, nil], proven: [0: 200_000, 2: 200_000]) == whole)
  }

  @Test(
    "without a proven time, only archived WAL joins a backup to the next one",
    arguments: [61_000, 900_000] as [Int64])
  func unprovenTimes(end: Int64) {
    let replaced = ranges(missing: [nil, nil], archived: [1: end])
    #expect(replaced.count == 2)
    #expect(replaced.first == "  restorable  with --backup L0 --to backup")
    let whole = ranges(missing: [nil], archived: [0: end])
    #expect(ranges(missing: [nil, nil], archived: [0: end, 1: end]) == whole)
    // The repository's clock is behind.
    #expect(ranges(missing: [nil, nil], archived: [0: 50_000]).count == 1)
  }
}
