import Cluster

extension Balancing {
  /// Rejects values that HAProxy would misparse, and two frontends on one port, which HAProxy would let share
  /// it.
  func check() throws(LoadBalancerError) {
    var names: Set<String> = []
    var ports: Set<Int> = routed.isEmpty ? [] : [Rendering.httpsPort]
    for frontend in frontends {
      try checkName(frontend.name)
      if !frontend.isRouted { try checkPort(frontend.port, of: frontend.name) }
      guard names.insert(frontend.name).inserted else { throw .invalid("'\(frontend.name)' is there twice") }
      guard frontend.port == 0 || ports.insert(frontend.port).inserted else {
        throw .invalid("port \(frontend.port) is published twice, by '\(frontend.name)' and another service")
      }
      for challenge in frontend.challenges {
        for name in challenge.domains + [challenge.thumbprint] { try checkName(name) }
      }
      for route in frontend.routes {
        try checkName(route.host)
        guard route.path.isEmpty || route.path.hasPrefix("/"), !percentDecoded(route.path).contains(0) else {
          throw .invalid("'\(route.path)' is not a path")
        }
      }
      for host in frontend.ruledRoutes.compactMap(\.rules.redirect) { try checkName(host) }
      try check(frontend.servers)
      try check(frontend.elsewhere)
      if let address = frontend.address { try checkAddress(address) }
      for address in frontend.ingressAddresses { try checkAddress(address) }
    }
    for host in certificates.flatMap(\.hosts) { try checkName(host) }
    if let routing { try check(routing) }
  }

  private func check(_ routing: ServiceRouting) throws(LoadBalancerError) {
    try checkAddress(routing.gateway)
    try check(routing.peers.map { Server(name: $0.name, address: $0.gateway, port: GatewayPort.peers) })
    for service in routing.services {
      try checkName(service.name)
      try checkAddress(service.address)
      for port in service.httpPorts + service.tcpPorts { try checkPort(port, of: service.name) }
      try check(service.servers, havePorts: false)
      for name in service.partialPorts.flatMap({ $0.servers + $0.closedPeers }) { try checkName(name) }
    }
    for database in routing.databases { try check(database) }
    for purger in routing.purgers {
      try checkName(purger.name)
      try checkName(purger.stack)
      try checkAddress(purger.address)
    }
  }

  private func check(_ database: ServiceRouting.DatabaseRoute) throws(LoadBalancerError) {
    try checkName(database.name)
    try checkAddress(database.address)
    try checkAddress(database.replicaAddress)
    try check(database.servers)
    guard database.servers.count < DatabaseProxy.Roles.positions,
      database.epoch < Int.max / DatabaseProxy.Roles.epochUnit
    else {
      throw .invalid("database '\(database.name)' has more than 999 nodes, or its epoch is out of range")
    }
  }

  private func check(_ servers: [Server], havePorts: Bool = true) throws(LoadBalancerError) {
    var names: Set<String> = []
    for server in servers {
      try checkName(server.name)
      if havePorts { try checkPort(server.port, of: server.name) }
      guard names.insert(server.name).inserted else {
        throw .invalid("server '\(server.name)' is there twice")
      }
      try checkAddress(server.address)
    }
  }
}

private func checkAddress(_ address: String) throws(LoadBalancerError) {
  guard !address.isEmpty, address.utf8.allSatisfy({ isPlain($0) || $0 == 0x3A }) else {
    throw .invalid("'\(address)' is not an address")
  }
}

private func checkName(_ name: String) throws(LoadBalancerError) {
  guard !name.isEmpty, name.utf8.allSatisfy(isPlain) else {
    throw .invalid("'\(name)' is not a name of letters, digits, '-', '_' and '.'")
  }
}

private func checkPort(_ port: Int, of name: String) throws(LoadBalancerError) {
  guard (1...65_535).contains(port) else { throw .invalid("'\(name)' has the port \(port)") }
}

func isPlain(_ byte: UInt8) -> Bool {
  switch byte {
  case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, 0x2D, 0x2E, 0x5F: true
  default: false
  }
}
