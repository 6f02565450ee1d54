/// SwarmAPI: a Docker socket that answers the Swarm API from cluster state, turns its writes into intents,
/// and passes other requests to the node's engine.

public import Logging
public import Manager
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
public import ServiceLifecycle
internal import Support
internal import Synchronization

/// Keeps the socket available. It logs and retries failures, so that they never stop the daemon.
public final class SwarmServer: Service {
  private static let maximumConnections = 1_024

  private let path: String
  private let engineSocket: String
  private let checkInterval: Duration
  private let logger: Logger
  private let view: @Sendable () async -> ClusterView
  private let provide: @Sendable (String) async throws -> Bool
  private let gateway: (any SwarmGateway)?
  private let loggedTasks = LoggedTasks()
  private let events = EventLog()
  private let attacher: ContainerAttacher?
  private let connections = Atomic(0)
  /// The last failure of each step: a repeated one is logged once.
  private let failures = Mutex<[String: String]>([:])

  /// - Parameters:
  ///   - checkInterval: between retries, and between checks of the socket file and its permissions.
  ///   - gateway: nil on a worker, which only answers from its view.
  ///   - provide: gives a new socket to containers; called with its path until it returns true.
  public init(
    path: String = "/run/tercet/swarm.sock", engineSocket: String, checkInterval: Duration = .seconds(1),
    logger: Logger, view: @escaping @Sendable () async -> ClusterView, gateway: (any SwarmGateway)? = nil,
    provide: @escaping @Sendable (String) async throws -> Bool, attacher: ContainerAttacher? = nil
  ) {
    self.path = path
    self.engineSocket = engineSocket
    self.checkInterval = checkInterval
    self.logger = logger
    self.view = view
    self.gateway = gateway
    self.provide = provide
    self.attacher = attacher
  }

  public func run() async {
    await cancelWhenGracefulShutdown { [self] in
      repeat {
        await attempt("serve the Swarm API") { try await serve() }
      } while await pause(for: checkInterval)
    }
  }

  /// Returns when the task is cancelled or the socket file is gone.
  private func serve() async throws {
    guard !SocketFile.isSame(path, as: engineSocket) else {
      throw SocketFile.Failure(
        description: "docker.socket leads to \(path); set it to the engine's own socket")
    }
    let file = try SocketFile(path: path)
    let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .serverChannelOption(.backlog, value: Int32(Self.maximumConnections))
      .serverChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandler(
            AcceptBackoffHandler(shouldForwardIOErrorCaught: false))
        }
      }
      .bind(try file.bind()) { channel in channel.eventLoop.makeCompletedFuture { try Connection(channel) } }
    logger.info("serving the Swarm API", metadata: ["socket": "\(path)"])
    failures.withLock { $0 = [:] }
    await withDiscardingTaskGroup { group in
      group.addTask {
        await self.attempt("accept Swarm API connections") { try await self.accept(on: listener) }
      }
      group.addTask { await self.provideToContainers() }
      group.addTask { await self.watchForEvents() }
      repeat {
        await attempt("set the permissions of the Swarm API socket") {
          try file.copyAccess(from: engineSocket)
        }
      } while await nextTick(of: checkInterval) && file.isIntact && listener.channel.isActive
      group.cancelAll()
    }
  }

  private func accept(on listener: NIOAsyncChannel<Connection, Never>) async throws {
    try await withThrowingDiscardingTaskGroup { group in
      try await listener.executeThenClose { clients in
        for try await client in clients { group.addTask { await self.serve(client) } }
      }
    }
  }

  private func serve(_ client: Connection) async {
    // Examined at once, before the process can end and another gets its ID.
    let peer = await client.peer()
    let session = ClientSession(
      client: client, peer: peer, engineSocket: engineSocket, view: view, gateway: gateway,
      loggedTasks: loggedTasks, events: events, logger: logger, attacher: attacher)
    defer { connections.subtract(1, ordering: .relaxed) }
    guard connections.add(1, ordering: .relaxed).newValue <= Self.maximumConnections else {
      return await session.refuse(
        APIError(.serviceUnavailable, "\(path) has \(Self.maximumConnections) open connections; close some"))
    }
    await session.run()
  }

  /// Without a client, the events only serve a later `since`.
  private func watchForEvents() async {
    guard gateway != nil else { return }
    repeat {
      events.observe(await view())
    } while await nextTick(of: events.hasSubscribers ? checkInterval / 10 : checkInterval)
  }

  private func provideToContainers() async {
    try? await waitUntil(every: checkInterval) {
      await attempt("give containers the Swarm API socket") { try await provide(path) } == true
    }
  }

  @discardableResult
  private func attempt<Value>(_ step: String, _ body: () async throws -> Value) async -> Value? {
    do { return try await body() } catch {
      let reason = "\(error)"
      if !Task.isCancelled, failures.withLock({ $0.updateValue(reason, forKey: step) }) != reason {
        logger.warning("cannot \(step); retrying", metadata: ["reason": "\(reason)"])
      }
      return nil
    }
  }
}
