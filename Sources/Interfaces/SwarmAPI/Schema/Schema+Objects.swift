extension Schema {
  /// Also a config.
  static let secret = object([
    Member("Name", .text), Member("Labels", .map), Member("Data", .text),
    Member("Templating", .object([Member("Name", .text)])), .refused("Driver", "send the content itself"),
  ])

  static let node = object([
    Member("Name", .text), Member("Labels", .map), Member("Role", .text), Member("Availability", .text),
  ])

  static let network = object([
    Member("Name", .text), Member("Driver", .text).or("overlay"), Member("Scope", .text),
    Member("Labels", .map),
    Member("CheckDuplicate", .flag).withoutEffect(), Member("Attachable", .flag).or(false).withoutEffect(),
    Member("Internal", .flag).or(false),
    Member("EnableIPv4", .flag).pointer.or(true).withoutEffect("containers have IPv4 addresses"),
    Member("EnableIPv6", .flag).or(false).withoutEffect("containers have IPv4 addresses"),
    Member("Options", .map).withoutEffect(
      "all networks share the cluster network; see `tercet network --help`"),
    Member("IPAM", addresses), .refused("Ingress", "every node publishes the ports by itself"),
  ])

  private static let addresses = object([
    Member("Driver", .text).or("default").withoutEffect(ownRange),
    Member("Options", .map).withoutEffect(ownRange),
    Member("Config", .list(pool)).withoutEffect(ownRange),
  ])

  private static let ownRange = "addresses come from the cluster network's range"

  private static let pool = object([
    Member("Subnet", .text), Member("IPRange", .text), Member("Gateway", .text),
    Member("AuxiliaryAddresses", .map),
  ])

  /// The header `X-Registry-Auth`.
  static let login = object(
    ["username", "password", "auth", "email", "serveraddress", "identitytoken"].map { Member($0, .text) })
}
