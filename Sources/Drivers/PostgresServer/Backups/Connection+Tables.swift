package import Cluster

extension Connection {
  /// Reads the first page of each table in a restored database, and describes the first that is damaged or missing.
  ///
  /// `currtid2` reads the page without planning a query on the table. The planner would evaluate the functions in its
  /// indexes, which are the owner's, as the superuser.
  package func firstUnreadableTable() throws -> FailureText? {
    let tables = try query(
      "SELECT oid::regclass FROM pg_class WHERE relkind IN ('r', 'm') AND relispopulated AND relpersistence <> 't'",
      within: .seconds(600))
    for case let table? in tables.map({ $0[0] }) {
      do {
        _ = try query("SELECT currtid2($1, '(0,1)')", [table], within: .seconds(600))
      } catch PostgresError.queryFailed(code: "22023", _) {
        // An empty table has no first page.
      } catch PostgresError.queryFailed(_, let message) {
        return "the restored table \(table) cannot be read: \(quoting: message)"
      }
    }
    return nil
  }
}
