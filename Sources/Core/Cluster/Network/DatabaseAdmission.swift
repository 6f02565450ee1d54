/// Which containers may connect to a database with a `ClientScope`: those that may use its service's name, and those
/// whose address its `clients` lists.
struct DatabaseAdmission: Equatable, Sendable {
  private let port: Int
  private let owner: NameTable.Owner
  private let listed: [IPPrefix]

  /// Returns nil if every container may connect.
  init?(of database: Database) {
    let specification = database.specification
    guard specification.clientScope != nil else { return nil }
    port = specification.port
    owner = NameTable.Owner(
      name: ServiceName(stack: database.stack, service: specification.name),
      networks: specification.scopeNetworks, aliases: [])
    listed = specification.clientNetworks.compactMap { IPPrefix($0) }
  }

  func gate(for containers: [NetworkAttachment]) -> NetworkPlan.DatabaseGate {
    let admitted = containers.filter { container in
      owner.admits(container) || listed.contains { $0.contains(container.address) }
    }
    return NetworkPlan.DatabaseGate(port: port, clients: admitted.map(\.address))
  }
}
