import Cluster

extension Stack {
  /// Names the changes of who can reach a port or a database, and of a database's redundancy.
  func accessWarnings(replacing deployed: Stack?) -> [String] {
    let ports = keepingAssignedPorts(of: deployed?.services ?? []).services.flatMap { service in
      service.portWarnings(replacing: deployed?.services.first { $0.name == service.name })
    }
    return ports
      + databases.flatMap { database in
        database.warnings(replacing: deployed?.databases.first { $0.name == database.name })
      }
  }
}

extension Service {
  fileprivate func portWarnings(replacing old: Service?) -> [String] {
    template.ports.compactMap { port in
      guard let before = old?.template.ports.first(where: port.isSameListener), before.address != port.address
      else { return nil }
      let subject =
        "service \(name): port \(port.published)/\(port.transport) was open on \(before.address ?? "all addresses")"
      guard let address = port.address else { return "\(subject), and now opens on all addresses" }
      return
        "\(subject), and is now bound only to \(address); to open it on all, remove the address from `ports`"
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
