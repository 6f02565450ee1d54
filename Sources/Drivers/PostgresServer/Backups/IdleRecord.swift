package import Cluster

/// States that a primary's WAL had no commit after a position, as of a time.
///
/// Postgres reaches a target time only when it reads a later commit, so it cannot tell an idle database from missing WAL.
/// Data that was replayed up to the position is the data of every time that the record covers.
package struct IdleRecord: Hashable, Sendable {
  /// The file's name in the stanza's WAL directory. pgBackRest stores a file that is not a segment under its
  /// own name, and overwrites it.
  static let fileName = "tercet.idle"
  /// A record ends this long before its server was asked. A replaced primary is fenced up to 2.5 s after the failover, and
  /// an asynchronous commit is flushed within 0.6 s.
  static let marginMilliseconds: Int64 = 3_000

  /// `XLOG_BLCKSZ`.
  private static let pageBytes: UInt64 = 8_192
  /// `SizeOfXLogLongPHD`: a segment's first record begins after it.
  static let segmentHeaderBytes: UInt64 = 40

  package var timeline: UInt64
  package var position: LSN
  /// The time since 1970, by the primary's clock, as the times of commits are.
  package var milliseconds: Int64

  /// - Parameter text: `TIMELINE LSN MILLISECONDS`.
  package init?(text: String) {
    let words = text.split(whereSeparator: \.isWhitespace)
    guard words.count == 3, let timeline = UInt64(words[0]), let position = LSN(String(words[1])),
      let milliseconds = Int64(words[2]), (0...Schedule.endOfTime * 1_000).contains(milliseconds)
    else { return nil }
    self.timeline = timeline
    self.position = position
    self.milliseconds = milliseconds
  }

  var text: String { "\(timeline) \(position) \(milliseconds)\n" }

  /// Whether a replay can end exactly at the position. Postgres flushes up to the end of a WAL record, or up to a
  /// page boundary, which may lie inside a WAL record.
  var endsWALRecord: Bool { position.rawValue % Self.pageBytes != 0 }

  /// The number of the last segment that a replay needs to get to the position. A replay applies only whole WAL
  /// records, and one that the position lies in may go on in later segments.
  ///
  /// - Parameter inserted: the server's insert position, read after this record. No earlier WAL record ends beyond it.
  package func lastNeededSegment(inserted: LSN, segmentBytes: UInt64) -> UInt64 {
    let last = (max(position.rawValue, 1) - 1) / segmentBytes
    guard !endsWALRecord, inserted.rawValue > position.rawValue + Self.segmentHeaderBytes else { return last }
    // The insert position of an empty segment lies after its header.
    return (inserted.rawValue - Self.segmentHeaderBytes - 1) / segmentBytes
  }

  /// Whether this record covers both more WAL and a later time.
  func isLater(than other: IdleRecord) -> Bool {
    position > other.position && milliseconds > other.milliseconds
  }

  /// Whether a recovery has replayed all WAL up to the position.
  ///
  /// If the segment with a fork is missing, Postgres replays the replaced primary's segment of that number, and still
  /// names the later timeline in the history.
  ///
  /// - Parameters:
  ///   - replayed: the timeline of the last record that was replayed.
  ///   - history: the history file of the timeline that the recovery has begun.
  package func isReached(byReplayTo end: LSN, on replayed: UInt64, history: String) -> Bool {
    guard let limit = forkPosition(of: replayed, history: history), end <= limit,
      let fork = forkPosition(of: timeline, history: history)
    else { return false }
    return position <= min(end, fork)
  }

  /// Whether a recovery has certainly ended before WAL that the repository had when this record was stored. WAL that
  /// a failover has left behind does not count.
  ///
  /// - Parameter history: the history file of the timeline that the recovery has begun.
  package func isMissed(byReplayTo end: LSN, history: String) -> Bool {
    guard endsWALRecord, let fork = forkPosition(of: timeline, history: history) else { return false }
    // A fork at the replay's end is the recovery's own.
    return end < position && end <= fork
  }
}

extension BackupSession {
  /// The end of this server's WAL; nil if it is fenced, or not the primary.
  func endOfPrimaryWAL(_ connection: Connection) throws -> IdleRecord? {
    let record = try connection.endOfPrimaryWAL()
    return FenceFile.isClosed(in: data) ? nil : record
  }
}

extension Connection {
  /// The end of the primary's WAL, or nil on a standby, which cannot tell: its `latest_end_lsn` may be only
  /// the position that was sent so far.
  func endOfPrimaryWAL() throws -> IdleRecord? {
    let text = try query(
      """
      SELECT concat_ws(' ', ('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::int,
        pg_current_wal_flush_lsn(), (extract(epoch FROM now()) * 1000)::bigint - \(IdleRecord.marginMilliseconds))
      WHERE NOT pg_is_in_recovery()
      """, within: .seconds(10)
    ).first?[0]
    return text.flatMap(IdleRecord.init)
  }
}

extension PgBackRest {
  /// The idle record, or nil if there is none that can be read, as in the archives of earlier releases.
  ///
  /// - Parameter archive: the directory of the stanza's WAL, such as `15-1`.
  func idleRecord(of stanza: String, archive: String) async throws -> IdleRecord? {
    let text = try? await output(["repo-get", "archive/\(stanza)/\(archive)/\(IdleRecord.fileName)"])
    try Task.checkCancellation()
    return text.flatMap(IdleRecord.init)
  }
}
