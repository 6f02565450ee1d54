import APIDocuments
import Cluster

/// All reachable caches have applied a purge, or their tasks have been replaced. The others apply it when they return;
/// `waitsForAll` waits for them too.
struct PurgeGoal: Goal {
  /// The text for an unreachable cache, which may still be serving.
  static let unreachable =
    "not reachable; it is purged as soon as it is, and may serve the old page until then"

  let index: UInt64
  var waitsForAll = false
  var scope = PurgeScope([.everything])
  /// The first entry of a list that takes several; `index` is then the last.
  var firstIndex: UInt64?
  /// The limit of the wait once a cache's task is being replaced; nil if the operator has set a limit.
  var replacementLimit: TimeLimit?

  private var entries: ClosedRange<UInt64> { min(firstIndex ?? index, index)...index }

  func progress(in report: ProgressReport) -> Progress {
    let pending = pending(in: report)
    guard pending.isEmpty else { return pending.progress(towards: entries.lowerBound) }
    if isStoppingCaches(in: report) { return .moving }
    guard let host = scope.bannedHost(missing: report.caches) else { return .done }
    return .failed(
      "no cache has got the ban for \(host), because no x-purger has that host in its `sites`; correct the host, "
        + "or add it to `sites` and ban again. `tercet cache flush STACK` removes all pages of a stack")
  }

  func timeLimit(in report: ProgressReport) -> TimeLimit? {
    let isReplacing = pending(in: report).contains { $0.hasMissed(entries.lowerBound) && $0.obstacle == nil }
    return isReplacing || isStoppingCaches(in: report) ? replacementLimit : nil
  }

  private func pending(in report: ProgressReport) -> [CacheStatus] {
    report.caches.filter { !$0.hasApplied(entries) && ($0.reachable || waitsForAll) && !isSpared($0) }
  }

  /// A replaced task may still serve its old pages.
  private func isStoppingCaches(in report: ProgressReport) -> Bool {
    (report.stacksStoppingCaches ?? []).contains(where: scope.mayReplaceCaches(of:))
  }

  /// A fault of another site's cache does not fail this purge.
  private func isSpared(_ cache: CacheStatus) -> Bool { cache.obstacle != nil && !scope.concerns(cache) }

  /// The reasons why pages may stay although their caches have carried out the purge.
  func warnings(in report: ProgressReport) -> [String] {
    report.caches.filter(scope.concerns).flatMap { $0.findings ?? [] }
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    report.caches.map { .init(name: $0.name, text: text(for: $0)) }
  }

  private func text(for cache: CacheStatus) -> String {
    if scope.skips(cache) { return "skipped: its x-purger lists only other sites" }
    if cache.hasApplied(entries) { return "purged" }
    guard cache.reachable else { return Self.unreachable }
    if isSpared(cache) { return "skipped: it serves other sites, and has a problem; see `tercet cache ls`" }
    return cache.hasMissed(entries.lowerBound) ? cache.replacementText : "behind"
  }

  /// The unreachable caches that lack the purge.
  func behind(in report: ProgressReport) -> [String] {
    report.caches.filter { !$0.hasApplied(entries) && !$0.reachable }.map(\.name)
  }
}

extension CacheStatus {
  /// A cache that needs a flush has the position of that flush already.
  fileprivate func hasApplied(_ entries: ClosedRange<UInt64>) -> Bool {
    if position >= entries.upperBound, lag != nil { return true }
    guard let gap else { return false }
    return gap.missedThrough < entries.lowerBound && entries.upperBound <= gap.sentThrough
  }

  fileprivate func hasMissed(_ index: UInt64) -> Bool {
    guard let gap else { return false }
    return gap.missedThrough >= index
  }

  var replacementText: String { obstacle == nil ? "cannot be flushed; its task is being replaced" : "stale" }
}

extension [CacheStatus] {
  /// The progress of caches that lack the entry. Its text is the status' own, with the remedy.
  func progress(towards index: UInt64) -> Progress {
    let stale = filter { $0.hasMissed(index) }.compactMap(\.obstacle).filter { $0.code == .cacheStale }
    if !stale.isEmpty { return .stuck(stale.map(\.message).joined(separator: "\n")) }
    let failures = compactMap(\.obstacle).filter { $0.code == .purgeFailed }
    return failures.isEmpty ? .moving : .halted(failures.map(\.message).joined(separator: "\n"))
  }
}
