public import WireFormat

/// The Postgres database that holds a shared volume's file system. It is on the site's server beside the site's own
/// database, so it has the same replication and backups, and the site's roles cannot reach it.
public struct FileStore: Hashable, Sendable {
  /// Every database and role of a store has a name with this prefix.
  public static let prefix = "tercet_volume_"

  /// The name of the database, and of the role that owns it. It depends only on the volume's key in the stack file, so a
  /// copy of the data fits another stack that is deployed from the same file.
  public var name: String
  /// The only role that may connect. It changes whenever the data may have gone back in time, which locks out the mounts
  /// that hold IDs and cached blocks of the former data.
  public var login: String
  /// The store's password, empty if no mount may log in.
  public var password: String
  /// An operator has asked for the store's deletion. No other store is ever dropped from a live server.
  public var isDeleted: Bool

  public init(name: String, login: String, password: String, isDeleted: Bool = false) {
    self.name = name
    self.login = login
    self.password = password
    self.isDeleted = isDeleted
  }
}

extension FileStore: WireRecord {
  public static let blank = Self(name: "", login: "", password: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &login)
    coder.field(3, &password)
    coder.field(4, &isDeleted)
  }
}
