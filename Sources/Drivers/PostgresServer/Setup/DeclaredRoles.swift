internal import Cluster

/// A specification's `roles` on a primary. Each is a member of the owner, or of the group for its access.
/// Postgres' own `pg_read_all_data` would also open the catalogs with the passwords' verifiers.
struct DeclaredRoles {
  /// This comment tells them from an operator's roles. It is part of the data, so it holds after a failover or a restore.
  private static let mark = "tercet:declared"
  private static let secondLoginMark = "tercet:declared:owner"
  private static let isMarked = "shobj_description(oid, 'pg_authid') IN ('\(mark)', '\(secondLoginMark)')"

  /// The statements that give the groups the owner's present and future objects.
  private static let grants = """
    WITH wanted (grantee, kind, objects, privilege) AS (
      SELECT oid, kind::"char", objects, string_to_table(privileges, ' ') FROM pg_roles JOIN (VALUES
        ('tercet_read', 'n', 'SCHEMAS', 'USAGE'), ('tercet_write', 'n', 'SCHEMAS', 'USAGE'),
        ('tercet_read', 'r', 'TABLES', 'SELECT'), ('tercet_write', 'r', 'TABLES', 'SELECT INSERT UPDATE DELETE'),
        ('tercet_read', 'S', 'SEQUENCES', 'SELECT'), ('tercet_write', 'S', 'SEQUENCES', 'SELECT USAGE')
      ) AS rights (rolname, kind, objects, privileges) USING (rolname)
    ), owner AS (SELECT oid FROM pg_roles WHERE rolname = $1), missing (form, object, grantee, privilege) AS (
      SELECT 'ALTER DEFAULT PRIVILEGES GRANT', objects, grantee, privilege FROM wanted WHERE NOT EXISTS (
        SELECT FROM pg_default_acl, aclexplode(defaclacl) AS held
        WHERE (defaclrole, defaclnamespace, defaclobjtype, held.grantee, privilege_type)
          = ((TABLE owner), 0, kind, wanted.grantee, privilege))
      UNION ALL SELECT 'GRANT', format('DATABASE %I', current_database()), grantee, 'CONNECT' FROM wanted
        WHERE kind = 'n' AND NOT has_database_privilege(grantee, current_database(), 'CONNECT')
      UNION ALL SELECT 'GRANT', format('SCHEMA %I', nspname), grantee, privilege FROM wanted, pg_namespace
        WHERE kind = 'n' AND nspowner IN ((TABLE owner), 'pg_database_owner'::regrole)
          AND NOT has_schema_privilege(grantee, oid, 'USAGE')
      UNION ALL SELECT 'GRANT', format('%s %s', rtrim(objects, 'S'), oid::regclass), grantee, privilege FROM wanted, pg_class
        WHERE relowner = (TABLE owner) AND relpersistence <> 't' AND has_schema_privilege(relowner, relnamespace, 'USAGE')
          AND NOT CASE
            WHEN kind = 'r' AND relkind IN ('r', 'p', 'v', 'm', 'f') THEN has_table_privilege(grantee, oid, privilege)
            WHEN kind = 'S' AND relkind = 'S' THEN has_sequence_privilege(grantee, oid, privilege) END
    ) SELECT format('%s %s ON %s TO %s', form, string_agg(privilege, ', '), object, grantee::regrole)
    FROM missing GROUP BY form, object, grantee
    """

  /// The statements that make an existing role a declared one. It loses all that it was before.
  ///
  /// The parameters are the role, its group and its mark. The setting `role` gives a second login's new objects to the owner.
  private static let corrections = """
    SELECT format('ALTER ROLE %I LOGIN INHERIT NOSUPERUSER NOCREATEDB NOCREATEROLE NOREPLICATION NOBYPASSRLS', rolname)
      FROM pg_roles WHERE rolname = $1
        AND (NOT rolcanlogin OR NOT rolinherit OR rolsuper OR rolcreatedb OR rolcreaterole OR rolreplication OR rolbypassrls)
    UNION ALL SELECT format('REVOKE %s FROM %I GRANTED BY %s', roleid::regrole, $1, grantor::regrole)
      FROM pg_auth_members, pg_get_userbyid(roleid) AS held WHERE pg_get_userbyid(member) = $1 AND held <> $2
        AND (held IN ('tercet_read', 'tercet_write') OR shobj_description(member, 'pg_authid') IS DISTINCT FROM $3::text)
    UNION ALL SELECT format('GRANT %I TO %I', $2, $1) WHERE NOT EXISTS (
      SELECT FROM pg_auth_members WHERE pg_get_userbyid(member) = $1 AND pg_get_userbyid(roleid) = $2)
    UNION ALL SELECT format('ALTER ROLE %I SET role = %L', rolname, $2) FROM pg_roles
      WHERE rolname = $1 AND $3 = '\(secondLoginMark)' AND ('role=' || $2 = ANY (rolconfig)) IS NOT TRUE
    UNION ALL SELECT format('ALTER ROLE %I RESET role', rolname) FROM pg_roles
      WHERE rolname = $1 AND $3 = '\(mark)' AND shobj_description(oid, 'pg_authid') IS DISTINCT FROM $3
    UNION ALL SELECT format('COMMENT ON ROLE %I IS %L', rolname, $3)
      FROM pg_roles WHERE rolname = $1 AND shobj_description(oid, 'pg_authid') IS DISTINCT FROM $3
    """

  private let owner: String
  private let roles: [DatabaseRole]

  init(_ specification: DatabaseSpecification) {
    owner = specification.owner
    roles = specification.roles ?? []
  }

  /// Makes, changes and removes the roles themselves.
  func apply(_ connection: Connection) throws {
    let names = roles.map(\.name)
    for name in try connection.values(
      "SET lock_timeout = '1s'; SELECT rolname FROM pg_roles WHERE \(Self.isMarked)")
    where !names.contains(name) && name != owner {
      try remove(name, connection)
    }
    guard !roles.isEmpty else { return }
    let present = try connection.values("SELECT rolname FROM pg_roles")
    let missing = (DatabaseRole.Access.allCases.compactMap(\.group) + names).filter { !present.contains($0) }
    try connection.run(missing.map { "CREATE ROLE \(try connection.quoted(identifier: $0))" })
    let secondLogins = try connection.values(
      "SELECT rolname FROM pg_roles WHERE shobj_description(oid, 'pg_authid') = $1", [Self.secondLoginMark])
    for role in roles {
      try changing(role.name, connection) {
        let mark = role.access == .owner ? Self.secondLoginMark : Self.mark
        try connection.run(
          connection.values(Self.corrections, [role.name, role.access.group ?? owner, mark]))
        // An open session would go on acting as the owner.
        if role.access != .owner, secondLogins.contains(role.name) {
          try connection.endSessions(of: role.name)
        }
        let password = RolePassword(role: role.name, text: role.password)
        if try !password.matches(password.storedVerifier(connection)) { try password.set(connection) }
      }
    }
  }

  /// Changes whenever `apply` has work again.
  func snapshot(_ connection: Connection) throws -> [Connection.Row] {
    guard !roles.isEmpty else { return [] }
    return try connection.query(
      """
      SELECT rolname, xmin, ARRAY(SELECT roleid FROM pg_auth_members WHERE member = pg_authid.oid ORDER BY 1),
        (SELECT setconfig FROM pg_db_role_setting WHERE (setdatabase, setrole) = (0, pg_authid.oid))
      FROM pg_authid WHERE \(Self.isMarked) ORDER BY 1
      """)
  }

  /// The owner grants the rights. It could rename objects meanwhile, so that a superuser would grant others.
  ///
  /// - Parameter connection: to the site's database.
  func missingGrants(_ connection: Connection) throws -> [String] {
    let grants = roles.isEmpty ? [] : try connection.values(Self.grants, [owner])
    return grants.isEmpty ? [] : ["SET LOCAL ROLE \(try connection.quoted(identifier: owner))"] + grants
  }

  private func remove(_ name: String, _ connection: Connection) throws {
    let role = try connection.quoted(identifier: name)
    try changing(name, connection) { try connection.run(["ALTER ROLE \(role) NOLOGIN PASSWORD NULL"]) }
    try connection.endSessions(of: name)
    do {
      try connection.run(["DROP ROLE \(role)"])
    } catch PostgresError.queryFailed(code: "2BP01", _) {
      // The role owns something, or a grant or a policy names it. It stays, without a login.
      let groups = "tercet_read, tercet_write, \(try connection.quoted(identifier: owner))"
      try connection.run(["REVOKE \(groups) FROM \(role)", "COMMENT ON ROLE \(role) IS NULL"])
    }
  }

  /// A role can lock its own entry, with a change of its password that it never commits.
  private func changing(_ name: String, _ connection: Connection, _ change: () throws -> Void) throws {
    do {
      try change()
    } catch PostgresError.queryFailed(code: "55P03", _) {
      try connection.endSessions(of: name)
      try change()
    }
  }
}

extension Connection {
  func endSessions(of role: String) throws {
    // The second round waits for those that have not ended yet.
    for wait in ["0", "1000"] {
      _ = try values(
        "SELECT pg_terminate_backend(pid, $2) FROM pg_stat_activity WHERE usename = $1", [role, wait])
    }
  }
}
