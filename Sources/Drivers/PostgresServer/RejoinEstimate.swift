/// Compares the two ways in which a former primary can get its successor's data.
///
/// The work of a rewind follows the WAL since the last checkpoint that both servers share. It reads that WAL, copies
/// every page that it touches, copies the WAL itself, and replays it. A full copy moves each page once, and needs no
/// crash recovery. So a full copy is quicker after a bulk load, or after a long outage of a small database.
package struct RejoinEstimate: Hashable, Sendable {
  /// Less WAL is rewound within seconds, and a rewind leaves no second copy of the data on the disk.
  private static let leastWALBytes: UInt64 = 256 << 20

  /// The WAL that the primary has kept for this server.
  private let walBytes: UInt64
  /// The size of all databases on the primary.
  private let dataBytes: UInt64

  package init(walBytes: UInt64, dataBytes: UInt64) {
    self.walBytes = walBytes
    self.dataBytes = dataBytes
  }

  /// Asks the primary. Returns nil if it has kept too little WAL for a copy to pay, because measuring the
  /// data reads its directories. Throws if a database is closed to the replication role.
  init?(asking primary: Connection) throws {
    func number(_ query: String) throws -> UInt64? {
      try primary.query(query, within: .seconds(5)).first?[0].flatMap { UInt64($0) }
    }
    let kept = """
      SELECT pg_current_wal_lsn() - min(restart_lsn) FROM pg_replication_slots
      WHERE slot_type = 'physical' AND slot_name ~ '\(ownSlotPattern)'
      """
    guard let walBytes = try number(kept), walBytes >= Self.leastWALBytes,
      let dataBytes = try number("SELECT sum(pg_database_size(oid)) FROM pg_database")
    else { return nil }
    self.init(walBytes: walBytes, dataBytes: dataBytes)
  }

  /// Whether a full copy is quicker, and has ample room. The old data and its WAL stay beside it.
  ///
  /// - Parameter databases: how many share the disk. After a zone's outage they all decide at once.
  package func favoursCopy(freeBytes: UInt64, sharedBy databases: Int) -> Bool {
    let isQuicker = walBytes >= Self.leastWALBytes && dataBytes / 2 <= walBytes
    return isQuicker && dataBytes + walBytes <= freeBytes / 4 / UInt64(max(databases, 1))
  }
}
