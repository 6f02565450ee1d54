package import Cluster

/// The contents of a server's `pg_hba.conf` and `pg_ident.conf`. A client that matches no line is refused.
package struct AccessRules: Hashable, Sendable {
  static let hostFile = "pg_hba.conf"
  static let fileNames = [hostFile, "pg_ident.conf"]

  /// The site's database.
  package var database: String
  var usesTLS: Bool
  /// System users who may become the superuser through the server's socket.
  var localUsers: [String]
  /// Nodes whose servers may replicate.
  package var members: [String]
  /// Networks in CIDR form whose clients log in with a password.
  var clientNetworks: [String]
  /// The stores whose current login may connect.
  package var fileStores: [FileStore] = []

  package init(
    database: String, usesTLS: Bool, localUsers: [String], members: [String], clientNetworks: [String]
  ) {
    self.database = database
    self.usesTLS = usesTLS
    self.localUsers = localUsers
    self.members = members
    self.clientNetworks = clientNetworks
  }

  /// The sealed text of each of `fileNames`.
  func files() throws -> [String: String] {
    Dictionary(uniqueKeysWithValues: zip(Self.fileNames, try [hostRules(), identities()].map(Seal.sealed)))
  }

  package func hostRules() throws -> String {
    var lines = [
      "# Written by tercetd, which overwrites it.",
      "local all postgres peer map=tercet",
    ]
    guard isValidName(database) else {
      throw PostgresError.invalid(field: "the database name “\(database)”", reason: "is not a valid name")
    }
    // `pg_rewind` reads the changed files through an ordinary connection, and a rewind checks that the site's
    // database opens. The quotes keep a name such as `all` from being a keyword.
    let databases = "replication,postgres,\"\(database)\""
    if usesTLS {
      lines.append("hostssl \(databases) \(replicationRole) all cert map=tercet_members")
    } else {
      lines += ["127.0.0.0/8", "::1/128"].map { "host \(databases) \(replicationRole) \($0) trust" }
    }
    // These roles have no password, and must not log in with one if it is ever set.
    lines.append("host all postgres,\(replicationRole) all reject")
    lines.append("host all @\(FenceFile.name) all reject")
    // Behind NAT, the node's own connections do not come from its advertised address.
    let sources = try clientNetworks.map(Self.checked(network:)) + ["samehost"]
    lines += try storeRules(from: sources)
    lines += sources.map { "host all all \($0) scram-sha-256" }
    return lines.joined(separator: "\n") + "\n"
  }

  /// These rules lock out the mounts of former generations. They hold from the server's start, while restored data still
  /// has the former logins with their passwords.
  private func storeRules(from sources: [String]) throws -> [String] {
    var lines: [String] = []
    for store in fileStores {
      guard isValidName(store.name), isValidName(store.login) else {
        throw PostgresError.invalid(field: "the file store “\(store.name)”", reason: "has an invalid name")
      }
      if !store.isDeleted, !store.password.isEmpty {
        lines += sources.map { "host \"\(store.name)\" \"\(store.login)\" \($0) scram-sha-256" }
      }
      lines.append("host \"\(store.name)\" all all reject")
    }
    // A database without stores needs this too, because a restore may bring it another database's.
    return lines + ["host all +\(FileStore.loginGroup) all reject"]
  }

  package func identities() throws -> String {
    var lines = ["# Written by tercetd, which overwrites it."]
    lines += localUsers.map { "tercet \"\($0)\" postgres" }
    lines += try members.flatMap { node in
      guard isValidName(node) else {
        throw PostgresError.invalid(field: "the node name “\(node)”", reason: "is not a valid name")
      }
      return ["manager", "postgres"].map { "tercet_members \"tercet-\($0)-\(node)\" \(replicationRole)" }
    }
    return lines.joined(separator: "\n") + "\n"
  }

  /// Validates a network, so that it cannot inject further fields into its line.
  private static func checked(network: String) throws -> String {
    guard isNetwork(network) else {
      throw PostgresError.invalid(
        field: "the client network “\(network)”", reason: "is not in the form 10.0.0.0/8 or fd00::/8")
    }
    return network
  }
}
