// A copy cannot put a tablespace where the primary has it: the old data may be there, or the directory be missing.

extension DatabaseDirectory {
  private var tablespaces: String { path + "/tablespaces" }

  /// The options with which `pg_basebackup` puts each of a primary's tablespaces into a new directory.
  ///
  /// - Parameter parent: of these directories; nil for this database's own.
  func tablespaceMappings(
    of primary: [ServerSettings.ConnectionParameter], in parent: String? = nil, owner: Owner?
  ) throws -> [String] {
    // A primary that is out of ordinary connections can still be copied, and most have no tablespace.
    let rows = try? Connection(primary + [("dbname", "postgres")], within: .seconds(5)).query(
      "SELECT oid, location FROM pg_tablespace, pg_tablespace_location(oid) AS location WHERE location LIKE '/%'"
    )
    guard let rows, !rows.isEmpty else { return [] }
    if parent == nil { try Directory.make(tablespaces, mode: 0o755, owner: nil) }
    return try rows.map { row in
      let target = "\(parent ?? tablespaces)/\(row[0].flatMap { UInt32($0) } ?? 0)-\(timestamp())"
      try Directory.make(target, mode: 0o700, owner: owner)
      return "--tablespace-mapping="
        + [row[1] ?? "", target].map { $0.replacing("=", with: "\\=") }.joined(separator: "=")
    }
  }

  /// Removes the mapped tablespaces to which no data directory of this database links.
  func removeUnusedTablespaces() throws {
    let mapped = Directory.names(in: tablespaces)
    guard !mapped.isEmpty else { return }
    let links = Directory.names(in: path).flatMap { part in
      Directory.names(in: "\(path)/\(part)/pg_tblspc").map { "\(path)/\(part)/pg_tblspc/\($0)" }
    }
    // `stat` follows the links.
    let used = links.compactMap { FileState($0)?.inode }
    for name in mapped {
      guard let inode = FileState(tablespaces + "/" + name)?.inode, !used.contains(inode) else { continue }
      try Directory.remove(tablespaces + "/" + name)
    }
  }
}
