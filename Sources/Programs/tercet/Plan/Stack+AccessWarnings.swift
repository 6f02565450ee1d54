import Cluster

extension Stack {
  /// Names the changes of who can reach a port or a database, and of a database's redundancy.
  func accessWarnings(replacing deployed: Stack?) -> [DeployWarning] {
    let ports = portChanges(replacing: deployed).compactMap { change in
      change.address.map {
        DeployWarning(
          .narrowerReach,
          "\(change.subject), and is now bound only to \($0); to open it on all, remove the address from `ports`"
        )
      }
    }
    let changed = databases.flatMap { database in
      database.warnings(replacing: deployed?.databases.first { $0.name == database.name })
    }
    let closed = databases.filter { database in
      guard let old = deployed?.databases.first(where: { $0.name == database.name }) else { return false }
      return old.clientScope == nil && database.settlingClients(after: old).clientScope != nil
    }.map {
      DeployWarning(
        .narrowerReach,
        "database \($0.name) now admits only the containers on its own networks; list others in `clients`")
    }
    return ports + closed + changed.map { DeployWarning(.asWritten, $0) }
  }

  /// Names the ports that would lose their address, and the services that would lose their isolation. Both happen if an
  /// override file is left out.
  func openings(replacing deployed: Stack?) -> [String] {
    let ports = portChanges(replacing: deployed).filter { $0.address == nil }.map {
      "\($0.subject), and would open on all addresses"
    }
    let isolated = Set((deployed?.services ?? []).filter(\.isIsolated).map(\.name))
    return ports
      + services.filter { isolated.contains($0.name) && !$0.isIsolated }.map {
        "service \($0.name) was only on `internal` networks, and would reach the outside"
      }
  }

  private func portChanges(replacing deployed: Stack?) -> [AddressChange] {
    keepingAssignedPorts(of: deployed?.services ?? []).services.flatMap { service in
      service.portChanges(replacing: deployed?.services.first { $0.name == service.name })
    }
  }
}

private struct AddressChange {
  /// Names the port and its former address.
  let subject: String
  /// The address, or nil for all addresses.
  let address: String?
}

extension Service {
  fileprivate var isIsolated: Bool {
    !internalNetworks.isEmpty && template.networks.allSatisfy(internalNetworks.contains)
  }

  fileprivate func portChanges(replacing old: Service?) -> [AddressChange] {
    template.ports.compactMap { port in
      guard let before = old?.template.ports.first(where: port.isSameListener), before.address != port.address
      else { return nil }
      let former = before.address ?? "all addresses"
      return AddressChange(
        subject: "service \(name): port \(port.published)/\(port.transport) was open on \(former)",
        address: port.address)
    }
  }
}

extension DatabaseSpecification {
  fileprivate func warnings(replacing old: DatabaseSpecification?) -> [String] {
    var warnings: [String] = []
    if let old, old.zones.count > 1, zones.count == 1 {
      warnings.append(
        "database \(name) loses its secondary, because `zones` names only \(zones[0]): it cannot fail over, and "
          + "the loss of that zone loses all commits since the last backup")
    }
    let allowed = (old?.clientNetworks ?? []).compactMap { IPPrefix($0) }
    let opened = clientNetworks.filter {
      IPPrefix($0).map { $0.hasPublicAddresses && !$0.isWithin(allowed) } == true
    }
    if !opened.isEmpty {
      warnings.append(
        "`clients` opens database \(name) to \(opened.joined(separator: ", ")), outside the private networks; "
          + "list only the addresses that need it, or connect with `tercet db psql`")
    }
    return warnings
  }
}
