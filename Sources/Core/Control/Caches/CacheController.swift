import Cluster
import Raft

extension Controllers {
  /// Periodically commits the caches' positions. The queue drops purges that all caches have applied, and a
  /// restart repeats those that are not committed.
  ///
  /// A position is committed only when no second pass is pending before it: a killed manager forgets its
  /// pending passes, and must replay them. Only the queue waits for this commit, so once it is half full the
  /// slowest cache's position is committed without waiting. That does not apply to a cache that takes HTTP `PURGE`. Its
  /// unsettled purges include those that a refusing site is owed, which a restarted manager must replay, or flush after an
  /// overflow. The node's problems do not tell whether there are any: the position moves before a refusal is observed, and
  /// a refusal ends before its purges are sent.
  mutating func decideCaches(_ input: ControllerInput, _ pass: inout ControllerPass) {
    var moved: [CachePosition] = []
    // Only the slowest cache keeps purges in the queue.
    let last = input.state.caches.values.map(\.position).min()
    for (name, cache) in input.state.caches {
      guard let node = input.reports[cache.node],
        let report = node.caches.first(where: { $0.cache == name })
      else { continue }
      if !report.isReachable {
        pass.note(
          .cacheUnreachable, "cache \(name) does not answer; its pages may be stale", subject: name,
          node: cache.node)
      }
      // A lagging node may still report its previous cache.
      guard report.position > 0, !cache.isNew || report.position >= cache.position else { continue }
      // A position past the newest purge is not worth committing.
      let reached = max(cache.position, min(report.position, input.state.purges.last))
      let settled: Index
      let isLast = cache.position == last
      let mayBeOwedPurges = input.state.httpPurger(of: cache) != nil
      if input.state.purges.isHalfFull && isLast && !mayBeOwedPurges {
        settled = reached
      } else if let told = report.settled {
        // A new cache counts as flushed only once the flush has settled, too.
        guard !cache.isNew || told >= cache.position else { continue }
        settled = max(cache.position, min(told, reached))
      } else {
        // The cache has not answered the node's present process.
        settled = cache.position
      }
      if settled > cache.position || cache.isNew {
        moved.append(CachePosition(cache: name, position: settled))
      }
    }
    guard !moved.isEmpty else { return }
    if timers.hasHeld(.cachesMoved, for: settings.cachePositionInterval, &pass) {
      pass.propose(.cachePositions(moved))
    }
  }
}
