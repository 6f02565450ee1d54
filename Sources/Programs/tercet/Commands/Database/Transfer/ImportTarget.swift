import Cluster
import Foundation

/// The parts of a database that an import must take as they are, because it runs with the owner's rights alone.
struct ImportTarget: Decodable, Sendable {
  /// The superuser's extensions, with their schemas.
  var provided: [String: String]
  /// Those among them with tables that the owner cannot fill.
  var closed: [String]
  var readOnly: [DumpFilter.Relation]
  /// The extensions that the owner may create.
  var trusted: [String]
  /// The schemas that are not the owner's own.
  var schemas: [String]
  /// The arguments of `DatabaseLocale(provider:name:)`.
  var locale: [String]

  /// Administrators' tools, which hold no data and are in many dumps that do not need them.
  private static let tools: Set = [
    "adminpack", "amcheck", "pageinspect", "pg_buffercache", "pg_freespacemap", "pg_prewarm", "pg_repack",
    "pg_stat_kcache", "pg_stat_statements", "pg_visibility", "pg_walinspect", "pgrowlocks", "pgstattuple",
  ]

  private static let query = """
    SELECT json_build_object(
      'provided', (SELECT coalesce(json_object_agg(extname, nspname), '{}') FROM pg_extension, pg_namespace n
        WHERE n.oid = extnamespace AND pg_get_userbyid(extowner) <> current_user),
      'closed', ARRAY(SELECT extname FROM pg_extension, unnest(extconfig) AS data
        WHERE NOT has_table_privilege(data, 'UPDATE')),
      'readOnly', ARRAY(SELECT json_build_object('schema', nspname, 'name', relname, 'identity', format('%I.%I', nspname, relname))
        FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
          JOIN pg_depend ON (classid, objid, deptype) = (c.tableoid, c.oid, 'e')
        WHERE NOT has_table_privilege(c.oid, CASE relkind WHEN 'S' THEN 'UPDATE' ELSE 'INSERT' END)),
      'trusted', ARRAY(SELECT name FROM pg_available_extension_versions JOIN pg_available_extensions USING (name)
        WHERE version = default_version AND (trusted OR NOT superuser OR current_setting('is_superuser')::boolean)),
      'schemas', ARRAY(SELECT nspname FROM pg_namespace WHERE pg_get_userbyid(nspowner) <> current_user),
      'locale', (SELECT ARRAY[provider, name] FROM (\(DatabaseLocale.query)) AS locale (provider, name)))
    """

  /// Drops all that the owner has, also its rows in extensions' tables. The default privileges of `roles` stay.
  static let clearing = """
    DO $$ DECLARE
      statement text;
      grants text[] := ARRAY(
        SELECT format('ALTER DEFAULT PRIVILEGES GRANT %s ON %s TO %s', privilege_type,
          CASE defaclobjtype WHEN 'r' THEN 'TABLES' WHEN 'S' THEN 'SEQUENCES' ELSE 'SCHEMAS' END, grantee::regrole)
        FROM pg_default_acl, aclexplode(defaclacl)
        WHERE pg_get_userbyid(defaclrole) = current_user AND defaclnamespace = 0 AND defaclobjtype IN ('r', 'S', 'n')
          AND pg_get_userbyid(grantee) IN ('tercet_read', 'tercet_write'));
    BEGIN
      DROP OWNED BY CURRENT_USER;
      FOREACH statement IN ARRAY grants || ARRAY(
        SELECT format('DELETE FROM %s %s', data::regclass, condition)
        FROM pg_extension, unnest(extconfig, extcondition) AS config (data, condition)
        WHERE has_table_privilege('pg_database_owner', data, 'DELETE') ORDER BY data DESC)
      LOOP EXECUTE statement; END LOOP;
    END $$
    """

  static func read(_ postgres: PostgresClient) async throws -> ImportTarget {
    try JSONDecoder().decode(Self.self, from: Data(try await postgres.value(query).utf8))
  }

  func omits(_ subject: DumpPreamble.Subject) -> Bool {
    switch subject {
    case .schema(let name): schemas.contains(name) || name == "public"
    case .extension(let name): provided[name] != nil || !trusted.contains(name)
    case .extensionComment: true
    }
  }

  /// Returns a warning for each extension that is left out or may not be filled.
  ///
  /// - Throws: `CommandFailure` if the dump needs extensions that the owner cannot create.
  func check(_ extensions: [DatabaseExtension], for database: DatabaseSpecification) throws -> [String] {
    var warnings = [String]()
    var missing = [String]()
    let key = "`extensions` of \(database.name) in the stack file"
    for entry in extensions {
      let name = entry.name
      let schema = entry.schema ?? "public"
      let declaration =
        ["public", "pg_catalog"].contains(schema) ? name : "{name: \(name), schema: \(schema)}"
      if let present = provided[name] {
        if present != schema, !Self.tools.contains(name) {
          warnings.append(
            "the dump expects the extension \(name) in the schema \(schema), not \(present); if it fails for that, "
              + "remove \(database.name) and deploy it with \(declaration)")
        } else if closed.contains(name), database.extensions?.contains(where: { $0.name == name }) != true {
          warnings.append("the owner cannot fill the tables of the extension \(name); add it to \(key)")
        }
      } else if !trusted.contains(name), Self.tools.contains(name) {
        warnings.append("the extension \(name) is left out; to have it, add it to \(key)")
      } else if !trusted.contains(name) {
        missing.append(declaration)
      }
    }
    guard !missing.isEmpty else { return warnings }
    throw CommandFailure(
      .error,
      "the dump needs extensions that its owner cannot create: add [\(missing.joined(separator: ", "))] to \(key), "
        + "and deploy")
  }

  /// Nil if text keeps its order.
  func orderWarning(from source: DatabaseLocale?, to database: String) -> String? {
    let own = DatabaseLocale(provider: locale.first ?? "", name: locale.last ?? "")
    let order = "\(database) sorts it by \(own)" + (own == .codePoints ? " (Zebra before apple)" : "")
    guard let source else {
      return "the order of text may change: this dump does not tell its locale, and \(order)"
    }
    guard source != own else { return nil }
    return "the order of text changes: the source sorts it by \(source), and \(order). To keep it, run "
      + "`tercet db remove \(database)` and deploy it with `locale: \(source)`"
  }
}
