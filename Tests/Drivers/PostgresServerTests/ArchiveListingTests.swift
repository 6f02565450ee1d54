import Cluster
import PostgresServer
import Testing

@Suite("How far the archived WAL takes a backup")
struct ArchiveListingTests {
  private static func name(_ segment: UInt64, _ timeline: UInt64 = 1) -> String {
    segmentName(segment, timeline: timeline, bytes: 16 << 20)
  }

  private func backups(_ places: (segment: UInt64, timeline: UInt64)...) throws -> [BackupCatalog.Backup] {
    try catalog(places).backups
  }

  /// Each backup lies within one segment, and ends at 10 times its number.
  private func catalog(_ places: [(segment: UInt64, timeline: UInt64)]) throws -> BackupCatalog {
    let entries = places.map { segment, timeline in
      let name = Self.name(segment, timeline)
      return """
        {"label":"\(segment)","type":"full","database":{"id":1},"archive":{"start":"\(name)","stop":"\(name)"},\
        "timestamp":{"start":\(segment * 10 - 1),"stop":\(segment * 10)},\
        "lsn":{"start":"0/\(segment)000028","stop":"0/\(segment)000100"}}
        """
    }
    return try BackupCatalog(json: "[{\"name\":\"s\",\"backup\":[\(entries.joined(separator: ","))]}]")
  }

  /// Each was stored at 10 times its number plus 5.
  private func files(_ segments: [UInt64], timeline: UInt64 = 1) -> [String: Int64] {
    Dictionary(
      uniqueKeysWithValues: segments.map { ("dir/\(Self.name($0, timeline))-ab12.zst", Int64($0) * 10 + 5) })
  }

  @Test("a missing segment ends the range of the backups before it, and breaks the backup that needs it")
  func gap() throws {
    let reaches = ArchiveListing(files: files([1, 2, 3, 5, 7, 8])).ends(
      of: try backups((1, 1), (2, 1), (6, 1), (7, 1)))
    let broken = ArchiveListing.Reach(until: 35, missing: Self.name(4))
    #expect(
      reaches == [
        "1": broken, "2": broken, "6": .init(until: nil, missing: Self.name(6)), "7": .init(until: 85),
      ])
  }

  @Test(
    "an idle record extends the range only if the WAL reaches its position on its timeline",
    arguments: [
      ("1 0/3000000 900000", 900), ("1 0/4000000 900000", 25), ("2 0/3000000 900000", 25),
      ("1 0/2000000 9000", 25),
      ("1 0/3000000", 25),
    ] as [(String, Int64)])
  func idle(record: String, until: Int64) throws {
    var listing = ArchiveListing(files: files([1, 2]).merging(["tercet.idle": 999]) { first, _ in first })
    listing.idleRecord = IdleRecord(text: record)
    #expect(listing.ends(of: try backups((1, 1))) == ["1": .init(until: until)])
  }

  @Test(
    "a record within the first missing segment extends the range only with a copy of the open segment",
    arguments: [
      ("1 0/3000100 900000", true, 900), ("1 0/3000100 900000", false, 25), ("1 0/4000000 900000", true, 25),
      ("1 0/4000100 900000", true, 25),
    ] as [(String, Bool, Int64)])
  func openSegment(record: String, isStored: Bool, until: Int64) throws {
    var stored = files([1, 2])
    if isStored { stored["tercet.open"] = 999 }
    var listing = ArchiveListing(files: stored)
    listing.idleRecord = IdleRecord(text: record)
    #expect(listing.ends(of: try backups((1, 1))) == ["1": .init(until: until)])
  }

  @Test("the copy of the open segment does not stand in for a segment in a gap")
  func openSegmentInGap() throws {
    var stored = files([1, 2, 5])
    stored["tercet.open"] = 999
    var listing = ArchiveListing(files: stored)
    listing.idleRecord = IdleRecord(text: "1 0/3000100 33000")
    #expect(listing.reaches(of: try backups((1, 1))) == ["1": .init(until: 25, missing: Self.name(3))])
    listing.idleRecord = IdleRecord(text: "1 0/3000000 33000")
    #expect(listing.reaches(of: try backups((1, 1)))["1"]?.latestTarget == 33)
  }

  @Test(
    "a position that may lie inside a WAL record needs the segments up to the insert position",
    arguments: [
      // The position ends a WAL record.
      ("0/3000100", 0x500_0100, 3),
      // The segment was closed, and nothing has followed.
      ("0/4000000", 0x400_0028, 3),
      // A WAL record may go on in later segments.
      ("0/4000000", 0x400_0030, 4), ("0/3FFE000", 0x400_0030, 4), ("0/3FFE000", 0x600_0100, 6),
      // Every WAL record ends in the position's segment.
      ("0/3002000", 0x300_2020, 3), ("0/3002000", 0x300_4100, 3), ("0/3FFE000", 0x400_0028, 3),
    ] as [(String, UInt64, UInt64)])
  func neededSegment(position: String, inserted: UInt64, segment: UInt64) throws {
    let record = try #require(IdleRecord(text: "1 \(position) 1"))
    #expect(record.lastNeededSegment(inserted: LSN(inserted), segmentBytes: 16 << 20) == segment)
  }

  @Test(
    "restores work again from the first backup after the gap, whichever backup the replay began with",
    arguments: [
      (0x100_0200, "2"), (0x300_0100, "6"), (0x600_0028, "8"), (0x900_0100, nil),
    ] as [(UInt64, String?)])
  func backupAfterGap(replayed: UInt64, label: String?) throws {
    var stanza = try #require(try catalog([(1, 1), (2, 1), (6, 1), (8, 1)]).stanzas.first)
    stanza.reaches = ArchiveListing(files: files([1, 2, 3, 6, 8])).reaches(of: stanza.backups)
    #expect(stanza.firstBackup(after: stanza.backups[0], beyond: LSN(replayed), history: "")?.label == label)
  }

  @Test("restores do not work again from a backup that lacks its own WAL")
  func brokenBackupAfterGap() throws {
    var stanza = try #require(try catalog([(1, 1), (2, 1), (6, 1), (7, 1)]).stanzas.first)
    stanza.reaches = ArchiveListing(files: files([1, 2, 3, 5, 7, 8])).reaches(of: stanza.backups)
    #expect(stanza.firstBackup(after: stanza.backups[1], beyond: LSN(0x300_0100), history: "")?.label == "7")
  }

  @Test(
    "restores do not work again from a replaced primary's backup",
    arguments: [("0/3000500", "6"), ("0/5000500", "4")])
  func replacedBackupAfterGap(fork: String, label: String) throws {
    let history = "1\t\(fork)\tno recovery target specified\n"
    var stored = files([1, 4]).merging(files([5, 6], timeline: 2)) { first, _ in first }
    stored["00000002.history"] = 50
    var listing = ArchiveListing(files: stored)
    listing.histories[2] = history
    var stanza = try #require(try catalog([(1, 1), (4, 1), (6, 2)]).stanzas.first)
    stanza.reaches = listing.reaches(of: stanza.backups)
    #expect(stanza.reaches["4"]?.until != nil)
    let first = stanza.firstBackup(after: stanza.backups[0], beyond: LSN(0x100_0200), history: history)
    #expect(first?.label == label)
  }

  @Test(
    "a recovery reaches an idle record only on the record's timeline",
    arguments: [
      ("2 0/5000000 1", true), ("1 0/3000000 1", true), ("2 0/6000000 1", false), ("1 0/4000000 1", false),
      ("3 0/5000000 1", false),
    ])
  func idleRecovery(text: String, isReached: Bool) throws {
    let record = try #require(IdleRecord(text: text))
    let history = "1\t0/3000500\tno target\n2\t0/5000000\tno target\n"
    #expect(record.isReached(byReplayTo: LSN(0x500_0000), on: 2, history: history) == isReached)
    #expect(!record.isReached(byReplayTo: LSN(0x200_0000), on: 1, history: history))
  }

  @Test(
    "a recovery misses a record only if it ends before WAL of its own history",
    arguments: [
      ("2 0/5000100 1", 0x500_0000, true), ("2 0/5000100 1", 0x500_0100, false),
      // The position may lie inside a WAL record.
      ("2 0/5002000 1", 0x500_1F00, false),
      // The successor has stored only its history file.
      ("1 0/3000400 1", 0x300_0000, true), ("1 0/3000600 1", 0x300_0000, true),
      // The failover has left this WAL behind.
      ("1 0/6000100 1", 0x500_0000, false),
    ] as [(String, UInt64, Bool)])
  func missedRecord(text: String, end: UInt64, isMissed: Bool) throws {
    let record = try #require(IdleRecord(text: text))
    let history = "1\t0/3000500\tno target\n2\t\(LSN(end))\tno target\n"
    #expect(record.isMissed(byReplayTo: LSN(end), history: history) == isMissed)
  }

  @Test("a replaced primary's segment does not stand in for its successor's missing one")
  func idleRecoveryBeyondFork() throws {
    let record = try #require(IdleRecord(text: "2 0/4000000 1"))
    // Postgres 15 writes this history after either segment 3.
    let history = "1\t0/3000090\tno recovery target specified\n\n2\t0/4000000\tno recovery target specified\n"
    #expect(record.isReached(byReplayTo: LSN(0x400_0000), on: 2, history: history))
    #expect(!record.isReached(byReplayTo: LSN(0x400_0000), on: 1, history: history))
  }

  @Test("a time can be named only once the idle record proves it, whenever the segments were stored")
  func targets() throws {
    let backup = try backups((1, 1))
    func target(stored times: [Int64], idle: String = "") -> Int64? {
      let named = times.enumerated().map { ("dir/\(Self.name(UInt64($0 + 1)))-ab12.zst", $1) }
      var listing = ArchiveListing(files: Dictionary(uniqueKeysWithValues: named))
      listing.idleRecord = IdleRecord(text: idle)
      return listing.reaches(of: backup)["1"]?.latestTarget
    }
    #expect(target(stored: [15, 75, 135]) == nil)
    #expect(target(stored: [15, 75, 135], idle: "1 0/4000000 137000") == 137)
    // A backlog arrives slowly, long after its commits.
    #expect(target(stored: [15, 900, 960, 1_020], idle: "1 0/2000100 70000") == 70)
    // The record's WAL is not there.
    #expect(target(stored: [15, 75, 135], idle: "1 0/4000100 137000") == nil)
  }

  @Test("a segment that was stored late does not extend the range")
  func late() throws {
    var stored = files([1, 4])
    stored["dir/\(Self.name(2))-ab12.zst"] = 900
    stored["dir/\(Self.name(3))-ab12.zst.pgbackrest.tmp"] = 901
    #expect(
      ArchiveListing(files: stored).ends(of: try backups((1, 1))) == [
        "1": .init(until: 45, missing: Self.name(3))
      ])
  }

  @Test("the range follows a promotion only with its history file, and not from a replaced primary's backup")
  func timelines() throws {
    var stored = files([1, 2, 3, 4]).merging(files([3, 4, 5, 6], timeline: 2)) { first, _ in first }
    let all = try backups((1, 1), (4, 1), (5, 2))
    #expect(ArchiveListing(files: stored).ends(of: all)["1"] == .init(until: 35, missing: Self.name(5)))
    stored["00000002.history"] = 30
    var listing = ArchiveListing(files: stored)
    #expect(listing.neededHistories(for: all) == [2])
    listing.histories[2] = "1\t0/3000500\tno recovery target specified\n"
    #expect(
      listing.ends(of: all) == ["1": .init(until: 65), "4": .init(until: 41), "5": .init(until: 65)])
  }
}

extension ArchiveListing {
  /// The reaches without their `latestTarget`.
  fileprivate func ends(of backups: [BackupCatalog.Backup]) -> [String: Reach] {
    reaches(of: backups).mapValues { Reach(until: $0.until, missing: $0.missing) }
  }
}
