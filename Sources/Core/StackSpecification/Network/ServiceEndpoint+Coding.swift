public import WireFormat

extension ServiceEndpoint: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &aliases)
    coder.field(2, &resolvesToTasks)
    httpPorts = coder.value(3, httpPorts.map(UInt64.init(truncatingIfNeeded:))).map(
      Int.init(truncatingIfNeeded:))
    tcpPorts = coder.value(4, tcpPorts.map(UInt64.init(truncatingIfNeeded:))).map(
      Int.init(truncatingIfNeeded:))
    coder.field(5, nonEmpty: &internalNetworks)
    coder.field(10, nonEmpty: &routes)
    coder.field(11, &routeTLS)
    coder.field(12, &routeOptions)
  }
}

extension NetworkAlias: WireRecord {
  public static let blank = Self(name: "", network: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &network)
  }
}

extension ProvidedService: WireRecord {
  public static let blank = Self(name: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &networks)
    coder.field(3, &aliases)
  }
}

extension Purger: WireRecord {
  public static let blank = Self(service: ProvidedService(name: ""), cache: "", port: 0, sites: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &service)
    coder.field(2, &cache)
    coder.field(3, &port)
    coder.field(4, &sites)
    let listed = coder.value(5, headers ?? [])
    headers = listed.isEmpty ? nil : listed
  }
}
