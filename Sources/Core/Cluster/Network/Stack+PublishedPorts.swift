extension Stack {
  /// The stack for a cluster that cannot balance UDP: those ports are published on their tasks' nodes.
  public var withUDPOnHosts: Stack {
    var stack = self
    for (index, service) in services.enumerated() {
      for (place, port) in service.template.ports.enumerated() where port.transport == .udp {
        stack.services[index].template.ports[place].mode = .host
      }
    }
    return stack
  }
}

extension Port {
  /// Whether the packet filter balances it.
  var isForwarded: Bool { mode == .balanced && transport == .udp }

  /// Whether HAProxy listens on the port.
  public var isProxied: Bool { mode == .balanced && transport == .tcp }

  public func isSameListener(_ other: Port) -> Bool {
    published == other.published && transport == other.transport
  }
}

extension ServiceMap {
  /// Why the cluster network must stay; nil if no service has a route or a balanced UDP port.
  var forwardedPortUse: String? {
    if let routedService {
      return "the routes of \(routedService) need the cluster network; remove them first"
    }
    return first { $0.1.specification.template.ports.contains(where: \.isForwarded) }.map {
      "\($0.0) publishes a UDP port through the cluster network; remove it, or give the port `mode: host`"
    }
  }

  /// The other services that publish one of a service's host ports, each with such a port.
  public func rivals(of name: ServiceName, for ports: [Port]) -> [(service: ServiceName, port: Int)] {
    let own = ports.filter { $0.mode == .host }
    guard !own.isEmpty else { return [] }
    var rivals: [(service: ServiceName, port: Int)] = []
    for (other, service) in self where other != name {
      let shared = service.specification.template.ports.first { own.contains(where: $0.isSameListener) }
      if let shared { rivals.append((other, shared.published)) }
    }
    return rivals
  }
}
