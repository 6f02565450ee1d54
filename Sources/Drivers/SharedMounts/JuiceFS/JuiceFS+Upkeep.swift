import Support

extension JuiceFS {
  /// In how many rounds in a row a mount must have had no connection before the others end its locks. Rounds are
  /// counted, and not time, because an outage disconnects all mounts and holds all rounds.
  static let roundsUntilUnlock = 4
  /// An hour, because a mount that was only cut off would lose the deleted files that its programs still have open.
  static let roundsUntilDeletion = 360

  /// Until the task is cancelled, ends the locks of mounts that have died, and frees the deleted files that they had
  /// open. It has to run for as long as the mount does, because its connection shows the others that this mount lives.
  /// It commits nothing while there is nothing to clean up.
  ///
  /// - Parameter report: gets the failure of a round. The next round tries again.
  package func runUpkeep(report: @Sendable (any Error) -> Void = { _ in }) async {
    var absences: [Int64: Int] = [:]
    repeat {
      do {
        try await cleanUp(absences: &absences)
      } catch .stopped {
        return
      } catch {
        report(error)
      }
    } while await nextTick(of: .seconds(10))
  }

  /// Runs one round of the upkeep.
  ///
  /// - Parameter absences: for each session, the number of rounds in a row in which it was absent.
  func cleanUp(absences: inout [Int64: Int]) async throws(RelayError) {
    let absent = try await relay.query(Self.absentSessions).joined().compactMap { Int64($0) }
    absences = Dictionary(uniqueKeysWithValues: absent.map { ($0, absences[$0, default: 0] + 1) })
    for (session, rounds) in absences {
      if rounds >= Self.roundsUntilUnlock { _ = try await relay.query(Self.releaseLocks(of: session)) }
      if rounds >= Self.roundsUntilDeletion { _ = try await relay.query(Self.freeDeletedFiles(of: session)) }
    }
  }

  /// The sessions that hold something and have no connection. One with a record is a mount that was started by hand.
  private static let absentSessions = """
    SELECT sid FROM (SELECT sid FROM jfs_flock UNION SELECT sid FROM jfs_plock UNION SELECT sid FROM jfs_sustained) held
    WHERE sid NOT IN (SELECT sid FROM jfs_session2) AND NOT EXISTS (
      SELECT FROM pg_stat_activity WHERE application_name = '\(PostgresRelay.applicationPrefix)' || sid)
    """

  private static func releaseLocks(of session: Int64) -> String {
    "DELETE FROM jfs_flock WHERE sid = \(session); DELETE FROM jfs_plock WHERE sid = \(session)"
  }

  /// Does what `doDeleteSustainedInode` in pkg/meta/sql.go does. JuiceFS's hourly job then deletes the blocks.
  private static func freeDeletedFiles(of session: Int64) -> String {
    """
    WITH closed AS (DELETE FROM jfs_sustained WHERE sid = \(session) RETURNING inode),
      gone AS (DELETE FROM jfs_node WHERE inode IN (SELECT inode FROM closed) RETURNING inode, length),
      queued AS (INSERT INTO jfs_delfile (inode, length, expire) SELECT inode, length, 0 FROM gone)
    UPDATE jfs_counter SET value = value - CASE name
      WHEN 'totalInodes' THEN (SELECT count(*) FROM gone)
      ELSE (SELECT sum(greatest(1, (length + 4095) / 4096) * 4096) FROM gone) END
    WHERE name IN ('totalInodes', 'usedSpace') AND EXISTS (SELECT FROM gone)
    """
  }
}
