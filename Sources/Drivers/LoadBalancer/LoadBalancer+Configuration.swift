public import Cluster
import NIOCore

extension LoadBalancer {
  /// Where HAProxy's file and sockets are, and its settings.
  public struct Configuration: Sendable {
    /// One for each core. It is bounded because all threads share the locks of a few stick tables.
    public static let defaultThreads = min(System.coreCount, 8)

    /// The file that HAProxy was started with; it is overwritten. The first foreign file is saved as
    /// `….before-tercet`.
    public var file: String
    /// The master's socket (`haproxy -S`).
    public var masterSocket: String
    /// The workers' socket, which the file tells HAProxy to open.
    public var adminSocket: String
    /// The address on which published ports are opened; nil for all of both IP versions.
    public var bind: String?
    /// The address of the listener for service addresses. It must exist when HAProxy starts at boot, which the gateway's
    /// does not, and the listener cannot be `transparent`: from 3.2.11 on HAProxy then ignores a connection's
    /// destination before NAT. Connections that were not redirected have no service address, and are refused.
    public var serviceBind = "0.0.0.0"
    /// The user and group of HAProxy's workers; nil keeps those of its master, which then need not be root.
    public var user: String?
    /// The program that checks a configuration before use: a path, or a name on the search path.
    public var program = "haproxy"
    /// The socket at which tercetd accepts the requests for purgers' addresses.
    public var purgerSocket = "/run/tercet/purger.sock"
    /// The datagram socket at which a `FailureListener` gets the failed requests.
    public var failureSocket = "/run/tercet/failures.sock"
    /// For the routes' certificates and keys, on a tmpfs. Other files in it are deleted.
    public var certificateDirectory = "/run/tercet-tls"
    /// Makes a key and a self-signed certificate, as PEM. Routes behind a proxy need it.
    public var makeFallbackCertificate: (@Sendable () throws -> [UInt8])?
    /// Networks in CIDR form whose `X-Forwarded-For` is believed at published ports and routes.
    public var trustedProxies: [String] = []
    /// Where traffic at published ports is logged: `stdout`, or a syslog server's socket path or `address:port`.
    public var accessLog: String?
    /// The settings above that come from the node's file, and so win over the cluster's.
    public var overrides: Set<SettingName> = []
    public var timeouts = Timeouts()
    public var threads = defaultThreads
    /// The longest that HAProxy may take for one answer, in milliseconds. A reload gets more, by the size of the
    /// configuration.
    public var timeoutMilliseconds = 5_000

    public init(
      file: String, masterSocket: String, adminSocket: String, bind: String? = nil,
      user: String? = "haproxy"
    ) {
      self.file = file
      self.masterSocket = masterSocket
      self.adminSocket = adminSocket
      self.bind = bind
      self.user = user
    }

    var localAddress: String { bind.map { ["0.0.0.0": "127.0.0.1", "::": "::1"][$0] ?? $0 } ?? "127.0.0.1" }

    func withSettings(of balancing: Balancing) -> Self {
      var result = self
      if let target = balancing.accessLog, !overrides.contains(.accessLog) {
        result.accessLog = target == "off" ? nil : target
      }
      if let networks = balancing.trustedProxies, !overrides.contains(.trustedProxies) {
        result.trustedProxies = networks
      }
      return result
    }
  }

  /// HAProxy's time limits, each from 1 to `maximumSeconds`.
  public struct Timeouts: Hashable, Sendable {
    /// 24 days. HAProxy counts milliseconds in 31 bits.
    public static let maximumSeconds = 24 * 86_400

    /// For one attempt to connect to a task or another node.
    public var connectSeconds = 1
    /// For a request's headers, and between the requests of a connection.
    public var requestSeconds = 10
    /// For an inactive HTTP client.
    public var clientSeconds = 60
    /// For an inactive HTTP server. An export may take long.
    public var serverSeconds = 900
    /// For an idle WebSocket or other upgraded HTTP connection.
    public var webSocketSeconds = 3_600
    /// For an idle TCP session. Keepalives detect dead ones much earlier.
    public var tcpIdleSeconds = maximumSeconds

    public init() {}
  }
}
