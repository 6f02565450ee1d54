public import Cluster

/// One item of a label `tercet.route`, in `GET /v1/status`. Property names are the JSON keys.
public struct RouteStatus: Hashable, Codable, Sendable {
  /// The certificate that visitors get.
  public enum Phase: OpenEnum {
    /// There is none yet.
    case pending
    case selfSigned, issued, expired, notYetValid
    /// From `tercet.route.certificate`.
    case own
    /// The host's former one, until another is issued.
    case kept
    /// It does not name the host.
    case mismatched
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .pending: "pending", .selfSigned: "selfSigned", .issued: "issued", .expired: "expired", .own: "own",
      .kept: "kept", .mismatched: "mismatched", .notYetValid: "notYetValid",
    ]
  }

  public struct Handover: Hashable, Codable, Sendable {
    /// The former service, as `stack/service`.
    public var from: String
    /// The new service has the route, and the nodes are following.
    public var switched: Bool

    package init(from: String, switched: Bool) {
      self.from = from
      self.switched = switched
    }
  }

  public var url: String
  /// In Punycode.
  public var host: String
  /// `stack/service`.
  public var service: String
  /// The container's.
  public var port: Int
  /// Its name in `certificates`; missing for the user's own.
  public var certificate: String?
  public var certificateState = Phase.pending
  /// Milliseconds since 1970; missing for a self-signed certificate.
  public var notAfterMilliseconds: Int64?
  /// The first order for this host is due or running.
  public var awaitsOrder = false
  /// The active nodes whose HAProxy lacks the host's present routes or certificate, sorted.
  public var pendingNodes: [String] = []
  /// Why one of the pending nodes cannot load them. It is missing while the nodes only need time.
  public var obstacle: String?
  /// Missing unless a former service still gets requests of this route.
  public var handover: Handover?
  /// The canonical host; missing unless the route redirects.
  public var redirectsTo: String?
  /// True or missing. Like the networks, the password may be that of a shorter path.
  public var hasPassword: Bool?
  /// Missing if every address is admitted.
  public var allowedNetworks: [String]?

  package init(_ route: HostRoute, service: String) {
    url = route.url
    host = route.host
    self.service = service
    port = route.port
  }

  /// Why browsers refuse the site; nil if no reason is known.
  package var fault: String? {
    switch certificateState {
    case .pending: "\(host) has no certificate yet"
    case .selfSigned: "the certificate of \(host) is self-signed"
    case .expired: "the certificate of \(host) has expired"
    case .notYetValid: "the certificate of \(host) is not valid yet"
    case .mismatched: "the certificate of \(host) is for other names"
    case .issued, .own, .kept, .unrecognized: nil
    }
  }
}

extension [RouteStatus] {
  /// The first route of each host.
  package var hosts: [RouteStatus] {
    var seen: Set<String> = []
    return filter { seen.insert($0.host).inserted }
  }
}
