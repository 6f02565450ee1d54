/// A name table for each kind of client. They outlast most network plans, which differ in a task or in its health.
package struct NameTables: Sendable {
  private var owners: [NameTable.Owner] = []
  /// Invariant: each is made from `owners`.
  private var tables: [NameTable] = []

  package init() {}

  /// - Parameter addresses: of each owner.
  mutating func view(
    for client: NetworkAttachment, _ owners: [NameTable.Owner], _ addresses: [NameTable.Addresses],
    _ hosts: [NameTable.Host]
  ) -> NetworkPlan.NameView {
    if owners != self.owners {
      self.owners = owners
      tables = []
    }
    let place = tables.firstIndex { $0.client.seesSameNames(as: client) } ?? tables.count
    if place == tables.count { tables.append(NameTable(for: client, owners)) }
    tables[place].update(hosts)
    return NetworkPlan.NameView(
      clients: [client.address], records: tables[place].records(addresses), pointers: tables[place].pointers)
  }
}

extension NetworkAttachment {
  /// Containers of one stack with the same networks see the same names.
  func seesSameNames(as other: NetworkAttachment) -> Bool {
    service.stack == other.service.stack && networks == other.networks
  }
}
