public import Cluster

/// One certificate from `x-certificates` or for a route, in `GET /v1/status`. Property names are the JSON keys.
public struct CertificateStatus: Hashable, Codable, Sendable {
  public enum Phase: OpenEnum {
    /// Its secrets are missing, or still hold the files that the stack defined before.
    case pending
    case selfSigned, issued, expired
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .pending: "pending", .selfSigned: "selfSigned", .issued: "issued", .expired: "expired",
    ]
  }

  /// `stack/name`.
  public var name: String
  public var state: Phase
  /// As the stack file has them.
  public var domains: [String]
  /// Those that the issued certificate lacks; missing if there are none.
  public var missingDomains: [String]?
  /// Missing for the HTTP challenge.
  public var dnsProvider: String?
  /// Both are missing until a certificate is issued. Times are milliseconds since 1970.
  public var serial: String?
  public var notAfterMilliseconds: Int64?
  /// Missing without an issuer, and during an order.
  public var nextOrderMilliseconds: Int64?
  /// The manager that runs an order now.
  public var orderingOn: String?
  /// The index at which an order last ended; 0 before the first.
  public var resultIndex: UInt64 = 0
  /// Orders that failed since the last one for all domains succeeded.
  public var failures = 0
  public var lastError: String?
  /// The services that mount it, as `stack/service`.
  public var services: [String] = []
  /// Those with tasks that started before it was last replaced.
  public var outdatedServices: [String] = []
  /// The routed hosts that it serves, sorted; missing if there are none.
  public var hosts: [String]?

  package init(name: String, state: Phase, domains: [String]) {
    self.name = name
    self.state = state
    self.domains = domains
  }
}
