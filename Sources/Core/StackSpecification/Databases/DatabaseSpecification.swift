public import Cron
public import Timing

/// A database under `x-databases` in a stack file.
public struct DatabaseSpecification: Hashable, Codable, Sendable {
  /// The name is unique in the cluster, over all stacks.
  public var name: String
  /// The zones that hold a copy, the preferred primary first: one or two.
  public var zones: [String]
  /// The port of the database's server on each node: 1 to 65535. In a stack file, 0 leaves the choice to the
  /// cluster.
  public var port: Int
  /// The role that owns the database; made at the start.
  public var owner: String
  /// The owner's password; empty means that clients cannot log in with one.
  public var password: String
  /// The full name of the secret that the password comes from.
  public var passwordSecret: String?
  /// The settings in postgresql.conf, sorted by name.
  public var parameters: [Setting]
  /// Networks in CIDR form whose clients may connect with a password.
  public var clientNetworks: [String]
  /// How long a primary waits for a lost secondary before it commits alone; nil blocks writes until the
  /// secondary returns.
  public var relaxAfter: Duration?
  public var profile: DatabaseProfile?
  /// When the large objects are vacuumed; nil leaves that to autovacuum.
  public var vacuumSchedule: Schedule?
  /// The name by which services reach its primary; nil if it has none.
  public var service: ProvidedService?
  /// The backup settings, or nil if Tercet makes no backups of the database.
  public var backup: BackupSettings?
  /// The extensions, sorted by name; nil if there are none. The same holds for `roles`.
  public var extensions: [DatabaseExtension]?
  public var roles: [DatabaseRole]?
  /// A `DatabaseLocale`; nil for `C.UTF-8`.
  public var locale: String?
  /// The scope of the database's clients, or nil if every container of the cluster may connect.
  public var clientScope: ClientScope?
  /// The `scopeNetworks` that a restored copy has from its source; nil if there are none. JSON lacks them.
  public var inheritedNetworks: [String]?
  /// The file stores of the database's shared volumes; nil if there are none. The state derives them, so JSON
  /// lacks them.
  public var fileStores: [FileStore]?

  private enum CodingKeys: String, CodingKey {
    case name, zones, port, owner, password, passwordSecret, parameters, clientNetworks, relaxAfter, profile
    case vacuumSchedule, service, backup, extensions, roles, locale, clientScope
  }
}

extension DatabaseSpecification {
  public static let standardPort = 5432

  /// Whether the specification has keys that the superuser carries out inside the server.
  public var hasSetup: Bool { extensions != nil || roles != nil || locale != nil || fileStores != nil }

  public init(
    name: String, zones: [String], port: Int = 5432, owner: String, password: String = "",
    parameters: [Setting] = [], clientNetworks: [String] = [], relaxAfter: Duration? = .seconds(5)
  ) {
    self.name = name
    self.zones = zones
    self.port = port
    self.owner = owner
    self.password = password
    self.parameters = parameters
    self.clientNetworks = clientNetworks
    self.relaxAfter = relaxAfter
  }
}

/// An application whose tables get autovacuum settings of their own.
public enum DatabaseProfile: String, Hashable, Codable, Sendable, CaseIterable {
  case relstorage
}
