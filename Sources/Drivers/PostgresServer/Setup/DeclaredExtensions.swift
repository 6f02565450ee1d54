internal import Cluster

/// A specification's `extensions` on a primary. None is ever dropped, because tables may depend on it.
struct DeclaredExtensions {
  /// Creates or updates the extension `tercet.extension` in the schema `tercet.schema`, or else `tercet.prescribed`.
  ///
  /// Its script runs as the superuser, in schemas where the owner may have put functions, operators or domains that fit
  /// a call better than Postgres' own, or views that hide another extension's tables. PostGIS also executes the
  /// text of the database's `search_path`. So all of these are moved away meanwhile, which no other session sees. The
  /// locks keep new ones out, once the transactions that could still commit one have ended.
  private static let guardedScript = """
    DO $$
    DECLARE
      wanted text := current_setting('tercet.extension');
      target text := current_setting('tercet.schema');
      site oid := (SELECT oid FROM pg_database WHERE datname = current_database());
      aside text := gen_random_uuid();
      writers text[]; writer text; undo text[] := '{}'; settings pg_db_role_setting[];
      home record; item record; statement text; path text;
    BEGIN
      FOR round IN 1..2 LOOP
        -- A long transaction ends the attempt in the first round, in which no client waits for a lock.
        IF round = 2 THEN
          LOCK pg_namespace, pg_proc, pg_operator, pg_type, pg_extension, pg_db_role_setting IN SHARE ROW EXCLUSIVE MODE;
        END IF;
        FOR attempt IN 0..100 LOOP
          SELECT array_agg(transactionid), min('process ' || pid) INTO writers, writer FROM pg_locks
          WHERE granted AND pid IS DISTINCT FROM pg_backend_pid() AND locktype = 'transactionid'
            AND (attempt = 0 OR transactionid::text = ANY (writers));
          EXIT WHEN writers IS NULL;
          IF attempt = 100 THEN
            RAISE lock_not_available USING MESSAGE = format('the extension %s waits for the transaction of %s',
              wanted, coalesce(writer, 'pg_prepared_xacts'));
          END IF;
          PERFORM pg_sleep(0.02);
        END LOOP;
      END LOOP;
      IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = target) THEN
        EXECUTE format('CREATE SCHEMA %I AUTHORIZATION pg_database_owner', target);
      END IF;
      FOR home IN SELECT oid, nspname, aside || oid AS away FROM pg_namespace
        WHERE nspname IN (target, current_setting('tercet.prescribed'))
          OR nspname IN (SELECT btrim(string_to_table(reset_val, ','), '"') FROM pg_settings WHERE name = 'search_path')
          OR oid IN (SELECT extnamespace FROM pg_extension)
      LOOP
        EXECUTE format('CREATE SCHEMA %I', home.away);
        undo := format('DROP SCHEMA %I', home.away) || undo;
        FOR item IN SELECT * FROM (
            SELECT 'ROUTINE' AS kind, tableoid, oid, proowner AS owner FROM pg_proc WHERE pronamespace = home.oid
            UNION ALL SELECT 'OPERATOR', tableoid, oid, oprowner FROM pg_operator WHERE oprnamespace = home.oid
            UNION ALL SELECT 'DOMAIN', tableoid, oid, typowner FROM pg_type WHERE typnamespace = home.oid AND typtype = 'd'
            UNION ALL SELECT 'TABLE', tableoid, oid, relowner FROM pg_class
              WHERE relnamespace = home.oid AND relkind IN ('r', 'p', 'v', 'm', 'f') AND relname IN (
                SELECT relname FROM pg_class JOIN pg_depend ON (classid, objid, deptype) = (pg_class.tableoid, oid, 'e'))
          ) AS found WHERE owner NOT IN (SELECT oid FROM pg_roles WHERE rolsuper)
        LOOP
          EXECUTE format('ALTER %s %s SET SCHEMA %I', item.kind,
            (pg_identify_object(item.tableoid, item.oid, 0)).identity, home.away);
          undo := format('ALTER %s %s SET SCHEMA %I', item.kind,
            (pg_identify_object(item.tableoid, item.oid, 0)).identity, home.nspname) || undo;
        END LOOP;
      END LOOP;
      WITH taken AS (DELETE FROM pg_db_role_setting WHERE setdatabase = site RETURNING pg_db_role_setting AS entry)
        SELECT array_agg(entry) INTO settings FROM taken;

      EXECUTE format(CASE WHEN current_setting('tercet.updates')::boolean THEN 'ALTER EXTENSION %I UPDATE'
        ELSE 'CREATE EXTENSION IF NOT EXISTS %I SCHEMA %I CASCADE' END, wanted, target);

      SET search_path = pg_catalog;
      -- A script that extends the database's search path has extended this session's instead.
      DELETE FROM pg_db_role_setting WHERE setdatabase = site;
      IF FOUND AND NOT current_setting('tercet.updates')::boolean THEN
        SELECT concat_ws(', ',
            coalesce((SELECT substr(entry, 13) FROM unnest(settings), unnest(setconfig) AS entry
              WHERE setrole = 0 AND entry ^@ 'search_path='), '"$user", public'),
            (SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = wanted))
          INTO path;
      END IF;
      INSERT INTO pg_db_role_setting SELECT * FROM unnest(settings);
      FOREACH statement IN ARRAY undo LOOP EXECUTE statement; END LOOP;
      IF path IS NOT NULL THEN
        EXECUTE format('SELECT set_config(''search_path'', %L, true); ALTER DATABASE %I SET search_path FROM CURRENT; '
          'SET search_path = pg_catalog', path, current_database());
      END IF;
    END $$
    """

  /// The statements that let the owner dump and import the extensions in `$1` and those that they require. It may write
  /// only PostGIS' tables: others, such as a scheduler's, tell a superuser's process what to run. Everything goes to
  /// `pg_database_owner`, which keeps it through `DROP OWNED` and a change of the owner.
  private static let grants = """
    WITH RECURSIVE used (oid) AS (
      SELECT oid FROM pg_extension WHERE extname = ANY (string_to_array($1, ','))
      UNION SELECT refobjid FROM used JOIN pg_depend ON objid = oid
        WHERE classid = 'pg_extension'::regclass AND refclassid = classid
    ) SELECT CASE WHEN nspowner = datdba THEN format('ALTER SCHEMA %I OWNER TO pg_database_owner', nspname)
        WHEN NOT has_schema_privilege(datdba, extnamespace, 'USAGE')
        THEN format('GRANT USAGE ON SCHEMA %I TO pg_database_owner', nspname) END
      FROM used JOIN pg_extension USING (oid) JOIN pg_namespace ON pg_namespace.oid = extnamespace, pg_database
      WHERE datname = current_database() AND datdba <> 'postgres'::regrole
    UNION SELECT format('GRANT %s ON %s TO pg_database_owner', privilege, pg_class.oid::regclass)
      FROM used JOIN pg_extension USING (oid) JOIN pg_class ON pg_class.oid = ANY (extconfig || ARRAY(
          SELECT seqrelid FROM pg_sequence JOIN pg_depend ON classid = 'pg_class'::regclass AND objid = seqrelid
          WHERE refobjid = ANY (extconfig))),
        string_to_table(CASE WHEN extname !~ '^(postgis|address_standardizer)' THEN 'SELECT'
          WHEN relkind = 'S' THEN 'SELECT UPDATE' ELSE 'SELECT INSERT UPDATE DELETE' END, ' ') AS privilege
      WHERE NOT has_table_privilege('pg_database_owner', pg_class.oid, privilege)
    """

  private let extensions: [DatabaseExtension]

  init(_ specification: DatabaseSpecification) { extensions = specification.extensions ?? [] }

  func missing(_ connection: Connection) throws -> [DatabaseExtension] {
    let present = try connection.values("SELECT extname FROM pg_extension")
    return extensions.filter { !present.contains($0.name) }
  }

  /// Creates an extension unless it exists, and first those that it requires.
  ///
  /// - Parameter connect: opens a session in the site's database, with a search path.
  func create(
    _ entry: DatabaseExtension, on node: String, for dependents: [String] = [],
    connect: (String) throws -> Connection
  ) throws {
    let field = "the extension \(entry.name)"
    let catalog = try connect("pg_catalog")
    let rows = try catalog.query(
      """
      SELECT installed_version, schema, array_to_string(requires, ',') FROM pg_available_extensions
        JOIN pg_available_extension_versions USING (name) WHERE name = $1 AND version = default_version
      """, [entry.name], within: .seconds(30))
    guard let row = rows.first else {
      throw PostgresError.invalid(
        field: field, reason: "is not installed on \(node); install its package on both nodes")
    }
    guard row[0] == nil, !dependents.contains(entry.name) else { return }
    let schema = (row[1] == nil ? entry.schema : nil) ?? "public"
    for name in (row[2] ?? "").split(separator: ",").map(String.init) {
      let required = extensions.first { $0.name == name } ?? DatabaseExtension(name: name, schema: schema)
      try create(required, on: node, for: dependents + [entry.name], connect: connect)
    }
    try Self.runScript(
      of: entry.name, in: schema, prescribed: row[1] ?? "", isUpdate: false, connect: connect)
  }

  /// - Parameter prescribed: the schema that a new extension's control file names.
  static func runScript(
    of name: String, in schema: String, prescribed: String = "", isUpdate: Bool,
    connect: (String) throws -> Connection
  ) throws {
    // postgis_topology returns to the session's first search path, and has to find PostGIS there.
    let path = try connect("pg_catalog").values(
      "SELECT nspname FROM pg_namespace WHERE oid IN (SELECT extnamespace FROM pg_extension) ORDER BY oid"
    ).filter(isValidName)
    let connection = try connect(path.map { "\"\($0)\"" }.joined(separator: ","))
    let arguments = try [
      ("extension", name), ("schema", schema), ("prescribed", prescribed), ("updates", "\(isUpdate)"),
    ].map {
      "SET tercet.\($0) = \(try connection.quoted(literal: $1))"
    }
    do {
      try connection.run(["SET search_path = pg_catalog"] + arguments + [guardedScript])
    } catch PostgresError.queryFailed(let code, let message) {
      let brief = String(message.split(separator: " CONTEXT:  ").first ?? "")
      if code == "55P03" { throw PostgresError.queryFailed(code: code, message: brief) }
      throw PostgresError.invalid(
        field: "the extension \(name)",
        reason: "cannot be \(isUpdate ? "updated" : "created"): \(quoting: printable(brief))")
    }
  }

  func missingGrants(_ connection: Connection) throws -> [String] {
    try connection.values(Self.grants, [extensions.map(\.name).joined(separator: ",")])
  }
}
