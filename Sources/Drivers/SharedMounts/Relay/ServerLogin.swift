import Glibc
import NIOCore
import NIOPosix
import NIOSSL

/// Opens sessions on the primary.
actor ServerLogin {
  private typealias Response = PostgresMessage.Response

  /// The load balancer holds a connection for a while when there is no primary.
  private static let timeout = TimeAmount.seconds(30)

  /// The site's `parameters` apply to the whole server, so the session sets everything that the file system relies on.
  private static let settings = [
    "client_encoding": "UTF8", "client_min_messages": "warning", "standard_conforming_strings": "on",
    "default_transaction_isolation": "read committed", "search_path": "public",
    "statement_timeout": "0", "lock_timeout": "0", "idle_session_timeout": "0",
    // A node that dies within a transaction must not lock a directory until TCP gives up. JuiceFS never pauses in a
    // transaction, and repeats one that is ended by mistake.
    "idle_in_transaction_session_timeout": "2s",
  ]

  nonisolated let unownedExecutor: UnownedSerialExecutor
  private let loop: any EventLoop
  private let credentials: PostgresRelay.Credentials
  private let applicationName: String
  private let upstream: @Sendable () -> PostgresRelay.Address
  private var scramKey: SCRAM.Key?
  private var tlsContext: NIOSSLContext?

  init(
    on loop: any EventLoop, credentials: PostgresRelay.Credentials, applicationName: String,
    upstream: @escaping @Sendable () -> PostgresRelay.Address
  ) {
    self.loop = loop
    self.credentials = credentials
    self.applicationName = applicationName
    self.upstream = upstream
    unownedExecutor = loop.executor.asUnownedSerialExecutor()
  }

  /// Makes one attempt, which cancellation ends.
  ///
  /// - Throws: `RelayError.unavailable`, also if the server is not a primary.
  func connect() async throws(RelayError) -> ServerConnection {
    let address = upstream()
    do {
      let socket = try await bootstrap.connect(host: address.host, port: address.port) { channel in
        channel.eventLoop.makeCompletedFuture { try PostgresSocket.attach(to: channel) }
      }
      let timer = loop.scheduleTask(in: Self.timeout) {
        socket.assumeIsolated { $0.close(because: "the login timed out") }
      }
      defer { timer.cancel() }
      do {
        return try await withTaskCancellationHandler {
          try await logIn(on: socket)
        } onCancel: {
          socket.cancel()
        }
      } catch {
        await socket.close(because: "\(error)")
        throw error
      }
    } catch {
      throw .unavailable("cannot connect to \(address.host):\(address.port): \(error)")
    }
  }

  private nonisolated var bootstrap: ClientBootstrap {
    ClientBootstrap(group: loop).connectTimeout(.seconds(2))
      .channelOption(.tcpOption(.tcp_nodelay), value: 1)
      .channelOption(.recvAllocator, value: PostgresSocket.readAllocator)
      // The peer is the node's own load balancer, but its address may be removed.
      .channelOption(.socketOption(.so_keepalive), value: 1)
      .channelOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: 10)
      .channelOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: 5)
      .channelOption(.tcpOption(.init(rawValue: TCP_USER_TIMEOUT)), value: 30_000)
  }

  private func logIn(on socket: PostgresSocket) async throws -> ServerConnection {
    try await negotiateTLS(on: socket)
    var startup = ByteBuffer(integer: PostgresMessage.protocolVersion)
    let identity = [
      "user": credentials.user, "database": credentials.database, "application_name": applicationName,
    ]
    for (name, value) in Array(identity) + Self.settings {
      startup.writeNullTerminatedString(name)
      startup.writeNullTerminatedString(value)
    }
    startup.writeInteger(UInt8(0))
    await socket.send(frame: startup)
    var scram = SCRAM(password: credentials.password, key: scramKey)
    var parameters: [PostgresMessage] = []
    while true {
      let message = try await socket.readMessage()
      switch message.type {
      case Response.error: throw RelayError.unavailable(message.field("M"))
      case Response.authentication:
        if let reply = try Self.reply(to: message, with: &scram) {
          await socket.send([PostgresMessage(type: PostgresMessage.Request.password, body: reply)])
        }
        scramKey = scram.key
      case Response.parameterStatus:
        let pair = message.strings(2)
        if pair == ["in_hot_standby", "on"] || pair == ["default_transaction_read_only", "on"] {
          throw RelayError.unavailable("the server is read-only")
        }
        parameters.append(PostgresMessage(type: message.type, strings: pair))
      case Response.readyForQuery: return ServerConnection(socket: socket, parameters: parameters)
      default: break
      }
    }
  }

  /// Negotiates like libpq's `sslmode=prefer`: it encrypts if the server can, and does not verify the
  /// certificate.
  private func negotiateTLS(on socket: PostgresSocket) async throws {
    await socket.send(frame: ByteBuffer(integer: PostgresMessage.tlsRequest))
    let answer = String(buffer: try await socket.read(byteCount: 1))
    if answer == "N" { return }
    // Bytes that came before the handshake must not pass for encrypted ones.
    guard answer == "S", await socket.isQuiet else {
      throw RelayError.unavailable("the server did not accept the connection")
    }
    var configuration = TLSConfiguration.makeClientConfiguration()
    configuration.certificateVerification = .none
    configuration.trustRoots = .certificates([])
    let context = try tlsContext ?? NIOSSLContext(configuration: configuration)
    tlsContext = context
    try socket.channel.pipeline.syncOperations.addHandler(
      NIOSSLClientHandler(context: context, serverHostname: nil), name: PostgresSocket.tlsHandlerName,
      position: .first)
  }

  private static func reply(to request: PostgresMessage, with scram: inout SCRAM) throws(RelayError)
    -> ByteBuffer?
  {
    enum Step: Int32 {
      case accepted = 0
      case begin = 10
      case challenge = 11
      case signature = 12
    }
    var body = request.body
    switch body.readInteger().flatMap(Step.init) {
    case .accepted: return nil
    case .begin:
      var reply = ByteBuffer()
      reply.writeNullTerminatedString(SCRAM.mechanism)
      reply.writeInteger(Int32(scram.clientFirst.utf8.count))
      reply.writeString(scram.clientFirst)
      return reply
    case .challenge: return ByteBuffer(string: try scram.clientFinal(answering: String(buffer: body)))
    case .signature:
      try scram.verify(serverFinal: String(buffer: body))
      return nil
    case nil: throw .unavailable("the server asks for another authentication method than \(SCRAM.mechanism)")
    }
  }
}
