public import WireFormat

/// One item of the label `tercet.route`: HTTPS requests for a host and a path prefix go to a container port.
public struct HostRoute: Hashable, Codable, Sendable, CustomStringConvertible {
  /// In lower case and Punycode.
  public var host: String
  /// Empty, or whole segments such as `/a/b`, as `canonicalPath` writes them.
  public var path: String
  public var port: Int

  public static let httpsPort = 443
  /// The ports that all routes share.
  public static let listeners = [80, httpsPort]
  public static let maximumPerStack = 1_000
  public static let maximumPathBytes = 255

  public init(host: String, path: String = "", port: Int) {
    self.host = host
    self.path = path
    self.port = port
  }

  public var location: String { host + path }
  public var url: String { "https://\(location)" }
  public var description: String { "\(location):\(port)" }

  /// The remedy for its first invalid part; nil if all are valid.
  public var remedy: String? {
    if host.hasPrefix("*") { return "a route has no wildcard; list each host" }
    if IPAddress(host.filter { $0 != "[" && $0 != "]" }) != nil { return "name a host, not an address" }
    guard CertificateRules.remedy(forDomain: host, hasDNS: false) == nil else {
      return
        "write a full host name such as www.example.org, with up to 63 letters, digits or `-` between dots"
    }
    guard path.utf8.count <= Self.maximumPathBytes, Self.canonicalPath(path) == path else {
      return "write the path as a plain prefix such as /api, of at most \(Self.maximumPathBytes) bytes, "
        + "without a pattern, a query, `..` or `//`"
    }
    return (1...65_535).contains(port) ? nil : "write a container port from 1 to 65535"
  }

  /// The one spelling of a path prefix: percent-encoded, without a final slash. Nil if the text is not one.
  public static func canonicalPath(_ text: String) -> String? {
    var segments = Array(text.utf8).split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
    guard segments.removeFirst().isEmpty else { return nil }
    if segments.last?.isEmpty == true { segments.removeLast() }
    var path = ""
    for segment in segments {
      guard let name = canonicalSegment(segment), !["", ".", ".."].contains(name) else { return nil }
      path += "/" + name
    }
    return path
  }

  private static func canonicalSegment(_ bytes: ArraySlice<UInt8>) -> String? {
    var rest = bytes
    var name = ""
    while var byte = rest.popFirst() {
      guard !" *?#{}".utf8.contains(byte) else { return nil }
      if byte == UInt8(ascii: "%") {
        let digits = rest.prefix(2).compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
        guard digits.count == 2 else { return nil }
        byte = UInt8(digits[0] * 16 + digits[1])
        rest = rest.dropFirst(2)
      }
      guard byte >= 0x20, byte != 0x7f, !"/\\".utf8.contains(byte) else { return nil }
      let isPlain = byte.isWordCharacter || "-.~+@=".utf8.contains(byte)
      name += isPlain ? String(Unicode.Scalar(byte)) : "%" + String(byte, radix: 16, uppercase: true)
    }
    return name
  }

  /// The load balancers' name for a service's routes to one port. `a_b/c` and `a/b_c` get different ones.
  public static func frontendName(of service: ServiceName, port: Int) -> String {
    let underscores = service.service.utf8.count { $0 == UInt8(ascii: "_") }
    return "\(service.stack)_\(service.service)_route\(port)" + (underscores == 0 ? "" : ".\(underscores)")
  }
}

extension HostRoute: WireRecord {
  public static let blank = Self(host: "", port: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &host)
    coder.field(2, &path)
    coder.field(3, &port)
  }
}

extension Service {
  /// As its reader found them. An earlier release stored the label as text, which makes no route.
  public var routes: [HostRoute] { endpoint?.routes ?? [] }
  public var routeTLS: RouteTLS? { endpoint?.routeTLS }

  /// Each container port with a route, as a port that is published at 443.
  public var routedPorts: [Port] {
    guard let routes = endpoint?.routes else { return [] }
    return Set(routes.map(\.port)).sorted().map { Port(target: $0, published: HostRoute.httpsPort) }
  }

  /// The ports through which visitors reach it.
  public var visitorPorts: [Port] { endpoint?.routes == nil ? template.ports : template.ports + routedPorts }

  /// Sets them together with their label.
  public mutating func setRoutes(_ routes: [HostRoute]) {
    let label = Setting(ServiceLabel.route.rawValue, routes.map(\.description).joined(separator: ", "))
    labels = (labels.filter { $0.name != label.name } + (routes.isEmpty ? [] : [label])).sorted()
    var changed = endpoint ?? ServiceEndpoint()
    changed.routes = routes.isEmpty ? nil : routes
    if routes.isEmpty { changed.routeOptions = nil }
    endpoint = changed == ServiceEndpoint() ? nil : changed
  }
}

extension [HostRoute] {
  /// With the ports that `former` has for the same hosts and paths.
  public func withPorts(of former: [HostRoute]) -> [HostRoute] {
    guard !isEmpty, self != former else { return self }
    // Looked up only, never iterated.
    let ports = Dictionary(former.map { ($0.location, $0.port) }) { $1 }
    return map { HostRoute(host: $0.host, path: $0.path, port: ports[$0.location] ?? $0.port) }
  }

  /// Such a change is rolled out like that of a published port, because nothing may listen at the new one.
  public func changesPorts(of former: [HostRoute]) -> Bool { withPorts(of: former) != self }
}

extension Port {
  public var isNeededByRoutes: Bool { transport == .tcp && HostRoute.listeners.contains(published) }
}

extension Stack {
  public var hasRoutes: Bool { services.contains { $0.endpoint?.routes != nil } }
}
