import APIDocuments
import AsyncHTTPClient
import Glibc
import NIOCore
import NIOPosix
import Support

/// Chooses between the direct connection to a node and a tunnel. It guards the routes that concurrent requests share.
///
/// Gateways are tried beside the second direct attempt and within its time, so they delay neither the request to a
/// reachable node nor the verdict on a dead one.
actor Routes {
  private enum Route {
    /// With the reason of the first gateway that has failed.
    case searching(failure: String?)
    case direct
    case tunnel(Tunnel)
    case closed(reason: String)
  }

  /// A request that needs no rights and changes nothing. Any answer proves the route.
  struct Probe: Sendable {
    let request: HTTPClientRequest
    let direct: HTTPClient
  }

  /// The lead of the direct connection, and of each gateway over the next.
  private static let headStart = Duration.milliseconds(600)
  /// How long a first attempt waits for a node that is known to need a gateway.
  private static let firstLimit = Duration.seconds(1)
  /// How long a slow login may take while no node has answered.
  private static let loginLimit = Duration.seconds(11)
  private static let probeLimit = TimeAmount.seconds(5)

  private let gateways: any Gateways
  private let makeTunnel: @Sendable (NodeEndpoint, _ socket: String) -> Tunnel
  private var routes: [NodeEndpoint: Route] = [:]
  /// By socket. They outlast their routes, because streams may still use them.
  private var tunnels: [String: Tunnel] = [:]
  private var firstSearch: ContinuousClock.Instant?
  private var hasAnswer = false
  private var hasDirectAnswer = false

  init(_ gateways: any Gateways, makeTunnel: @escaping @Sendable (NodeEndpoint, _ socket: String) -> Tunnel) {
    self.gateways = gateways
    self.makeTunnel = makeTunnel
  }

  /// Nil for the direct connection.
  ///
  /// - Parameter retryLimit: the connect timeout of a repeated attempt; nil for the first.
  /// - Throws: `NodeFailure` if there is no route.
  func tunnel(to node: NodeEndpoint, _ probe: Probe, retryLimit: Duration?) async throws -> Tunnel? {
    let isExpected = await gateways.areNeeded(for: node)
    switch routes[node] {
    case .tunnel(let tunnel)?: return tunnel
    case _ where retryLimit == nil && !isExpected: return nil
    case .direct?: return nil
    case .searching?: break
    case nil, .closed?:
      routes[node] = .searching(failure: nil)
      firstSearch = firstSearch ?? .now
      Task { await self.search(for: node, probe, isExpected: isExpected) }
    }
    let start = ContinuousClock.now
    while case .searching(let failure)? = routes[node] {
      let awaitsLogin =
        retryLimit != nil && !hasAnswer && ContinuousClock.now < (firstSearch ?? start) + Self.loginLimit
      guard awaitsLogin || ContinuousClock.now < start + (retryLimit ?? Self.firstLimit),
        await pause(for: .milliseconds(5))
      else { throw NodeFailure("it does not answer" + (failure.map { "; \($0)" } ?? "")) }
    }
    switch routes[node] {
    case .tunnel(let tunnel)?: return tunnel
    case .closed(let reason)?: throw NodeFailure(reason)
    default: return nil
    }
  }

  func noteDirectAnswer() {
    hasAnswer = true
    hasDirectAnswer = true
  }

  /// The next request looks for a route again.
  func noteFailure(of node: NodeEndpoint) {
    if case .searching? = routes[node] { return }
    routes[node] = nil
  }

  // MARK: Searching

  private enum Event: Sendable {
    case found(Tunnel?)
    case directFailed(any Error)
    case gatewayFailed(String)
    case nextGatewayIsDue
  }

  private func search(for node: NodeEndpoint, _ probe: Probe, isExpected: Bool) async {
    let candidates = await gateways.candidates(for: node)
    await withTaskGroup(of: Event.self) { group in
      defer { group.cancelAll() }
      group.addTask { await Self.tryDirectly(probe) }
      group.addTask { await Self.timer(isExpected ? .zero : Self.headStart) }
      var left = candidates[...]
      var running = 1
      var direct = ""
      var failure = String?.none
      while running > 0, let event = await group.next() {
        switch event {
        case .found(let tunnel):
          await gateways.record(areNeeded: tunnel != nil, for: node)
          routes[node] = tunnel.map(Route.tunnel) ?? .direct
          hasAnswer = true
          return
        case .directFailed(let error):
          running -= 1
          direct = OperatorClient.reason(error, at: node)
          // Where other nodes are reachable, this means that its daemon is stopped.
          if hasDirectAnswer, !isExpected, Self.isRefusal(error) { left = [] }
        case .gatewayFailed(let reason):
          running -= 1
          failure = failure ?? reason
          routes[node] = .searching(failure: failure)
        case .nextGatewayIsDue:
          if left.count > 1 { group.addTask { await Self.timer(Self.headStart) } }
        }
        guard let gateway = left.popFirst() else { continue }
        running += 1
        group.addTask { await self.tryGateway(gateway, to: node, probe) }
      }
      routes[node] = .closed(reason: direct + (failure.map { "; \($0)" } ?? ""))
    }
  }

  private static func timer(_ duration: Duration) async -> Event {
    await pause(for: duration)
    return .nextGatewayIsDue
  }

  private static func tryDirectly(_ probe: Probe) async -> Event {
    do {
      _ = try await probe.direct.execute(probe.request, timeout: probeLimit).body.collect(upTo: 1 << 20)
      return .found(nil)
    } catch {
      return .directFailed(error)
    }
  }

  /// Twice, because only its use reveals that a connection has not survived the gateway's reboot.
  private func tryGateway(_ gateway: String, to node: NodeEndpoint, _ probe: Probe) async -> Event {
    var reason = ""
    for _ in 1...2 {
      do {
        let socket = try await gateways.socket(to: node, through: gateway)
        let tunnel = tunnels[socket] ?? makeTunnel(node, socket)
        tunnels[socket] = tunnel
        _ = try await tunnel.execute(probe.request, isStream: false, timeout: Self.probeLimit).body
          .collect(upTo: 1 << 20)
        return .found(tunnel)
      } catch {
        reason = OperatorClient.reason(error, at: node)
        if OperatorClient.neverConnected(error) || Task.isCancelled { break }
        reason += " (tercetd must run, and sshd must allow TCP forwarding)"
      }
    }
    return .gatewayFailed("through ssh to \(gateway): \(reason)")
  }

  private static func isRefusal(_ error: any Error) -> Bool {
    let cause = (error as? NIOConnectionError)?.connectionErrors.first?.error ?? error
    return (cause as? IOError)?.errnoCode == ECONNREFUSED
  }
}
