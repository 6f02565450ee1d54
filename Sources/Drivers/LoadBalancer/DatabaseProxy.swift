import Cluster

/// The names and variables of one database in HAProxy.
///
/// The roles of its servers are kept in variables, so a failover needs no reload. Each node publishes the roles that
/// its tercetd has committed, reads those of its peers, and uses the ones with the highest epoch. A node whose tercetd
/// is dead therefore follows a failover. A silent peer's last answer stays in effect.
struct DatabaseProxy: Hashable {
  enum Address: CaseIterable { case primary, replica }

  /// Epoch, primary and secondary in one number that HAProxy can compare: 7_002_001 is epoch 7, with the second
  /// server as primary and the first as secondary. Position 0 means none.
  struct Roles {
    static let positions = 1_000
    static let epochUnit = positions * positions

    var rawValue: Int
    var epoch: Int { rawValue / Self.epochUnit }

    /// Whether the server at a position may have sessions through an address.
    func allows(_ position: Int, through address: Address) -> Bool {
      position == rawValue / Self.positions % Self.positions
        || (address == .replica && position == rawValue % Self.positions)
    }
  }

  static let backendPrefix = "database:"

  let route: ServiceRouting.DatabaseRoute
  let peers: [ServiceRouting.Peer]

  /// The ID is equal on nodes that have the same servers at the same positions.
  let id: String

  init(route: ServiceRouting.DatabaseRoute, peers: [ServiceRouting.Peer]) {
    self.route = route
    self.peers = peers
    id = "db\(fingerprint(([route.name, route.address] + route.servers.map(\.name)).joined(separator: " ")))"
  }

  var servers: [(position: Int, server: Balancing.Server)] {
    route.servers.enumerated().map { ($0.offset + 1, $0.element) }
  }

  var committedVariable: String { "proc.\(id).committed" }
  var effectiveVariable: String { "proc.\(id).effective" }
  func variable(of peer: ServiceRouting.Peer) -> String { "proc.\(id).peer\(fingerprint(peer.name))" }
  /// The status that the last check of a server in `roleBackend` has got.
  func answerVariable(_ address: Address, _ position: Int) -> String { "proc.\(id).\(address)\(position)" }

  func backend(_ address: Address) -> String { Self.backend(address, of: route.name) }
  static func backend(_ address: Address, of route: String) -> String {
    "\(backendPrefix)\(route):\(address)"
  }

  /// Has a server for each position, which is up while that position's role fits the address.
  func roleBackend(_ address: Address) -> String { "roles:\(route.name):\(address)" }

  var committed: Roles {
    func position(_ name: String?) -> Int { servers.first { $0.server.name == name }?.position ?? 0 }
    return Roles(
      rawValue: Int(route.epoch) * Roles.epochUnit + position(route.primary) * Roles.positions
        + position(route.secondary))
  }

  /// The same choice that HAProxy makes in `Rendering.roleRules`.
  func effective(given variables: [String: Int]) -> Roles {
    let newest = Roles(rawValue: peers.compactMap { variables[variable(of: $0)] }.max() ?? 0)
    return newest.epoch > committed.epoch ? newest : committed
  }
}

extension HoldPlan.DatabaseAddress {
  var backend: String { DatabaseProxy.backend(isReplica ? .replica : .primary, of: database) }
}

extension Balancing {
  var databases: [DatabaseProxy] {
    guard let routing else { return [] }
    return routing.databases.map { DatabaseProxy(route: $0, peers: routing.peers) }
  }
}
