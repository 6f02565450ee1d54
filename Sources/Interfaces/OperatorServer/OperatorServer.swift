public import APIDocuments
public import Cluster
public import ClusterAuthority
import Glibc
import HTTPTypes
import Hummingbird
import HummingbirdCore
public import Logging
public import NIOCore
import NIOPosix
public import ServerSupport
public import ServiceLifecycle
import Support

/// The operator API: JSON over HTTPS. Clients need TLS 1.3 and a certificate from the cluster's authority,
/// except to join with a token. It runs until graceful shutdown, which ends its streams.
public struct OperatorServer: ServiceLifecycle.Service {
  public struct Configuration: Sendable {
    public var host: String
    /// 0 picks a free port.
    public var port: Int
    /// The cluster's identity: certificates of another one are refused.
    public var cluster: String
    public var credentials: CredentialStore
    /// A worker answers only for its own containers and its own machine.
    public var isWorker = false
    /// The managers of the node's configuration.
    public var managers: [ManagerMember] = []
    /// Where the list of operators is kept over a restart.
    public var accessFile: String?
    /// It is told of each operator's key. The caller runs it.
    public var keys: KeyRecorder?
    /// Where the receipt of the last export by hand is kept.
    public var exportReceiptFile: String?
    /// Measures the node for `tercet doctor`.
    public var inspect: (@Sendable (_ probes: Bool, _ programs: Bool) async -> NodeInspection)?
    /// Returns those of the paths that the machine lacks.
    public var missingPaths: (@Sendable ([String]) async -> [String])?
    /// Restarts the programs that run replaced files, for `tercet maintain`. It throws `GatewayError`.
    public var restartDue: (@Sendable () async throws -> RestartReply)?
    /// Reads the node's records of failed requests; nil on a node without HAProxy.
    public var failedRequests:
      (@Sendable (ServiceName, FailedRequestPage.Query) async throws -> FailedRequestPage)?
    /// A larger body gets 413; stack files are far smaller.
    public var maximumBodyBytes = 4 << 20
    /// A body that takes longer gets 408.
    public var bodyTimeout = Swift.Duration.seconds(30)
    /// How long a read waits for a quorum to confirm the view; then it is answered as stale.
    public var confirmationTimeout = Swift.Duration.milliseconds(500)
    /// Further connections wait in the listen queue.
    public var maximumConnections = 256
    /// Further streams get 503.
    public var maximumStreams = 64
    /// Connections that have not completed the handshake by then are closed. It is shorter than the client's
    /// second connect timeout, so that an idle connection frees its slot in time.
    public var handshakeTimeout = TimeAmount.seconds(2)
    /// A connection without a request for so long is closed.
    public var idleTimeout = TimeAmount.seconds(60)
    /// The longest time that a stream sends nothing.
    public var keepAlive = Swift.Duration.seconds(3)
    /// The minimum interval between a stream's checks for changes.
    public var eventInterval = Swift.Duration.milliseconds(50)

    public init(
      host: String, port: Int, cluster: String, authorityPEM: String, certificatePEM: String, keyPEM: String
    ) {
      self.host = host
      self.port = port
      self.cluster = cluster
      credentials = CredentialStore(
        Credentials(authorityPEM: authorityPEM, certificatePEM: certificatePEM, keyPEM: keyPEM))
    }
  }

  private let configuration: Configuration
  private let gateway: any ManagerGateway
  private let engine: (any EngineGateway)?
  private let monitoring: (any MonitoringGateway)?
  private let metrics: OperatorMetrics
  private let logger: Logger
  private let onListening: @Sendable (SocketAddress) -> Void

  /// - Parameters:
  ///   - registry: where answers are counted.
  ///   - engine: the node's Docker engine, if it has one.
  ///   - onListening: called with the bound address once connections are taken.
  public init(
    configuration: Configuration, gateway: any ManagerGateway, registry: MetricsRegistry, logger: Logger,
    engine: (any EngineGateway)? = nil, monitoring: (any MonitoringGateway)? = nil,
    onListening: @escaping @Sendable (SocketAddress) -> Void = { _ in }
  ) {
    self.configuration = configuration
    self.gateway = gateway
    self.engine = engine
    self.monitoring = monitoring
    self.metrics = OperatorMetrics(registry)
    self.logger = logger
    self.onListening = onListening
  }

  /// - Throws: when a certificate cannot be read or the address cannot be bound.
  public func run() async throws {
    let gatekeeper = Gatekeeper(configuration, gateway: gateway)
    let contexts = ServerContexts(configuration.credentials, gatekeeper)
    _ = try contexts.current()
    let watch = Task { await gatekeeper.run(logger: logger) }
    defer { watch.cancel() }
    // Hummingbird's `Application` would wake four threads each second, only to renew its date.
    let server = try HTTPServerBuilder { [http] in
      RenewingTLSChannel(base: HTTP1Channel(responder: $0, configuration: http), contexts: contexts)
    }.buildServer(
      configuration: .init(
        address: .hostname(configuration.host, port: configuration.port),
        availableConnectionsDelegate: .maximum(configuration.maximumConnections, logger: logger)),
      eventLoopGroup: MultiThreadedEventLoopGroup.singleton, logger: logger, responder: responder(gatekeeper),
      onServerRunning: { [onListening] channel in
        if let address = channel.localAddress { onListening(address) }
      })
    try await ServiceGroup(configuration: .init(services: [server], logger: logger)).run()
  }

  private struct InterruptedResponse: Error { let cause: any Error }

  private func responder(_ gatekeeper: Gatekeeper) -> HTTPChannelHandler.Responder {
    let routes = router(gatekeeper).buildResponder()
    return { [logger] (request, writer: consuming ResponseWriter, channel) in
      let context = OperatorContext(source: .init(channel: channel, logger: logger))
      var response = try await routes.respond(to: request, context: context)
      response.headers[.date] = Self.date
      do {
        try await writer.write(response: response.head, body: response.body)
      } catch {
        // Hummingbird would answer a parser's error with a second response.
        throw InterruptedResponse(cause: error)
      }
    }
  }

  /// The present time as HTTP writes it (RFC 9110, section 5.6.7). The process keeps the C locale.
  private static var date: String {
    var now = time(nil)
    var parts = tm()
    gmtime_r(&now, &parts)
    return String(unsafeUninitializedCapacity: 32) { text in
      text.withMemoryRebound(to: CChar.self) {
        // The buffer is not empty.
        strftime($0.baseAddress!, $0.count, "%a, %d %b %Y %H:%M:%S GMT", &parts)
      }
    }
  }

  private func router(_ gatekeeper: Gatekeeper) -> Router<OperatorContext> {
    let router = Router(context: OperatorContext.self)
    router.add(middleware: FailureMiddleware(metrics: metrics))
    router.add(middleware: CallerMiddleware(gatekeeper))
    OperatorRoutes(
      gateway: gateway, gatekeeper: gatekeeper, configuration: configuration,
      streams: StreamLimit(configuration.maximumStreams),
      engine: engine, monitoring: monitoring
    ).add(to: router)
    return router
  }

  private var http: HTTP1Channel.Configuration {
    let notice = RareNotice(logger)
    let anonymous = StreamLimit(16)
    return .init(
      additionalChannelHandlers: [
        HandshakeDeadline(configuration.handshakeTimeout, anonymous: anonymous),
        UnauthenticatedConnectionWatch(notice),
      ],
      idleTimeout: configuration.idleTimeout,
      httpDecoderConfiguration: .init(
        maxHeaderFieldSize: 16 << 10, maxHeaderListSize: 32 << 10, maxHeaderFieldCount: 100))
  }
}
