public import WireFormat

/// The labels below `tercet.route` that change how a service's requests are answered.
public struct RouteOptions: Hashable, Codable, Sendable {
  /// The routes of all other hosts redirect to this one.
  public var canonicalHost: String?
  /// The cluster's name of the secret with the `RouteLogins`.
  public var password: String?
  /// The allowed networks, in CIDR form, sorted. Nil admits every address.
  public var allowedNetworks: [String]?
  public var compresses = false
  /// The cluster's name of the config with the page for 503.
  public var unavailablePage: String?

  public static let maximumNetworks = 1_000
  /// The page has to fit into one of HAProxy's buffers.
  public static let maximumPageBytes = 48 << 10

  public init() {}

  public var passwordSecret: SecretID? { password.map { SecretID(.secret, $0) } }
  public var pageConfig: SecretID? { unavailablePage.map { SecretID(.config, $0) } }
  public var usedSecrets: [SecretID] { [passwordSecret, pageConfig].compactMap(\.self) }
  public var isProtected: Bool { password != nil || allowedNetworks != nil }

  /// Takes the other's password if it has none, and likewise the allowed networks.
  public func inheritingProtection(from other: RouteOptions) -> RouteOptions {
    var result = self
    result.password = password ?? other.password
    result.allowedNetworks = allowedNetworks ?? other.allowedNetworks
    return result
  }

  /// Describes the first invalid value; nil if all are valid.
  public var error: String? {
    if let canonicalHost, let remedy = HostRoute(host: canonicalHost, port: HostRoute.httpsPort).remedy {
      return "the canonical host is invalid; \(remedy)"
    }
    guard let allowedNetworks else { return nil }
    let isValid =
      (1...Self.maximumNetworks).contains(allowedNetworks.count)
      && allowedNetworks.allSatisfy { IPPrefix($0) != nil }
    return isValid ? nil : "a route allows 1 to \(Self.maximumNetworks) networks, such as 192.0.2.0/24"
  }

  /// Why the content of one of `usedSecrets` is unusable; nil if it is usable.
  public static func error(in content: SecretContent, of id: SecretID) -> String? {
    if id.kind == .secret {
      return RouteLogins(content).error.map { "\(id) is a route's password, and \($0)" }
    }
    guard content.bytes.count > maximumPageBytes || content.text?.isEmpty != false else { return nil }
    return "\(id) is a route's page for 503, and must be UTF-8 text of at most \(maximumPageBytes >> 10) KiB"
  }
}

extension RouteOptions: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &canonicalHost)
    coder.field(2, &password)
    coder.field(3, nonEmpty: &allowedNetworks)
    coder.field(4, &compresses)
    coder.field(5, &unavailablePage)
  }
}

extension Service {
  public var routeOptions: RouteOptions? { endpoint?.routeOptions }

  /// The secrets and configs that the labels below `tercet.route` name.
  public var routeSecrets: [SecretID] { (routeTLS?.usedSecrets ?? []) + (routeOptions?.usedSecrets ?? []) }
}
