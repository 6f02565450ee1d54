import APIDocuments
import Cluster
import Manager
import NIOHTTP1
import Raft
import ServerSupport

/// The state that all connections of the zone endpoint share (settings and the manager), and the responses to
/// all requests except `PURGE`.
struct EndpointRoutes: Sendable {
  let configuration: ZoneEndpointServer.Configuration
  let names: EndpointNames
  let gateway: any ManagerGateway
  let registry: MetricsRegistry
  let metrics: EndpointMetrics
  /// Whether this instance serves the purger's socket, where file permissions and the stacks' networks decide
  /// who may connect.
  var isPurger = false

  private static let readMethods = "GET, HEAD, OPTIONS"
  /// Where batches of purges are posted to.
  static let batchPath = "/v1/purge"

  func response(to request: EndpointRequest) async -> EndpointResponse {
    switch request.method {
    case .GET, .HEAD, .OPTIONS: break
    case .POST where request.path == Self.batchPath: return await take(request)
    default: return .methodNotAllowed("\(Self.readMethods), PURGE")
    }
    switch request.path {
    case "/healthz": return health(ViewReader(await gateway.view()))
    case "/serving":
      let obstacle = ViewReader(await gateway.view()).obstacleToServing
      return .text(obstacle == nil ? .ok : .serviceUnavailable, obstacle ?? "it takes visitors")
    case "/metrics": return await exposition()
    case "/v1/targets": return .json(.ok, ViewReader(await gateway.view()).scrapeTargets)
    case "/cache":
      let health = CacheHealth(
        reader: ViewReader(await gateway.view()), maximumStaleness: configuration.maximumCacheStaleness)
      return health.answer(cache: request.parameter("cache"))
    case Self.batchPath: return .methodNotAllowed("POST")
    default: break
    }
    guard let check = DatabaseHealth.Check(path: request.path) else {
      return .text(.notFound, "there is nothing at this path; deploy/docs/commands.md lists the paths")
    }
    let health = DatabaseHealth(reader: ViewReader(await gateway.view()))
    return health.answer(
      check, database: request.parameter("database"), maximumLag: request.parameter("lag"))
  }

  /// The manager is healthy if it knows a leader and its state is current.
  private func health(_ reader: ViewReader) -> EndpointResponse {
    let leader = reader.leader
    let isHealthy = leader != nil && reader.view.isCurrent
    return .json(
      isHealthy ? .ok : .serviceUnavailable,
      ManagerHealth(
        node: reader.view.node, healthy: isHealthy, leader: leader?.name, term: reader.view.leadership.term,
        appliedIndex: reader.state.appliedIndex))
  }

  private func exposition() async -> EndpointResponse {
    let text = await PrometheusText(scraping: gateway, registry: registry, version: configuration.version)
    return EndpointResponse(
      status: .ok, headers: [("content-type", PrometheusText.contentType)], body: text.text)
  }
}

/// `GET /healthz`. Property names are the JSON keys.
public struct ManagerHealth: Hashable, Codable, Sendable {
  /// The manager that answered.
  public var node: String
  /// The manager knows a leader and its state is current. Status 200, otherwise 503.
  public var healthy: Bool
  /// The leader; missing while none is known.
  public var leader: String?
  public var term: UInt64
  public var appliedIndex: UInt64
}
