package import APIDocuments
import Cluster
import DequeModule
import Manager
import Timing

extension ViewReader {
  package var caches: [CacheStatus] { state.caches.values.map(status(of:)) }

  private func status(of cache: Cache) -> CacheStatus {
    let report = freshReport(of: cache.node)?.caches.first { $0.cache == cache.name }
    // The node's report may be ahead of the position in the log, and applied purges stay applied.
    let position = max(cache.position, report?.position ?? 0)
    let mustForget = cache.isNew && (report?.position ?? 0) == 0
    let missing = mustForget ? (count: nil, oldest: nil) : state.purges.missing(after: position)
    let since =
      missing.oldest?.wallClockMilliseconds
      ?? (missing.count == nil ? cache.lackingSinceMilliseconds : nil)
    return CacheStatus(
      name: cache.name, node: cache.node, zone: zone(of: cache.node),
      reachable: report?.isReachable == true, position: position, lag: missing.count,
      staleSinceMilliseconds: since,
      staleMilliseconds: missing.count == 0 || since != nil
        ? staleness(lacks: missing.count != 0, since: since, cache) : nil,
      bans: report?.bans, counts: report?.counts)
  }

  /// The cache's staleness in milliseconds. Purges that this manager has not received count as missing too,
  /// but only for its own caches, which depend on it.
  private func staleness(lacks: Bool, since oldest: Int64?, _ cache: Cache) -> Int {
    // Use the clock of the manager that accepted the purge, unless this manager has seen the cache up to
    // date.
    let told = oldest.map { Self.milliseconds(from: $0, to: view.wallClockMilliseconds) } ?? 0
    let lacking = lacks ? view.cacheAges[cache.name]?.milliseconds ?? told : 0
    let unheard = view.unconfirmedFor.milliseconds
    // Tolerate a short silence: an election must not take a cache out of service. Heartbeats come ten times a
    // second.
    return cache.node == view.node && unheard > Self.usualSilence ? max(lacking, unheard) : lacking
  }

  /// Zero if `start` is in the future: other managers' clocks may be arbitrarily wrong.
  private static func milliseconds(from start: Int64, to end: Int64) -> Int {
    guard start < end else { return 0 }
    let (elapsed, overflow) = end.subtractingReportingOverflow(start)
    return overflow ? .max : Int(elapsed)
  }

  private static let usualSilence = 1_000
}
