internal import Cluster
internal import Logging
internal import Support

extension Steps {
  /// Lets a standby connect. Creates the slot that keeps its WAL, and drops those of earlier standbys, which
  /// would fill the disk.
  func admit(_ action: DatabaseAction, standby: String?, _ tools: Tools) async throws {
    try check(standbyName: standby)
    let (server, connection) = try await connectToPrimary()
    // Drop the synchronous standby of an earlier epoch: commits would wait for it in vain.
    let present = standbyName(in: try connection.setting("synchronous_standby_names"))
    let role = ServerSettings.Role.primary(synchronousStandby: present == standby ? present : nil)
    try configure(directory.data, for: action, role: role, owner: tools.owner)
    reload(server)
    guard let standby else { return try await dropSlots(otherThan: "", connection) }
    try entitleReplicationRole(connection)
    let slot = slotName(for: standby)
    // It may be the same server under a new name: it needs the WAL that its old slot has kept.
    _ = try? connection.query(
      """
      SELECT pg_copy_physical_replication_slot(slot_name, $1) FROM pg_replication_slots
      WHERE slot_type = 'physical' AND NOT temporary AND slot_name ~ '\(ownSlotPattern)' AND wal_status <> 'lost'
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

  /// Writes only what is missing: a server that has run out of transaction IDs must still get its secondary.
  private func entitleReplicationRole(_ connection: Connection) throws {
    // The privileges of `pg_rewind` (its manual page); a base backup gives the same data to the same role.
    let rewinding = [
      "pg_ls_dir(text, boolean, boolean)", "pg_stat_file(text, boolean)", "pg_read_binary_file(text)",
      "pg_read_binary_file(text, bigint, bigint, boolean)",
    ]
    let row = try connection.query(
      """
      SELECT rolcanlogin AND rolreplication AND rolconnlimit = -1,
        (SELECT count(*) FROM unnest(string_to_array($1, ';')) AS name
          WHERE has_function_privilege(pg_roles.oid, name, 'EXECUTE')),
        has_database_privilege(oid, 'postgres', 'CONNECT') AND has_table_privilege(oid, 'pg_tablespace', 'SELECT')
          AND has_function_privilege(oid, 'pg_control_checkpoint()', 'EXECUTE'),
        EXISTS (SELECT FROM pg_database, aclexplode(datacl) WHERE datname = 'postgres' AND grantee = pg_roles.oid)
      FROM pg_roles WHERE rolname = '\(replicationRole)'
      """, [rewinding.joined(separator: ";")]
    ).first
    if row?[0] != "t" {
      _ = try connection.query("ALTER ROLE \(replicationRole) LOGIN REPLICATION CONNECTION LIMIT -1")
      report(correction: "allowed the role \(replicationRole) to log in and replicate again; do not alter it")
    }
    let count = row?[1].flatMap { Int($0) } ?? 0
    let wasGranted = row?[3] == "t"
    guard count < rewinding.count || row?[2] != "t" || !wasGranted else { return }
    // Those that PUBLIC has by default may be revoked later.
    _ = try connection.query(
      """
      GRANT CONNECT ON DATABASE postgres TO \(replicationRole);
      GRANT SELECT ON pg_tablespace TO \(replicationRole);
      GRANT EXECUTE ON FUNCTION pg_control_checkpoint(), \(rewinding.joined(separator: ", ")) TO \(replicationRole)
      """)
    if count < rewinding.count, wasGranted || count > 0 {
      report(
        correction: "granted the role \(replicationRole) the revoked privileges again; a rewind needs them")
    }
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
        WHERE slot_type = 'physical' AND NOT temporary AND slot_name ~ '\(ownSlotPattern)' AND slot_name <> $1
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
