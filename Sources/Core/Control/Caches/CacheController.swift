import Cluster
import PlantedBugs
import Raft

extension Controllers {
  /// Commits how far the caches have come, now and then: the queue forgets what all have applied, and a restart repeats
  /// what is not committed.
  ///
  /// A place is committed only when nothing is left to be done a second time before it: a manager that is killed
  /// forgets what it was about to do, and does all of it again when it is back. Nothing waits for it but the queue, and
  /// when that is half full the last of them waits for nothing.
  mutating func decideCaches(_ input: ControllerInput, _ pass: inout ControllerPass) {
    var moved: [CachePosition] = []
    // The others' places keep nothing.
    let last = input.state.caches.values.map(\.position).min()
    for (name, cache) in input.state.caches {
      guard let node = input.reports[cache.node],
        let report = node.caches.first(where: { $0.cache == name })
      else { continue }
      if !report.isReachable { pass.note("cache \(name) does not answer; its pages may be stale") }
      // A node that lags may still tell of the cache that it had before this one.
      guard report.position > 0, !cache.isNew || report.position >= cache.position else { continue }
      // Only what is of use: past the newest purge there is nothing to be remembered.
      let reached = max(cache.position, min(report.position, input.state.purges.last))
      let settled: Index
      let isLast = cache.position == last
      if input.state.purges.isHalfFull && isLast || planted(.placeBeforeSecondPass) {
        settled = reached
      } else if let told = report.settled {
        // A new cache has forgotten what it held when that has settled, too.
        guard !cache.isNew || told >= cache.position else { continue }
        settled = max(cache.position, min(told, reached))
      } else {
        settled =
          input.state.purges.isLong && isLast
          ? reached : settledPosition(of: cache, at: reached, node, input, &pass)
      }
      if settled > cache.position || cache.isNew {
        moved.append(CachePosition(cache: name, position: settled))
      }
    }
    cacheMarks.removeAll { name, _ in input.state.caches[name] == nil }
    guard !moved.isEmpty else { return }
    if timers.hasHeld(.cachesMoved, for: settings.cachePositionInterval, &pass) {
      pass.propose(.cachePositions(moved))
    }
  }

  /// How far a cache has come with all that had to be done a second time, when its node does not tell: as far as it was
  /// when its process had as long to live as that can take.
  private mutating func settledPosition(
    of cache: Cache, at reached: Index, _ report: Report, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> Index {
    var mark = cacheMarks[cache.name]
    // Another process has forgotten what that one was about to do; and whoever was stopped does not know who worked on.
    if let set = mark, set.process != report.process || set.since < input.listeningSince { mark = nil }
    if mark?.sequence != report.sequence {
      mark?.sequence = report.sequence
      mark?.heard = input.now
    }
    if mark.map({ $0.position <= cache.position }) ?? true {
      mark = reached > cache.position ? CacheMark(at: reached, report, since: input.now) : nil
    }
    cacheMarks[cache.name] = mark
    guard let mark else { return cache.position }
    let due = mark.since + settings.secondPassWithin
    if mark.heard >= due { return max(mark.position, cache.position) }
    pass.wait(until: max(due, input.now + .milliseconds(500)))
    return cache.position
  }
}

/// Where a cache was at a time, and until when its node's process has worked on since.
struct CacheMark: Hashable, Sendable {
  var position: Index
  var process: UInt64
  /// Of the process's last report that was seen.
  var sequence: UInt64
  var since: Instant
  /// When that was.
  var heard: Instant

  init(at position: Index, _ report: Report, since now: Instant) {
    self.position = position
    process = report.process
    sequence = report.sequence
    since = now
    heard = now
  }
}
