internal import Cluster

/// Finds objects, and settings of roles and databases, that weaken a guarantee. They belong to their owners,
/// so the manager only reports the statement that undoes them.
enum CatalogAudit {
  /// The maximum number of findings of each kind.
  private static let limit = 5

  /// Each row has a kind, a subject and a statement, which Postgres has quoted.
  private static let query = """
    SET statement_timeout = '1s';
    (SELECT name, format('%s = %s is set for %s', name, value, scope), format('ALTER %s RESET %s', target, name)
      FROM pg_db_role_setting, unnest(setconfig) AS entry, lower(split_part(entry, '=', 1)) AS name,
        split_part(entry, '=', 2) AS value,
        LATERAL (SELECT (SELECT quote_ident(datname) FROM pg_database WHERE oid = setdatabase),
          nullif(setrole, 0)::regrole::text) AS names (db, who),
        coalesce(nullif(concat_ws(' in ', 'role ' || who, 'database ' || db), ''), 'all roles') AS scope,
        coalesce('ROLE ' || who || coalesce(' IN DATABASE ' || db, ''), 'DATABASE ' || db, 'ROLE ALL') AS target
      WHERE CASE name
        WHEN 'synchronous_commit' THEN lower(value) NOT IN ('on', 'true', 'yes', '1', 'remote_apply')
        WHEN 'lc_messages' THEN value !~* '^(c|posix|en|)([_.]|$)'
        WHEN 'default_transaction_read_only' THEN value::boolean AND EXISTS (
          SELECT FROM pg_database
          WHERE datname = current_database() AND setdatabase IN (0, oid) AND setrole IN (0, datdba))
        END
      ORDER BY name DESC, scope LIMIT \(limit))
    UNION ALL (SELECT 'closed', 'the database', format('ALTER DATABASE %I CONNECTION LIMIT -1', datname)
      FROM pg_database WHERE datname = current_database() AND datconnlimit = 0)
    UNION ALL (SELECT 'closed', format('the owner %I', rolname), format('ALTER ROLE %I LOGIN CONNECTION LIMIT -1', rolname)
      FROM pg_roles WHERE oid = (SELECT datdba FROM pg_database WHERE datname = current_database())
        AND (NOT rolcanlogin OR rolconnlimit = 0))
    UNION ALL (SELECT 'closed', format('the owner %I, whose password has expired,', rolname),
        format('ALTER ROLE %I VALID UNTIL ''infinity''', rolname)
      FROM pg_roles WHERE oid = (SELECT datdba FROM pg_database WHERE datname = current_database())
        AND rolvaliduntil < now())
    UNION ALL (SELECT 'closed', format('the owner %s', datdba::regrole),
        format('GRANT CONNECT ON DATABASE %I TO %s', datname, datdba::regrole)
      FROM pg_database WHERE datname = current_database() AND NOT has_database_privilege(datdba, oid, 'CONNECT'))
    UNION ALL (SELECT 'tablespace', quote_ident(spcname),
        format('ALTER TABLE ALL IN TABLESPACE %I SET TABLESPACE pg_default', spcname)
      FROM pg_tablespace WHERE spcname NOT IN ('pg_default', 'pg_global') ORDER BY 2 LIMIT \(limit))
    UNION ALL (SELECT 'collation', oid::regcollation::text,
        format('ALTER COLLATION %s REFRESH VERSION', oid::regcollation)
      FROM pg_collation WHERE CASE WHEN oid IN (SELECT unnest(indcollation) FROM pg_index) AND collversion IS NOT NULL
        THEN collversion <> pg_collation_actual_version(oid) END
      ORDER BY 2 LIMIT \(limit))
    UNION ALL (SELECT 'collation', 'of the database', format('ALTER DATABASE %I REFRESH COLLATION VERSION', datname)
      FROM pg_database WHERE CASE WHEN datname = current_database()
        THEN datcollversion <> pg_database_collation_actual_version(oid) END)
    UNION ALL (SELECT 'unlogged', oid::regclass::text, format('ALTER TABLE %s SET LOGGED', oid::regclass)
      FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r' AND NOT EXISTS (
        SELECT FROM pg_description
        WHERE objoid = pg_class.oid AND classoid = 'pg_class'::regclass AND objsubid = 0
          AND description LIKE '%tercet:disposable%')
      ORDER BY 2 LIMIT \(limit))
    """

  /// - Parameter connection: to the site's database.
  static func findings(_ connection: Connection) throws -> [ServerFinding] {
    try connection.query(query).map { row in
      let subject = printable(row[1] ?? "")
      let statement = printable(row[2] ?? "")
      return switch row[0] {
      case "closed":
        ServerFinding(.closed, "\(subject) is allowed no connections; run `\(statement)`")
      case "tablespace":
        ServerFinding(
          .tablespace,
          "the tablespace \(subject) is not supported, and backups made with it may not restore; empty it with "
            + "`\(statement)` and the same for INDEX, then run `DROP TABLESPACE \(subject)`")
      case "collation":
        ServerFinding(
          .collation,
          "the collation \(subject) has another version than its indexes were built with, so queries can miss rows; "
            + "rebuild those indexes with REINDEX, then run `\(statement)`")
      case "unlogged":
        ServerFinding(
          .unlogged,
          "the unlogged table \(subject) is emptied by a crash, a switchover or a restore; run `\(statement)`, or "
            + "accept that with `COMMENT ON TABLE \(subject) IS 'tercet:disposable'`")
      case "synchronous_commit":
        ServerFinding(.setting, "\(subject), so a failover can lose acknowledged commits; run `\(statement)`")
      case "lc_messages":
        ServerFinding(
          .setting, "\(subject), so cancelled commits go unnoticed in the log; run `\(statement)`")
      default:
        ServerFinding(.setting, "\(subject), so the owner's sessions cannot write; run `\(statement)`")
      }
    }
  }
}

/// A user's text, such as a table's name, without control characters and cut to a number of characters.
func printable(_ text: String, limit: Int = 400) -> String {
  String(
    text.unicodeScalars.prefix(limit).map {
      [.control, .format].contains($0.properties.generalCategory) ? "?" : Character($0)
    })
}
