import Timing

// Validation of a database. It runs when a stack is deployed, so that an accepted specification cannot fail a
// promotion later. The stack file reader and the Postgres driver use the same rules and messages.

extension DatabaseSpecification {
  /// Why the specification is invalid; nil if it is valid, although Postgres may still reject it.
  public var diagnostic: String? {
    if ["template0", "template1"].contains(name) {
      return "\(name) is the name of one of Postgres' templates"
    }
    if let reason = Self.diagnostic(aboutOwner: owner) { return reason }
    if password.utf8.contains(0) { return "its password holds a null character" }
    if let reason = parameters.lazy.compactMap(DatabaseParameters.diagnostic).first { return reason }
    if let backupDiagnostic { return backupDiagnostic }
    if let network = clientNetworks.first(where: { !isNetwork($0) }) {
      return "`\(network)` is not a network in CIDR form, such as 10.0.0.0/8 or fd00::/8"
    }
    if let relaxAfter, relaxAfter <= .zero || relaxAfter > .seconds(366 * 86_400) {
      return "the time after which its primary commits alone must be above 0 and at most a year"
    }
    return setupDiagnostic
  }

  private var setupDiagnostic: String? {
    for names in [extensions?.map(\.name), roles?.map(\.name)].compactMap(\.self)
    where names.count > 100 || Set(names).count < names.count {
      return "it may have 100 extensions and 100 roles, each named once"
    }
    if let reason = extensions?.compactMap(\.diagnostic).first { return reason }
    if let reason = roles?.compactMap({ $0.diagnostic(besideOwner: owner) }).first { return reason }
    guard let locale else { return nil }
    if name == "postgres" { return "a database called postgres cannot have a locale" }
    return DatabaseLocale(locale) == nil ? "`\(locale)` is not a valid locale" : nil
  }

  /// Why a role cannot own a database, as a sentence.
  public static func diagnostic(aboutOwner owner: String) -> String? {
    guard 1...63 ~= owner.utf8.count, !owner.utf8.contains(0), !owner.hasPrefix("pg_"),
      !["postgres", "tercet_replication"].contains(owner)
    else { return "`\(owner)` cannot own a database" }
    return nil
  }
}

/// Whether a text is a network of IPv4 or IPv6 addresses with the length of its prefix, such as `10.0.0.0/8`.
///
/// Stored stacks may have leading zeros and `-0`, which `IPPrefix` refuses. They are rewritten first, so that a
/// log replays as it was applied.
public func isNetwork(_ text: String) -> Bool {
  func decimal(_ number: Substring) -> String {
    number.utf8.count <= 3 && number.allSatisfy(\.isNumber) ? Int(number).map { String($0) } ?? "" : ""
  }
  func group(_ group: Substring) -> String { ["-0", "-00", "-000"].contains(group) ? "0" : String(group) }
  let parts = text.split(separator: "/", omittingEmptySubsequences: false)
  guard parts.count == 2 else { return false }
  let isIPv6 = parts[0].contains(":")
  let separator: Character = isIPv6 ? ":" : "."
  let numbers = parts[0].split(separator: separator, omittingEmptySubsequences: false)
  let host = numbers.map { isIPv6 ? group($0) : decimal($0) }.joined(separator: String(separator))
  return IPPrefix(host + "/" + decimal(parts[1])) != nil
}
