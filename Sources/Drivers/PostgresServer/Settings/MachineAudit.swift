internal import Cluster

/// Has a server try all that its database needs from the machine: `DatabaseObservation.dependencies`. The catalogs are
/// replicated, so both servers try the same.
enum MachineAudit {
  /// Each row has a dependency and its proof: a statement that gives its version, and fails or gives NULL without it.
  /// Only a superuser can name a library. The owner can make any number of the later kinds.
  private static let query = #"""
    WITH setting (name, value) AS (
      SELECT lower(name), setting FROM pg_file_settings
      UNION SELECT lower(split_part(entry, '=', 1)), split_part(entry, '=', 2)
        FROM pg_db_role_setting, unnest(setconfig) AS entry
    ), library (file) AS (
      SELECT probin FROM pg_proc WHERE oid >= 16384 AND probin IS NOT NULL
      UNION SELECT btrim(string_to_table(value, ','), ' "') FROM setting
        WHERE name IN ('shared_preload_libraries', 'session_preload_libraries')
    ), search (is_own, file) AS (
      SELECT DISTINCT dictionary.oid >= 16384, option[2] || CASE option[1]
          WHEN 'stopwords' THEN '.stop' WHEN 'afffile' THEN '.affix' WHEN 'synonyms' THEN '.syn'
          WHEN 'rules' THEN '.rules' ELSE CASE tmplname WHEN 'thesaurus' THEN '.ths' ELSE '.dict' END END
      FROM pg_ts_dict AS dictionary JOIN pg_ts_template ON pg_ts_template.oid = dicttemplate,
        regexp_matches(dictinitoption, '(stopwords|afffile|synonyms|rules|dictfile) = ''?([a-z0-9_]+)', 'g') AS option
    ), need (rank, name, proof) AS (
      SELECT 0, 'ICU', format('SELECT pg_collation_actual_version(%s)', oid) FROM pg_collation
        WHERE collname = 'und-x-icu' AND collnamespace = 'pg_catalog'::regnamespace
      UNION SELECT 1, 'the extension ' || extname,
          format('SELECT max(coalesce(default_version, ''?'')) FROM pg_available_extensions WHERE name = %L', extname)
        FROM pg_extension WHERE extname <> 'plpgsql'
      UNION SELECT 2, 'the library ' || replace(file, '$libdir/', ''), format('LOAD %L', replace(file, '$libdir/', ''))
        FROM library WHERE file <> ''
      UNION SELECT 3, 'the locale ' || collcollate, format('SELECT upper(''a'' COLLATE %s)', min(oid)::regcollation)
        FROM pg_collation WHERE collprovider = 'c'
          AND oid IN (SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_collation'::regclass)
        GROUP BY collcollate, collctype
      UNION SELECT 4, format('the value %s of %s', value, name), format('SELECT set_config(%L, %L, true) IS NULL', name, value)
        FROM setting WHERE name IN ('lc_monetary', 'lc_numeric', 'lc_time', 'timezone') AND value <> 'UTC'
      UNION SELECT 5, CASE WHEN is_own THEN 'the text search file ' || file ELSE 'Postgres'' own stop words' END,
          format('SELECT ''checksum '' || left(encode(sha256(string_agg(pg_read_binary_file(path), NULL)), ''hex''), 8) '
            'FROM unnest(%L::text[]) AS path', array_agg(setting || '/tsearch_data/' || file ORDER BY file))
        FROM search, pg_config WHERE name = 'SHAREDIR' GROUP BY 2
    ) SELECT name, CASE WHEN rank = 2 AND proof IN (
        -- No timeout ends the wait for a stalled file, and each further attempt would use up a connection.
        SELECT query FROM pg_stat_get_activity(NULL) WHERE state = 'active' AND usesysid = 'postgres'::regrole
      ) THEN 'SELECT NULL' ELSE proof END
    FROM need ORDER BY rank, name LIMIT 500
    """#

  /// A file that is missing or unreadable, and a locale or a time zone that the machine does not know.
  private static let lacks = ["58", "42501", "42809", "22023"]
  /// Postgres has no SQLSTATE of their own for these.
  private static let unloadable = ["could not load library", "incompatible library"]

  /// Postgres gives no version for `C.UTF-8`, and other locales need not be installed, so the system is asked.
  static func glibc() async -> Setting? {
    // `glibc 2.36`
    let output = try? await Tools(binaries: "/usr/bin", owner: nil).run(
      "getconf", ["GNU_LIBC_VERSION"], in: "/")
    return output?.split(whereSeparator: \.isWhitespace).last.map { Setting("glibc", String($0)) }
  }

  /// - Parameter connection: to the site's database. It keeps the libraries, so it must not be used again.
  static func dependencies(_ connection: Connection) throws -> [Setting] {
    try connection.query("SET statement_timeout = '2s'; " + query).compactMap { row in
      let name = printable(row[0] ?? "", limit: 100)
      do {
        return Setting(name, try connection.query(row[1] ?? "").first.map { $0[0] ?? "" } ?? "present")
      } catch PostgresError.queryFailed(let code, let message) where !code.hasPrefix("57") {
        // Otherwise it was dropped meanwhile, or is a library that refuses this way of loading.
        let isMissing = lacks.contains { code.hasPrefix($0) } || unloadable.contains { message.contains($0) }
        return isMissing ? Setting(name, "") : nil
      }
    }
  }
}
