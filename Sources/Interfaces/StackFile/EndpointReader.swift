internal import Cluster

/// How a service is reached: network aliases, internal networks, `endpoint_mode` and `app_protocol`.
struct EndpointReader {
  let service: String
  let networks: NetworkDefinitions

  /// Nil if everything has its default.
  ///
  /// - Parameter joined: the full names of the service's networks.
  func read(_ record: Record, joined: [String]) -> ServiceEndpoint? {
    var endpoint = ServiceEndpoint()
    let internalNames = networks.internalNames.intersection(joined)
    if !internalNames.isEmpty { endpoint.internalNetworks = internalNames.sorted() }
    if let element = record["networks"], element.isMapping {
      endpoint.aliases = (element.fields() ?? []).filter { !$0.value.isNull }.flatMap(aliases)
    }
    endpoint.resolvesToTasks =
      record["deploy"]?.value("endpoint_mode")?.choice(["vip": false, "dnsrr": true]) ?? false
    for entry in record["ports"].map(PortReader.read) ?? [] {
      guard let name = entry.item.value("app_protocol")?.optionalText()?.lowercased() else { continue }
      if ["http", "ws"].contains(name) {
        endpoint.httpPorts.append(entry.port.target)
      } else {
        endpoint.tcpPorts.append(entry.port.target)
      }
    }
    return endpoint == ServiceEndpoint() ? nil : endpoint
  }

  private func aliases(on field: Field) -> [NetworkAlias] {
    (Record(field.value, ServiceKeys.network)?["aliases"]?.list() ?? []).compactMap { item in
      guard let name = item.optionalText(), name != service, let network = networks.fullName(field.key) else {
        return nil
      }
      guard isValidHostName(name) else {
        item.error(
          "`\(name)` is not a valid host name",
          remedy: "use letters, digits, `-` and `_`, up to 63 between dots")
        return nil
      }
      return NetworkAlias(name: name, network: network)
    }
  }
}

extension ProvidedService {
  /// Takes over the name, networks and aliases of a service in the file.
  init(replacing service: Service) {
    self.init(
      name: service.name, networks: service.template.networks, aliases: service.endpoint?.aliases ?? [])
  }
}
