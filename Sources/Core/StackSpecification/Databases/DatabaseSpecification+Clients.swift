/// Says that a database admits only the containers on its own networks, beside the nodes and its `clients`.
public enum ClientScope: String, Hashable, Codable, Sendable, CaseIterable {
  case ownNetworks
  /// The scope of a stack file without `clients`. The list holds the private networks, which a cluster
  /// without scopes takes as they are. A deploy turns this case into the other.
  case unstated
}

extension DatabaseSpecification {
  /// The networks for private use: RFC 1918 and RFC 4193. They are the list of a stack file without `clients`.
  public static let privateNetworks = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7"]

  /// The networks whose containers the database's `clientScope` admits. If empty, it admits those of its
  /// stack.
  public var scopeNetworks: [String] { service?.networks ?? inheritedNetworks ?? [] }

  /// The specification that a deploy stores. Clients may rely on a deployed database that admits every container, so it
  /// keeps doing so until its list changes.
  public func settlingClients(after deployed: DatabaseSpecification?) -> DatabaseSpecification {
    var settled = self
    if let deployed, deployed.clientScope == nil, deployed.clientNetworks == clientNetworks {
      settled.clientScope = nil
    } else if clientScope == .unstated {
      settled.clientScope = .ownNetworks
      settled.clientNetworks = []
    }
    return settled
  }
}

extension Stack {
  /// The stack without client scopes, for a cluster that cannot tell containers apart.
  public var withoutClientScopes: Stack {
    var stack = self
    for place in databases.indices { stack.databases[place].clientScope = nil }
    return stack
  }
}
