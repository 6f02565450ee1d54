import Foundation
public import Logging
public import NIOCore
public import NIOPosix
public import ServerSupport
public import ServiceLifecycle
import Support

/// Takes the requests for all stacks' purgers from HAProxy, on a unix socket. It runs until graceful shutdown and never
/// fails: while it cannot listen, HAProxy uses the other nodes.
public struct PurgerServer: Service {
  private let path: String
  private let socketGroup: String
  private let routes: EndpointRoutes
  private let group: any EventLoopGroup
  private let logger: Logger

  /// - Parameters:
  ///   - path: the socket; its directory is created when missing.
  ///   - socketGroup: the user group that may connect besides the owner.
  public init(
    path: String, socketGroup: String, node: String, gateway: any ManagerGateway, registry: MetricsRegistry,
    logger: Logger, group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
  ) {
    self.path = path
    self.socketGroup = socketGroup
    self.group = group
    self.logger = logger
    // Only the limits and the node's name apply to a unix socket.
    let configuration = ZoneEndpointServer.Configuration(
      host: "", port: 0, allowed: NetworkList([]), names: [], node: node, version: "")
    routes = EndpointRoutes(
      configuration: configuration, names: EndpointNames([], port: 0), gateway: gateway, registry: registry,
      metrics: EndpointMetrics(registry, server: "purger", logger: logger), isPurger: true)
  }

  public func run() async {
    let connections = ConnectionSet(
      maximum: routes.configuration.maximumConnections, maximumUnauthenticated: 0)
    guard let channel = await cancelWhenGracefulShutdown({ await listenWhenPossible(connections) }) else {
      return
    }
    // Cancellation ends the server in the same way.
    try? await gracefulShutdown()
    try? await channel.close()
    await connections.quiesce(within: .seconds(2), on: group.any())
  }

  /// The listening channel, or nil when cancelled.
  private func listenWhenPossible(_ connections: ConnectionSet) async -> (any Channel)? {
    var lastReason: String?
    return try? await waitFor(every: .seconds(2)) { () -> (any Channel)? in
      do {
        let channel = try await listen(connections)
        grantAccess()
        logger.info("the purger is listening", metadata: ["socket": "\(path)"])
        return channel
      } catch {
        guard "\(error)" != lastReason else { return nil }
        lastReason = "\(error)"
        logger.error(
          "the purger cannot listen; purges go through other nodes until it can",
          metadata: [
            "socket": "\(path)", "reason": "\(error)",
            "remedy": "make the directory writable for tercetd and remove any other file at this path",
          ])
        return nil
      }
    }
  }

  private func listen(_ connections: ConnectionSet) async throws -> any Channel {
    let directory = URL(filePath: path).deletingLastPathComponent().path
    // HAProxy must pass through it whatever the umask is. If it cannot be created, binding fails.
    if mkdir(directory, 0o755) == 0 { chmod(directory, 0o755) }
    return try await ServerBootstrap(group: group)
      .serverChannelOption(.backlog, value: 1_024)
      .serverChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandlers(
            AcceptBackoffHandler(),
            AcceptGate(connections: connections, allowed: routes.configuration.allowed))
        }
      }
      .childChannelOption(.allowRemoteHalfClosure, value: true)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try routes.configuration.addHTTP(to: channel.pipeline.syncOperations)
          try channel.pipeline.syncOperations.addHandler(EndpointHandler(routes: routes, batcher: nil))
        }
      }
      .bind(unixDomainSocketPath: path, cleanupExistingSocketFile: true).get()
  }

  private func grantAccess() {
    if chmod(path, 0o660) == 0, let id = getgrnam(socketGroup)?.pointee.gr_gid, chown(path, .max, id) == 0 {
      return
    }
    logger.error(
      "the purger's socket cannot be given to HAProxy's group",
      metadata: [
        "socket": "\(path)", "remedy": "create the group \(socketGroup) and restart tercetd as root",
      ])
  }
}
