internal import Cluster
internal import Logging
internal import Support

extension Steps {
  /// Lets a standby connect. Creates the slot that keeps its WAL, and drops those of earlier standbys, which
  /// would fill the disk.
  func admit(_ action: DatabaseAction, standby: String, _ tools: Tools) async throws {
    try check(standbyName: standby)
    let (server, connection) = try await connectToPrimary()
    // Drop the synchronous standby of an earlier epoch: commits would wait for it in vain.
    let present = standbyName(in: try connection.setting("synchronous_standby_names"))
    let role = ServerSettings.Role.primary(synchronousStandby: present == standby ? present : nil)
    try configure(directory.data, for: action, role: role, owner: tools.owner)
    reload(server)
    // The privileges of `pg_rewind` (its manual page); a base backup gives the same data to the same role. Those that
    // PUBLIC has by default may have been revoked.
    _ = try connection.query(
      """
      ALTER ROLE \(replicationRole) LOGIN REPLICATION CONNECTION LIMIT -1;
      GRANT CONNECT ON DATABASE postgres TO \(replicationRole);
      GRANT SELECT ON pg_tablespace TO \(replicationRole);
      GRANT EXECUTE ON FUNCTION pg_control_checkpoint(), pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean),
        pg_read_binary_file(text), pg_read_binary_file(text, bigint, bigint, boolean) TO \(replicationRole)
      """)
    let slot = slotName(for: standby)
    // It may be the same server under a new name: it needs the WAL that its old slot has kept.
    _ = try? connection.query(
      """
      SELECT pg_copy_physical_replication_slot(slot_name, $1) FROM pg_replication_slots
      WHERE slot_type = 'physical' AND NOT temporary AND slot_name LIKE 'tercet\\_%' AND wal_status <> 'lost'
        AND restart_lsn IS NOT NULL AND NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = $1)
      ORDER BY restart_lsn LIMIT 1
      """, [slot])
    try await dropSlots(otherThan: slot, connection)
    _ = try connection.query(
      """
      SELECT pg_create_physical_replication_slot($1, true)
      WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = $1)
      """, [slot])
    // The WAL of a lost slot cannot be recovered; a new slot serves the copy that must follow.
    let isLost = try connection.query(
      "SELECT FROM pg_replication_slots WHERE slot_name = $1 AND wal_status = 'lost'", [slot])
    if !isLost.isEmpty {
      _ = try connection.query("SELECT pg_drop_replication_slot($1)", [slot])
      _ = try connection.query("SELECT pg_create_physical_replication_slot($1, true)", [slot])
    }
    try ensureFirstCheckpoint(connection)
  }

  /// A rewind waits for the first checkpoint on the primary's timeline, which Postgres spreads over minutes.
  /// A promotion ends with a fast one, which is skipped if the step is superseded or the manager stops.
  private func ensureFirstCheckpoint(_ connection: Connection) throws {
    let outdated = try connection.query(
      """
      SELECT FROM pg_control_checkpoint()
      WHERE upper(lpad(to_hex(timeline_id), 8, '0')) <> substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)
      """)
    if !outdated.isEmpty { _ = try connection.query("CHECKPOINT", within: .seconds(600)) }
  }

  /// Sets the synchronous standby and proves that the setting is in effect.
  func synchronize(_ action: DatabaseAction, standby: String?, _ tools: Tools) async throws {
    try check(standbyName: standby)
    let (server, connection) = try await connectToPrimary()
    let isProven = standby.map { directory.hasPassedBarrier($0, of: server) } ?? false
    if !isProven { try directory.forgetBarrier() }
    if standby != nil, !isProven, try connection.setting("synchronous_standby_names").isEmpty {
      // Flush most data while commits are still asynchronous. If the standby is lost during the checkpoint
      // below, waiting commits cannot be released until it ends (`CheckpointWriteDelay`).
      _ = try connection.query("CHECKPOINT", within: .seconds(600))
    }
    let changed = try configure(
      directory.data, for: action, role: .primary(synchronousStandby: standby), owner: tools.owner)
    reload(server)
    let expected = standby.map(synchronousNames(for:)) ?? ""
    try await awaitSetting("synchronous_standby_names", expected, of: server)
    // Asynchronous mode needs no proof, and a checkpoint would only delay it.
    if standby == nil || isProven && !changed { return }
    // Backends wait only once the checkpointer has set a flag in shared memory, and it handles a reload only
    // between checkpoints. A checkpoint that begins after the reload proves that the flag is set.
    _ = try connection.query("CHECKPOINT", within: .seconds(600))
    try await awaitSetting("synchronous_standby_names", expected, of: server)
    if let standby { try directory.record(barrier: standby, of: server) }
  }

  /// Waits until new connections have the value.
  func awaitSetting(_ name: String, _ expected: String, of server: ServerProcess) async throws {
    let deadline = ContinuousClock.now + .seconds(5)
    try await waitUntil(every: .milliseconds(5)) {
      let connection = try Connection(to: server)
      let value = try connection.setting(name)
      guard value != expected, .now >= deadline else { return value == expected }
      throw PostgresError.timeout(
        "\(name) is “\(value)” instead of “\(expected)” 5 s after the reload; set in \(try connection.source(of: name))"
      )
    }
  }

  private func dropSlots(otherThan slot: String, _ connection: Connection) async throws {
    func others() throws -> [[String?]] {
      try connection.query(
        """
        SELECT slot_name, active_pid FROM pg_replication_slots
        WHERE slot_type = 'physical' AND NOT temporary AND slot_name LIKE 'tercet\\_%' AND slot_name <> $1
        """, [slot])
    }
    let areDropped = try await waitUntil(every: .milliseconds(10), within: .seconds(5)) {
      for other in try others() {
        if let pid = other[1] { _ = try connection.query("SELECT pg_terminate_backend($1::int)", [pid]) }
        // The slot may be in use again already; the next attempt retries.
        _ = try? connection.query("SELECT pg_drop_replication_slot($1)", [other[0]])
      }
      return try others().isEmpty
    }
    guard areDropped else {
      throw PostgresError.timeout("the slots of former standbys of database \(database) stay in use")
    }
  }
}

/// The standby that a value of `synchronous_standby_names` names.
func standbyName(in synchronousNames: String) -> String? {
  let name = synchronousNames.filter { $0 != "\"" }
  return name.isEmpty ? nil : name
}

extension Connection {
  fileprivate func source(of name: String) throws -> String {
    try query(
      "SELECT coalesce(sourcefile || ' line ' || sourceline, source) FROM pg_settings WHERE name = $1", [name]
    ).first?.first.flatMap { $0 } ?? "an unknown place"
  }
}
