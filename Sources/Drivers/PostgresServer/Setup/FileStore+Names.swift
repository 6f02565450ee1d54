internal import Cluster

extension FileStore {
  /// The role that every store's login is a member of. `pg_hba.conf` has no patterns before Postgres 16, and has to
  /// reject the logins in restored data, whose names the specification does not have.
  static let loginGroup = prefix + "logins"

  /// The volume's key, as far as the name of its store shows it; nil for the name of another database.
  static func key(inName name: String) -> String? {
    guard name.hasPrefix(prefix) else { return nil }
    let rest = name.dropFirst(prefix.count)
    return rest.lastIndex(of: "_").map { String(rest[..<$0]) }
  }

  /// How a message names the store.
  var subject: String { "shared volume \(Self.key(inName: name) ?? name)" }
}

extension DatabaseSpecification {
  /// The stores that are to exist.
  var liveStores: [FileStore] { (fileStores ?? []).filter { !$0.isDeleted } }
}
