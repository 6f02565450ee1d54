public import WireFormat

/// A database login with a password that has been replaced or removed, while kept revisions of services still have it.
///
/// Postgres has one password for a role, so a new one applies before any task has proven it. Until the services have moved
/// to it, their `DeployGroup` can restore this login. Afterwards, no service may return to a revision with this password.
public struct FormerLogin: Hashable, Sendable {
  public var database: String
  /// The owner is a role of its own name here.
  public var role: DatabaseRole
  /// The entry that ended it.
  var index: UInt64 = 0
  /// The secret that the password came from, and the stack that defined it.
  var secret: SecretDefinition?
  var secretStack: String?
  /// The revisions that contain the password.
  var holders: [ServiceRevision] = []
  /// The revisions that return with this login. From `FeatureLevel.groupsUpdates` the state has them in a group instead.
  public var returningRevisions: [ServiceRevision] = []
}

extension FormerLogin: WireRecord {
  public static let blank = Self(database: "", role: .blank)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &database)
    coder.field(2, &role)
    coder.field(3, &secret)
    coder.field(4, &secretStack)
    coder.field(5, &holders)
    coder.field(6, &returningRevisions)
    coder.field(7, &index)
  }
}

extension DatabaseSpecification {
  /// The owner and the roles.
  public var logins: [DatabaseRole] {
    var first = DatabaseRole(name: owner, access: .owner, password: password)
    first.passwordSecret = passwordSecret
    return [first] + (roles ?? [])
  }

  /// Empty if the role has none, or does not exist.
  public func password(of role: String) -> String { logins.first { $0.name == role }?.password ?? "" }

  /// A role that still exists keeps its access.
  mutating func restore(_ login: DatabaseRole) {
    guard login.name != owner else {
      password = login.password
      passwordSecret = login.passwordSecret
      return
    }
    var role = login
    role.access = roles?.first { $0.name == login.name }?.access ?? login.access
    roles = ((roles ?? []).filter { $0.name != login.name } + [role]).sorted { $0.name < $1.name }
  }
}
