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
    let mustForget = cache.isFlushing(by: report)
    let missing = mustForget ? (count: nil, oldest: nil) : state.purges.missing(after: position)
    let since =
      missing.oldest?.wallClockMilliseconds
      ?? (missing.count == nil ? cache.lackingSinceMilliseconds : nil)
    var status = CacheStatus(
      name: cache.name, node: cache.node, zone: zone(of: cache.node),
      reachable: report?.isReachable == true, position: position, lag: missing.count,
      staleSinceMilliseconds: since,
      staleMilliseconds: missing.count == 0 || since != nil
        ? staleness(lacks: missing.count != 0, since: since, cache) : nil,
      bans: report?.bans, counts: report?.counts)
    status.stack = state.stack(of: cache)
    status.sites = state.purger(of: cache)?.sites
    if state.httpPurger(of: cache) != nil { status.httpOnly = true }
    status.pendingUpdate = pendingUpdate(of: cache, isFlushing: mustForget)
    if cache.awaitsFlush { status.heldFlush = heldFlush(of: cache) }
    status.gap = report?.gap.map { .init(missedThrough: $0.missedThrough, sentThrough: $0.sentThrough) }
    if missing.count != 0 { status.obstacle = obstacle(of: cache) }
    if case let findings = problems(of: cache, .purgeIneffective), !findings.isEmpty {
      status.findings = findings
    }
    return status
  }

  var stacksStoppingCaches: [String] {
    state.purgers.filter { hasLeavingTasks(ServiceName(stack: $0.0, service: $0.1.cache)) }.map(\.0)
  }

  private func pendingUpdate(of cache: Cache, isFlushing: Bool) -> UInt64? {
    guard cache.task != nil else { return nil }
    var newest = cache.awaitsFlush || isFlushing ? cache.outdatedBy : 0
    for (name, service) in state.services
    where service.leadsToFlush && state.isOutdated(cache, byUpdateOf: name) {
      newest = max(newest, service.unflushedUpdate)
    }
    return newest == 0 ? nil : newest
  }

  /// The cache's node reports its failures, and the leader reports why its task is not replaced.
  private func problems(of cache: Cache, _ code: ProblemCode) -> [String] {
    let reporters = cache.node == leader?.name ? [cache.node] : [cache.node, leader?.name].compactMap { $0 }
    return reporters.flatMap { freshReport(of: $0)?.problems ?? [] }
      .filter { $0.code == code && $0.subject == cache.name }.map(\.message.withoutContainerOutput.encoded)
  }

  /// The leader's notes name the cache's node. A node's own report of a refused URL names none, and holds no flush.
  private func heldFlush(of cache: Cache) -> String? {
    let notes = leader.flatMap { freshReport(of: $0.name) }?.problems ?? []
    let note = notes.first { $0.code == .cacheStale && $0.subject == cache.name && $0.node != nil }
    return note?.message.withoutContainerOutput.encoded
  }

  private func obstacle(of cache: Cache) -> CacheStatus.Obstacle? {
    for code in [ProblemCode.purgeFailed, .cacheStale] {
      if let message = problems(of: cache, code).first { return .init(code: code, message: message) }
    }
    return nil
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

  /// The time from `start` to `end`, or zero if `start` is in the future: other managers' clocks may be
  /// arbitrarily wrong.
  private static func milliseconds(from start: Int64, to end: Int64) -> Int {
    guard start < end else { return 0 }
    let (elapsed, overflow) = end.subtractingReportingOverflow(start)
    return overflow ? .max : Int(elapsed)
  }

  private static let usualSilence = 1_000
}
