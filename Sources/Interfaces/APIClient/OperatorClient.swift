public import APIDocuments
import APITransport
import AsyncHTTPClient
import Glibc
public import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import Synchronization

/// Asks the cluster's managers on behalf of an operator.
///
/// Any manager can answer. The client tries them in turn, first with a short timeout, so that an unreachable
/// zone costs a fraction of a second. An intent carries the same request ID to each, so it is applied once. A
/// stale or incomplete answer to a read is returned only if no manager has a better one.
public final class OperatorClient: Sendable {
  public struct Configuration: Sendable {
    /// The cluster's identity; managers prove that they belong to it.
    public var cluster: String
    /// The managers, in the order in which they are tried.
    public var managers: [Manager]
    /// Certificates and key in PEM.
    public var authorityPEM: String
    public var certificatePEM: String
    public var keyPEM: String
    /// How long to wait for a manager's connection: in the first round through all of them, and in further
    /// rounds through those that did not answer. A zone that is cut must not cost seconds, and a slow machine
    /// must not fail.
    public var connectTimeouts: [TimeAmount] = [.milliseconds(300), .seconds(3)]
    /// The read timeout. Streams carry a keep-alive every few seconds.
    public var silence = TimeAmount.seconds(10)
    /// Makes the client follow the cluster: when an answer lists other managers, it calls this and goes on with them.
    public var onManagers: (@Sendable ([Manager]) -> Void)?
    /// The gateways for nodes that cannot be reached directly.
    public var gateways: (any Gateways)?
    public var expiry: Expiry?
    /// Makes the client refuse to change a cluster below `FeatureLevel.minimum`: see `requireMinimumLevel`.
    public var requiresMinimumLevel = false
    fileprivate var isJoining = false

    /// The configuration for a machine without a certificate.
    ///
    /// - Parameter authorityPEM: nil accepts any server, to fetch the authority's certificate and nothing else.
    public static func joining(_ managers: [Manager], authorityPEM: String?, gateways: (any Gateways)? = nil)
      -> Configuration
    {
      var configuration = Configuration(
        cluster: "", managers: managers, authorityPEM: authorityPEM ?? "", certificatePEM: "", keyPEM: "")
      configuration.isJoining = true
      configuration.gateways = gateways
      return configuration
    }

    public init(
      cluster: String, managers: [Manager], authorityPEM: String, certificatePEM: String, keyPEM: String
    ) {
      self.cluster = cluster
      self.managers = managers
      self.authorityPEM = authorityPEM
      self.certificatePEM = certificatePEM
      self.keyPEM = keyPEM
    }
  }

  public typealias Manager = NodeEndpoint

  /// The nodes that the client knows.
  private struct Directory {
    var managers: [Manager]
    /// The managers and workers of the last answer.
    var listed: [Manager] = []
  }

  /// The configuration's managers. Only their names resolve.
  private let configured: [Manager]
  private let cluster: String
  private let expiry: Expiry?
  /// One client for each of the configuration's time-outs.
  private let clients: [HTTPClient]
  /// The clients for streams, which notice silence themselves.
  private let streamClients: [HTTPClient]
  private let connectTimeouts: [TimeAmount]
  /// The routes, or nil without gateways.
  private let routes: Routes?
  let silence: TimeAmount
  /// Whether the level has to be checked. False once the cluster was seen at the minimum level.
  let needsLevelCheck: Atomic<Bool>
  /// Guards the manager that answered last, tried first next time.
  private let lastResponder: Mutex<String?>
  /// The manager that the operator has named. Its own view is accepted even when stale.
  private let chosen: String?
  private let directory: Mutex<Directory>
  private let onManagers: (@Sendable ([Manager]) -> Void)?

  public var managers: [Manager] { directory.withLock { $0.managers } }

  /// The managers, and the other nodes that answers have listed so far.
  public var nodes: [Manager] {
    let known = directory.withLock { $0 }
    return known.managers + known.listed.filter { node in !known.managers.contains { $0.name == node.name } }
  }

  /// A manager without a quorum abandons a proposal sooner than this.
  private static let patience = TimeAmount.seconds(8)
  /// How long to wait for a better answer when a stale one is at hand.
  private static let timeoutWithFallback = TimeAmount.seconds(2)
  static let maximumAnswerBytes = 64 << 20

  /// - Parameter manager: the name of the manager to begin with; nil for the first.
  /// - Throws: `ClientError.badCredentials`.
  public init(_ configuration: Configuration, beginningWith manager: String? = nil) throws(ClientError) {
    cluster = configuration.cluster
    expiry = configuration.expiry
    configured = configuration.managers
    directory = Mutex(Directory(managers: configuration.managers))
    lastResponder = Mutex(manager)
    chosen = manager
    onManagers = configuration.onManagers
    silence = configuration.silence
    needsLevelCheck = Atomic(configuration.requiresMinimumLevel)
    connectTimeouts = configuration.connectTimeouts
    do {
      let tls = try Self.tls(configuration)
      func clients(read: TimeAmount?) -> [HTTPClient] {
        configuration.connectTimeouts.map {
          HTTPClient(configuration: Self.http(configuration, tls, .init(connect: $0, read: read)))
        }
      }
      self.clients = clients(read: silence)
      streamClients = clients(read: nil)
      let patient = Self.http(
        configuration, tls, .init(connect: configuration.connectTimeouts.last, read: configuration.silence))
      routes = configuration.gateways.map { gateways in
        Routes(gateways) { node, socket in
          Tunnel(
            to: node, named: OperatorClient.name(of: node, in: configuration.cluster), at: socket,
            like: patient)
        }
      }
    } catch {
      throw .badCredentials(reason: "\(error)")
    }
  }

  /// Closes all connections and waits for that. An unresponsive peer costs seconds.
  public func shutdown() async {
    for client in clients + streamClients { try? await client.shutdown() }
  }

  deinit {
    // A deinitializer cannot wait, and the only possible error is that the client is shut down already.
    for client in clients + streamClients { client.shutdown { _ in } }
  }

  private static func tls(_ configuration: Configuration) throws -> TLSConfiguration {
    var tls = TLSConfiguration.makeClientConfiguration()
    tls.minimumTLSVersion = .tlsv13
    let isJoining = configuration.isJoining
    guard !isJoining || !configuration.authorityPEM.isEmpty else {
      tls.certificateVerification = .none
      return tls
    }
    tls.trustRoots = .certificates(
      try NIOSSLCertificate.fromPEMBytes(Array(configuration.authorityPEM.utf8)))
    guard !isJoining else { return tls }
    tls.certificateChain = try NIOSSLCertificate.fromPEMBytes(Array(configuration.certificatePEM.utf8))
      .map { .certificate($0) }
    tls.privateKey = .privateKey(
      try NIOSSLPrivateKey(bytes: Array(configuration.keyPEM.utf8), format: .pem))
    return tls
  }

  private static func http(
    _ configuration: Configuration, _ tls: TLSConfiguration, _ timeout: HTTPClient.Configuration.Timeout
  ) -> HTTPClient.Configuration {
    var http = HTTPClient.Configuration(
      tlsConfiguration: tls, redirectConfiguration: .disallow, timeout: timeout)
    http.httpVersion = .http1Only
    http.connectionPool.retryConnectionEstablishment = false
    http.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = 64
    // Each manager is verified by the name or address in its certificate, so none can impersonate another.
    for manager in configuration.managers {
      http.dnsOverride[name(of: manager, in: configuration.cluster)] = manager.address
    }
    return http
  }

  private static func name(of manager: Manager, in cluster: String) -> String {
    "\(manager.name).\(cluster).tercet"
  }
}

// MARK: Reaching one node

extension OperatorClient {
  /// The attempts at a node, one for each connect timeout.
  var rounds: Range<Int> { connectTimeouts.indices }

  /// Sends a request once, directly or through a gateway. Every request passes here.
  ///
  /// - Parameter timeout: until the answer begins.
  func execute(
    _ request: HTTPClientRequest, at node: Manager, round: Int, isStream: Bool, timeout: TimeAmount
  )
    async throws -> HTTPClientResponse
  {
    let direct = isStream ? streamClients : clients
    guard let routes else { return try await direct[round].execute(request, timeout: timeout) }
    let probe = Routes.Probe(
      request: self.request(Question("/v1/authority"), to: node), direct: clients[clients.count - 1])
    let tunnel = try await routes.tunnel(
      to: node, probe, retryLimit: round == 0 ? nil : Duration(min(connectTimeouts[round], timeout)))
    let connecting = NIODeadline.now() + connectTimeouts[round] + .seconds(1)
    do {
      if let tunnel { return try await tunnel.execute(request, isStream: isStream, timeout: timeout) }
      let response = try await direct[round].execute(request, timeout: timeout)
      await routes.noteDirectAnswer()
      return response
    } catch {
      if tunnel != nil || round > 0 { await routes.noteFailure(of: node) }
      // A firewall may reject instead of dropping. An open connection gets these errors only after minutes.
      guard Self.isConnectFailure(error, inTunnel: tunnel != nil), NIODeadline.now() < connecting else {
        throw error
      }
      throw NodeFailure(tunnel == nil ? Self.reason(error, at: node) : "the connection through ssh has ended")
    }
  }

  private static func isConnectFailure(_ error: any Error, inTunnel: Bool) -> Bool {
    if case NIOSSLError.handshakeFailed = error { return inTunnel }
    let codes = [ENOENT, ECONNREFUSED, EHOSTUNREACH, ENETUNREACH, EADDRNOTAVAIL, EAFNOSUPPORT, EACCES, EPERM]
    return codes.contains((error as? IOError)?.errnoCode ?? 0)
  }
}

// MARK: Asking one manager after the other

extension OperatorClient {
  /// An HTTP request.
  struct Question: Sendable {
    var path: String
    var body: ByteBuffer?
    var isReadOnly = false
    /// The answer has the keys of `Freshness`, and may be stale.
    var mayBeStale: Bool

    init(_ path: String, body: ByteBuffer? = nil, mayBeStale: Bool = false) {
      self.path = path
      self.body = body
      self.mayBeStale = mayBeStale
    }

    var changes: Bool { body != nil && !isReadOnly }
  }

  /// The managers, the one that answered last first.
  private var inOrder: [Manager] {
    let managers = managers
    let lastResponder = lastResponder.withLock { $0 }
    guard let place = managers.firstIndex(where: { $0.name == lastResponder }) else { return managers }
    return [managers[place]] + managers[..<place] + managers[(place + 1)...]
  }

  /// Asks the managers. A change is only sent to a cluster that has the minimum level.
  func ask(_ question: Question) async throws(ClientError) -> ByteBuffer {
    if question.changes { try await requireMinimumLevel() }
    do throws(ClientError) {
      return try await askInTurn(question)
    } catch {
      throw await explaining(error)
    }
  }

  /// Returns the first final answer: one that no other manager could improve on.
  func askInTurn(_ question: Question) async throws(ClientError) -> ByteBuffer {
    try expiry?.check()
    var attempts: [ClientError.Attempt] = []
    var left = inOrder
    var fallback: (bytes: ByteBuffer, freshness: Freshness)?
    for round in rounds {
      attempts.removeAll { attempt in left.contains { $0.name == attempt.manager } }
      var unreached: [Manager] = []
      for manager in left {
        let patience = fallback == nil ? Self.patience : Self.timeoutWithFallback
        switch await answer(of: manager, to: question, round: round, within: patience) {
        case .settled(let bytes):
          if let freshness = shortcoming(of: bytes, to: question, from: manager) {
            if fallback.map({ freshness.isBetter(than: $0.freshness) }) ?? true {
              fallback = (bytes, freshness)
            }
            continue
          }
          lastResponder.withLock { $0 = manager.name }
          return bytes
        case .rejected(let error): throw error
        case .unable(let reason, let code):
          attempts.append(.init(manager, reason, code, isOpen: question.changes && code == .noQuorum))
        case .silent(let reason): attempts.append(.init(manager, reason, isOpen: question.changes))
        case .unreached(let reason):
          attempts.append(.init(manager, reason))
          unreached.append(manager)
        }
      }
      // Without a quorum some managers are unreachable, and a second round would only cost seconds.
      if let fallback { return fallback.bytes }
      left = unreached
    }
    throw .allFailed(attempts)
  }

  /// The freshness of an answer that another manager may better; nil if the answer is final.
  private func shortcoming(of bytes: ByteBuffer, to question: Question, from manager: Manager) -> Freshness? {
    // The caller reports an unreadable answer when it decodes the whole document.
    guard question.mayBeStale, manager.name != chosen,
      let freshness = try? JSON.decode(Freshness.self, from: bytes.readableBytesView),
      freshness.warning != nil
    else { return nil }
    return freshness
  }

  private enum Answer {
    case settled(ByteBuffer)
    /// No other manager would say otherwise.
    case rejected(ClientError)
    /// The manager was reached and cannot do it now.
    case unable(String, FailureCode?)
    /// The manager may have received the request, and the outcome is unknown.
    case silent(String)
    case unreached(String)
  }

  private func answer(
    of manager: Manager, to question: Question, round: Int, within patience: TimeAmount
  ) async -> Answer {
    do {
      let response = try await execute(
        request(question, to: manager), at: manager, round: round, isStream: false, timeout: patience)
      learn(from: response.headers, of: manager)
      let body = try await response.body.collect(upTo: Self.maximumAnswerBytes)
      return Self.answer(response.status, body)
    } catch {
      let reason = await Self.examinedReason(error, at: manager)
      if Self.neverConnected(error) { return .unreached(reason) }
      return Self.mayHaveArrived(error) ? .silent(reason) : .unable(reason, nil)
    }
  }

  /// Only a manager's list counts. An operator who reaches it through a tunnel or NAT has no use for the other managers'
  /// own addresses.
  func learn(from headers: HTTPHeaders, of sender: Manager) {
    guard managers.contains(sender), let header = headers.first(name: NodeEndpoint.managersHeader) else {
      return
    }
    let latest = NodeEndpoint.list(in: header)
    let workers = NodeEndpoint.list(in: headers.first(name: NodeEndpoint.workersHeader) ?? "")
    let isChange = directory.withLock { known in
      known.listed = latest + workers
      guard onManagers != nil, latest.contains(sender), Set(latest) != Set(known.managers) else {
        return false
      }
      known.managers = latest
      return true
    }
    if isChange { onManagers?(latest) }
  }

  /// Whether the connection was lost, or the time was up, when the question may have been read already.
  private static func mayHaveArrived(_ error: any Error) -> Bool {
    switch error {
    case NIOSSLError.uncleanShutdown: true
    case let error as HTTPClientError:
      [.readTimeout, .deadlineExceeded, .remoteConnectionClosed].contains(error)
    case let error as IOError: [ECONNRESET, EPIPE, ETIMEDOUT].contains(error.errnoCode)
    default: false
    }
  }

  /// Whether no connection was made. Only then is a retry with a longer timeout useful.
  static func neverConnected(_ error: any Error) -> Bool {
    let timeouts: [HTTPClientError] = [.connectTimeout, .tlsHandshakeTimeout, .getConnectionFromPoolTimeout]
    return error is NIOConnectionError || error is NodeFailure
      || (error as? HTTPClientError).map(timeouts.contains) == true
  }

  private static func answer(_ status: HTTPResponseStatus, _ body: ByteBuffer) -> Answer {
    switch status.code {
    case 200..<300, 409: return .settled(body)
    case 400..<500:
      let failure = failure(in: body)
      return .rejected(
        .rejected(failure?.code ?? .badRequest, message: failure?.message ?? "it answers \(status.code)"))
    default:
      let failure = failure(in: body)
      return .unable(failure?.message ?? "it answers \(status.code)", failure?.code)
    }
  }

  static func failure(in body: ByteBuffer) -> FailureDocument.Failure? {
    (try? JSON.decode(FailureDocument.self, from: body.readableBytesView))?.error
  }

  func request(_ question: Question, to manager: Manager) -> HTTPClientRequest {
    // Any other node proves who it is by the address in its certificate.
    let isNamed = !cluster.isEmpty && configured.contains(manager)
    let host = isNamed ? "\(Self.name(of: manager, in: cluster)):\(manager.port)" : manager.endpoint
    var request = HTTPClientRequest(url: "https://\(host)\(question.path)")
    if let body = question.body {
      request.method = .POST
      request.headers.add(name: "content-type", value: "application/json")
      request.body = .bytes(body)
    }
    return request
  }

  /// Describes a connection error for operators; the libraries' descriptions are for programmers.
  static func reason(_ error: any Error, at manager: Manager) -> String {
    switch error {
    case let error as NodeFailure: error.description
    case let error as HTTPClientError: reason(error)
    case let error as NIOConnectionError:
      error.connectionErrors.first.map { reason($0.error, at: manager) }
        ?? "it cannot be reached at \(manager.endpoint)"
    case let error as IOError where error.errnoCode == ECONNREFUSED:
      "it refused the connection at \(manager.endpoint); does tercetd run there?"
    case is IOError: "it cannot be reached at \(manager.endpoint): \(ConnectionTrouble.words(for: error))"
    case _ where ConnectionTrouble.isRejectedCertificate(error):
      "TLS failed: its certificate has expired or is another cluster's; run `tercetd --check` there"
    default: ConnectionTrouble.words(for: error)
    }
  }

  private static func reason(_ error: HTTPClientError) -> String {
    switch error {
    case .connectTimeout, .tlsHandshakeTimeout, .getConnectionFromPoolTimeout: "it does not answer"
    case .readTimeout, .deadlineExceeded: "it did not answer in time"
    case .remoteConnectionClosed: "it closed the connection"
    default: error.description
    }
  }

  /// A stream from one manager: its bytes as they come.
  func open(_ question: Question, at manager: Manager) async throws(ClientError) -> HTTPClientResponse.Body {
    try expiry?.check()
    var reason = ""
    for round in rounds {
      do {
        let response = try await execute(
          request(question, to: manager), at: manager, round: round, isStream: true, timeout: Self.patience)
        if response.status == .ok {
          lastResponder.withLock { $0 = manager.name }
          return response.body
        }
        let body = try await response.body.collect(upTo: Self.maximumAnswerBytes)
        switch Self.answer(response.status, body) {
        case .rejected(let error): throw await explaining(error)
        case .unable(let reason, let code): throw ClientError.allFailed([.init(manager, reason, code)])
        case .settled, .silent, .unreached:
          throw ClientError.noQuorum([.init(manager, "\(response.status)", nil)])
        }
      } catch let error as ClientError {
        throw error
      } catch {
        reason = Self.reason(error, at: manager)
      }
    }
    throw .noQuorum([.init(manager, reason)])
  }

  /// Opens the response from the first manager that can be reached.
  func open(_ question: Question) async throws(ClientError) -> HTTPClientResponse.Body {
    var attempts: [ClientError.Attempt] = []
    for manager in inOrder {
      do throws(ClientError) {
        return try await open(question, at: manager)
      } catch {
        guard let more = error.attempts else { throw error }
        attempts += more
      }
    }
    throw .allFailed(attempts)
  }
}

extension NodeEndpoint {
  var endpoint: String { address.contains(":") ? "[\(address)]:\(port)" : "\(address):\(port)" }
}

extension ClientError.Attempt {
  init(
    _ manager: OperatorClient.Manager, _ reason: String, _ code: FailureCode? = nil, isOpen: Bool = false
  ) {
    self.init(manager: manager.name, zone: manager.zone, reason: reason, code: code, isOpen: isOpen)
  }
}
