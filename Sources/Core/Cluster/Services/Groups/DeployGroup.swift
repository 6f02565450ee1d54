public import WireFormat

/// The services that a deploy has given the same new image, or the same new database password. Their updates succeed or
/// fail as one.
///
/// A member that has replaced its tasks stays `updating`, so its failures still count, until the last member has
/// finished. When one member fails, each of the others fails by its own `failure_action`. A group with a password
/// cannot pause, because the former tasks could not log in: its logins are restored, and all members return.
///
/// A service may be in one group of each kind, and a failure then passes through it from one to the other.
public struct DeployGroup: Hashable, Sendable {
  /// The stack that was deployed, or that holds the databases.
  public var stack: String
  /// The revisions from before the deploy, oldest first. A service occurs again for each further change of a password.
  public var members: [ServiceRevision]
  /// The logins that return with the members, oldest first. Empty if the members share an image.
  public var logins: [FormerLogin] = []

  public init(stack: String, members: [ServiceRevision], logins: [FormerLogin] = []) {
    self.stack = stack
    self.members = members
    self.logins = logins
  }

  var sharesPassword: Bool { !logins.isEmpty }

  /// The revision that each member had when the group began.
  var firstRevisions: SortedMap<ServiceName, UInt64> {
    var result = SortedMap<ServiceName, UInt64>()
    for member in members.reversed() { result[member.service] = member.number }
    return result
  }

  func has(_ name: ServiceName) -> Bool { members.contains { $0.service == name } }

  func restores(_ login: FormerLogin) -> Bool {
    logins.contains { $0.database == login.database && $0.role == login.role && $0.index == login.index }
  }
}

extension DeployGroup: WireRecord {
  public static let blank = Self(stack: "", members: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &stack)
    coder.field(2, &members)
    coder.field(3, &logins)
  }
}
