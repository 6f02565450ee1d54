package import Cluster

/// An extension whose version in the database is not the default of its files.
package struct ExtensionUpdate: Sendable {
  package let name: String
  package let from: String
  package let to: String
  package var failure: FailureText?
}

extension Housekeeper {
  /// The last column marks an extension whose objects belong to another role. The superuser must not run its scripts.
  private static let outdated = """
    SELECT name, extversion, default_version, nspname, NOT rolsuper AND NOT superuser
    FROM pg_available_extensions JOIN pg_available_extension_versions USING (name) JOIN pg_extension ON extname = name
      JOIN pg_namespace ON pg_namespace.oid = extnamespace JOIN pg_roles ON pg_roles.oid = extowner
    WHERE version = default_version AND version <> extversion ORDER BY pg_extension.oid
    """

  func extensionUpdates(applying: Bool, _ steps: Steps) throws -> [ExtensionUpdate] {
    guard let server = ServerProcess.running(in: steps.directory.data) else {
      throw PostgresError.notRunning(database: steps.database)
    }
    let connect = { try steps.connectToSite(of: server, searchPath: $0) }
    return try connect("pg_catalog").query(Self.outdated, within: .seconds(30)).map { row in
      var update = ExtensionUpdate(name: row[0] ?? "", from: row[1] ?? "", to: row[2] ?? "")
      guard applying else { return update }
      guard row[4] == "f" else {
        update.failure =
          "its objects are not the superuser's; run `ALTER EXTENSION … UPDATE` in `tercet db psql`"
        return update
      }
      do {
        try DeclaredExtensions.runScript(of: update.name, in: row[3] ?? "", isUpdate: true, connect: connect)
      } catch {
        update.failure = "\(error)"
      }
      return update
    }
  }
}
