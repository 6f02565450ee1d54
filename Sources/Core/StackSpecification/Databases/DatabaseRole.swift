/// An entry of a database's `roles`: a login besides the owner's.
public struct DatabaseRole: Hashable, Codable, Sendable {
  /// Its rights on the owner's tables, present and future.
  public enum Access: String, Hashable, Codable, Sendable, CaseIterable {
    case read, write
    /// A second login of the owner: its sessions act as the owner.
    case owner

    /// The role that holds these rights for its members; nil if that is the owner.
    public var group: String? { self == .owner ? nil : "tercet_" + rawValue }
  }

  public var name: String
  public var access: Access
  public var password: String
  /// The full name of the secret that the password comes from.
  public var passwordSecret: String?

  public init(name: String, access: Access, password: String = "") {
    self.name = name
    self.access = access
    self.password = password
  }

  /// Why it is invalid in a database of this owner; nil if it is valid.
  public func diagnostic(besideOwner owner: String) -> String? {
    guard isValidName(name), !name.hasPrefix("pg_"), !name.hasPrefix("tercet_"),
      !["postgres", "public", "none"].contains(name)
    else { return "`\(name)` cannot be a role's name" }
    if name == owner { return "the role \(name) is the owner" }
    if Access.allCases.contains(where: { $0.group == owner }) {
      return "further roles need the owner's name, \(owner), for their group"
    }
    return password.utf8.contains(0) ? "the password of the role \(name) holds a null character" : nil
  }
}
