/// How visitors and other services reach a service. A change needs no new containers.
public struct ServiceEndpoint: Hashable, Codable, Sendable {
  public var aliases: [NetworkAlias] = []
  /// `endpoint_mode: dnsrr`: the service's names resolve to its tasks, not to its service address.
  public var resolvesToTasks = false
  /// Container ports whose `app_protocol` is HTTP.
  public var httpPorts: [Int] = []
  /// Container ports with any other `app_protocol`.
  public var tcpPorts: [Int] = []
  /// Those of the service's networks that it declares `internal`, sorted; nil if there are none.
  public var internalNetworks: [String]?
  /// The routes from `tercet.route`, in its order; nil if there are none.
  public var routes: [HostRoute]?
  /// The TLS settings of the routes, or nil if all have their defaults.
  public var routeTLS: RouteTLS?
  /// The options of the routes. Nil without routes, and if all options have their defaults.
  public var routeOptions: RouteOptions?

  public init() {}
}

/// One more name of a service, on one network.
public struct NetworkAlias: Hashable, Codable, Sendable {
  public var name: String
  /// The network's full name.
  public var network: String

  public init(name: String, network: String) {
    self.name = name
    self.network = network
  }
}

/// A service name that Tercet itself serves, without containers.
public struct ProvidedService: Hashable, Codable, Sendable {
  public var name: String
  /// The networks of the service that it replaces, by full name. If empty, every task of its own stack
  /// reaches it.
  public var networks: [String]
  public var aliases: [NetworkAlias]

  public init(name: String, networks: [String] = [], aliases: [NetworkAlias] = []) {
    self.name = name
    self.networks = networks
    self.aliases = aliases
  }

  /// A database's name for reads.
  public var replica: ProvidedService { ProvidedService(name: name + "-replica", networks: networks) }
}

/// A stack's durable purger (`x-purger`).
public struct Purger: Hashable, Codable, Sendable {
  public var service: ProvidedService
  /// The Varnish service of the same stack.
  public var cache: String
  /// Where the cache's containers take HTTP.
  public var port: Int
  /// The hosts under which the cache caches the site.
  public var sites: [String]
  /// The listed headers of a purge, in lower case; nil if there are none. They are passed on even if they are harmless,
  /// and flush a cache with the label `tercet.cache`.
  public var headers: [String]?

  public init(service: ProvidedService, cache: String, port: Int, sites: [String], headers: [String]? = nil) {
    self.headers = headers
    self.service = service
    self.cache = cache
    self.port = port
    self.sites = sites
  }
}

/// Whether a port is balanced by request or passed through by connection.
public enum ApplicationProtocol: String, Hashable, Sendable {
  case http, tcp
}

extension Service {
  public static let httpPortsLabel = ServiceLabel.httpPorts.rawValue
  public static let tcpPortsLabel = ServiceLabel.tcpPorts.rawValue
  public static let proxyProtocolLabel = ServiceLabel.proxyProtocol.rawValue

  /// Reads a comma-separated list of ports; nil if the text is something else.
  public static func ports(inLabel text: String) -> [Int]? {
    let words = text.split { $0 == "," || $0 == " " }
    let ports = words.compactMap { Int($0) }.filter { (1...65_535).contains($0) }
    return ports.count == words.count ? ports : nil
  }

  public var internalNetworks: [String] { endpoint?.internalNetworks ?? [] }

  /// Container ports that expect a PROXY protocol header on connections from a published port.
  public var proxyProtocolPorts: [Int] { ports(labelled: Self.proxyProtocolLabel) }

  /// Whether the service's routes and published ports pass on `PURGE`, `BAN` and the like.
  public var allowsPublicPurges: Bool { labels[ServiceLabel.allowPurge.rawValue] == "true" }

  package func ports(labelled label: String) -> [Int] { labels[label].flatMap(Self.ports(inLabel:)) ?? [] }
}

extension TaskTemplate {
  /// The full names of the template's networks, the stack's default one if it names none.
  public func networks(inStack stack: String) -> [String] {
    networks.isEmpty ? ["\(stack)_default"] : networks
  }
}

/// Whether a text can be looked up in DNS: dot-separated labels of 1 to 63 letters, digits, `-` or `_`.
public func isValidHostName(_ text: String) -> Bool {
  guard text.utf8.count <= 253 else { return false }
  var labelLength = 0
  for byte in text.utf8 {
    if byte == UInt8(ascii: ".") {
      guard labelLength > 0 else { return false }
      labelLength = 0
    } else {
      guard labelLength < 63, byte.isWordCharacter || byte == UInt8(ascii: "-") else { return false }
      labelLength += 1
    }
  }
  return labelLength > 0
}
