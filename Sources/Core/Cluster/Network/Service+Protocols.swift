extension Service {
  /// The protocols that the stack file declares, by container port. Traefik's labels have the lowest
  /// precedence.
  public var declaredProtocols: SortedMap<Int, ApplicationProtocol> {
    var protocols = SortedMap<Int, ApplicationProtocol>()
    for label in labels where label.name.hasPrefix("traefik.") {
      let name = label.name.lowercased()
      guard name.hasSuffix(".loadbalancer.server.port"), !name.hasPrefix("traefik.udp."),
        let port = Self.ports(inLabel: label.value)?.first
      else { continue }
      let scheme = labels.first { $0.name.lowercased() == name.dropLast(4) + "scheme" }?.value ?? "http"
      // Services that only define routers still need this label, and often name a port that they publish for
      // something else.
      guard !template.ports.contains(where: { $0.target == port }) else { continue }
      protocols[port] = name.hasPrefix("traefik.http.") && scheme == "http" ? .http : .tcp
    }
    for port in routedPorts { protocols[port.target] = .http }
    for port in (endpoint?.httpPorts ?? []) + ports(labelled: Self.httpPortsLabel) { protocols[port] = .http }
    for port in (endpoint?.tcpPorts ?? []) + ports(labelled: Self.tcpPortsLabel) { protocols[port] = .tcp }
    return protocols
  }

  /// Whether the name of the service's image has the word `traefik`.
  public var hasTraefikImage: Bool {
    let last = template.image.utf8.split(separator: UInt8(ascii: "/")).last?.prefix {
      $0 != UInt8(ascii: ":")
    }
    let words = last?.split { !$0.isWordCharacter } ?? []
    return words.contains { $0.elementsEqual("traefik".utf8) }
  }
}

extension PlanningState {
  /// Whether a service only passes requests on: a cache, or Traefik by the name of its image.
  public func isProxy(_ name: ServiceName) -> Bool {
    guard let service = services[name]?.specification else { return false }
    return service.hasTraefikImage || isCache(name)
  }
}
