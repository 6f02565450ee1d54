public import APIDocuments
import Cluster
import Manager
import NIOHTTP1
import ServerSupport
import Timing

/// Whether this node's caches may serve, for load balancers: 200 while they are fresh, 503 once one of them may hold
/// pages that were purged longer ago than is tolerated.
struct CacheHealth {
  let reader: ViewReader
  let maximumStaleness: Duration

  /// - Parameter name: one cache; nil for all caches on this node.
  func answer(cache name: String?) -> EndpointResponse {
    let caches = reader.caches.filter { $0.node == reader.view.node && (name == nil || $0.name == name) }
    guard !caches.isEmpty else {
      return .text(.notFound, "there is no cache \(name.map { "\($0) " } ?? "")on node \(reader.view.node)")
    }
    let report = CacheHealthReport(
      node: reader.view.node, fresh: caches.allSatisfy(isFresh),
      maximumStalenessMilliseconds: maximumStaleness.milliseconds, caches: caches)
    return .json(report.fresh ? .ok : .serviceUnavailable, report)
  }

  /// A manager that has not heard from a leader since it started does not know which purges it missed.
  private func isFresh(_ cache: CacheStatus) -> Bool {
    guard reader.view.isCurrent else { return false }
    return cache.staleMilliseconds.map { $0 <= maximumStaleness.milliseconds } ?? false
  }
}

/// The body of `/cache`. Property names are the JSON keys.
public struct CacheHealthReport: Hashable, Codable, Sendable {
  /// The node that answers, and whose caches are listed.
  public var node: String
  /// No cache is staler than is tolerated. Status 200, otherwise 503.
  public var fresh: Bool
  public var maximumStalenessMilliseconds: Int
  public var caches: [CacheStatus]
}
