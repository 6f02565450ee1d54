import APIDocuments
import AsyncHTTPClient
import Cluster
import Manager
import NIOCore
import NIOHTTP1
import NIOSSL
import ServerSupport
import Support

/// Requests the routed hosts through this node's HAProxy. It needs neither DNS nor a trusted certificate.
actor RouteWatch {
  private typealias Target = WatchedRoutes.Target

  /// A service that works gets one request in this time, however many hosts it has.
  private static let interval = Duration.seconds(10)
  private static let intervalWhileFailing = Duration.seconds(2)
  private static let timeout = Duration.seconds(8)
  private static let attempts = 3

  private let gateway: any ManagerGateway
  /// The address at which HAProxy takes visitors.
  private let address: String
  private var loops: [ServiceName: Task<Void, Never>] = [:]
  /// By service and URL.
  private var probes: [ServiceName: [String: NodeMonitoring.Probe]] = [:]
  private var refreshing: Set<String> = []

  init(gateway: any ManagerGateway, address: String) {
    self.gateway = gateway
    self.address = address
  }

  var results: [NodeMonitoring.Probe] {
    probes.values.flatMap(\.values).sorted { ($0.service, $0.name) < ($1.service, $1.name) }
  }

  func update(from state: State) {
    let routed = Set(state.services.filter { !$0.1.specification.routes.isEmpty }.map(\.0))
    for name in loops.keys where !routed.contains(name) {
      loops.removeValue(forKey: name)?.cancel()
      probes[name] = nil
    }
    for name in routed where loops[name] == nil { loops[name] = Task { await watch(name) } }
  }

  func stop() { for loop in loops.values { loop.cancel() } }

  /// Replaces the results of a stack's services, which may be those of an earlier version, by one new result each.
  func refresh(stack: String) async {
    guard refreshing.insert(stack).inserted else { return }
    defer { refreshing.remove(stack) }
    let reader = ViewReader(await gateway.view())
    update(from: reader.state)
    await withDiscardingTaskGroup { group in
      for name in loops.keys where name.stack == stack {
        probes[name] = nil
        let routes = reader.watchedRoutes(of: name)
        guard routes.hasReadyTask, let target = routes.targets.first else { continue }
        group.addTask { _ = await self.check(target, of: name) }
      }
    }
  }

  private func watch(_ name: ServiceName) async {
    var turn = 0
    var isCalm = false
    repeat {
      let routes = ViewReader(await gateway.view()).watchedRoutes(of: name)
      probes[name] = probes[name]?.filter { url, _ in routes.targets.contains { $0.url == url } }
      guard routes.hasReadyTask, !routes.targets.isEmpty else {
        for target in routes.targets { record(target, of: name, failure: "no ready task", isNew: true) }
        isCalm = routes.targets.isEmpty
        continue
      }
      turn += 1
      // The hosts that are not known to be up, and one of the others in turn. A failure ends the round.
      let ordered = routes.targets.indices.map { routes.targets[($0 + turn) % routes.targets.count] }
      isCalm = true
      for target in ordered
      where isCalm && (target == ordered[0] || probes[name]?[target.url]?.latencyMilliseconds == nil) {
        isCalm = await check(target, of: name)
      }
    } while await pause(for: isCalm ? Self.interval : Self.intervalWhileFailing)
  }

  /// Returns whether the host is up. A new failure counts only if it repeats, or has taken the whole timeout.
  private func check(_ target: Target, of name: ServiceName) async -> Bool {
    let hasFailed = probes[name]?[target.url].map { $0.failure != nil && !$0.isNew } == true
    var attemptsLeft = hasFailed ? 1 : Self.attempts
    repeat {
      let began = ContinuousClock.now
      let failure = await request(target)
      attemptsLeft -= 1
      guard failure == nil || attemptsLeft == 0 || .now - began >= Self.timeout else { continue }
      record(target, of: name, failure: failure, latency: .now - began)
      return failure == nil
    } while await pause(for: .milliseconds(500))
    return false
  }

  private func record(
    _ target: Target, of name: ServiceName, failure: String?, isNew: Bool = false, latency: Duration = .zero
  ) {
    guard !Task.isCancelled, loops[name] != nil else { return }
    var probe = NodeMonitoring.Probe(service: name.description, name: target.name, url: target.url)
    probe.isRoute = true
    probe.failure = failure
    probe.isNew = isNew
    if failure == nil { probe.latencyMilliseconds = Int(latency / .milliseconds(1)) }
    probes[name, default: [:]][target.url] = probe
  }

  /// Returns why the request failed. Any answer but a server error shows that the application works.
  private func request(_ target: Target) async -> String? {
    // The peer is this node's own HAProxy, and certificates have problems of their own.
    var tls = TLSConfiguration.makeClientConfiguration()
    tls.certificateVerification = .none
    tls.trustRoots = .certificates([])
    var configuration = HTTPClient.Configuration(tlsConfiguration: tls, redirectConfiguration: .disallow)
    configuration.httpVersion = .http1Only
    configuration.dnsOverride = [target.host: address]
    configuration.connectionPool.retryConnectionEstablishment = false
    let client = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
    // It fails only if the client was shut down before.
    defer { client.shutdown { _ in } }
    var request = HTTPClientRequest(url: target.url)
    request.headers = ["host": target.host, "user-agent": "tercet-uptime", "connection": "close"]
    do {
      let response = try await client.execute(request, timeout: TimeAmount(Self.timeout))
      // An application may log a response that nobody reads as an error.
      _ = try? await withDeadline(.seconds(1)) { try await response.body.collect(upTo: 1 << 20) }
      return response.status.code < 500 ? nil : "status \(response.status.code)"
    } catch {
      return HTTPSender.reason(error)
    }
  }
}
