import DequeModule
import Raft

// MARK: Caches

extension State {
  /// A cache that is missing gets no purges, and one too many keeps the queue from shrinking.
  func checkCacheMembers(_ check: InvariantCheck) {
    let own = caches.values.filter { $0.task == nil }
    check(
      own.count == nodes.values.count { $0.description.cache != nil }
        && own.allSatisfy { cache in nodes[cache.node]?.description.cache == cache.name },
      "exactly the caches that nodes describe are registered")
    let labelled = services.keys.filter(isCache)
    let desired = labelled.isEmpty ? [] : tasks.values.filter { !$0.isDone && labelled.contains($0.service) }
    check(
      desired.count == caches.count - own.count
        && desired.allSatisfy { task in
          caches[task.containerName].map { $0.task == task.id && $0.node == task.node } == true
        },
      "exactly the unfinished tasks of cache services are registered as caches")
  }

  func checkCachePositions(_ check: InvariantCheck) {
    for cache in caches.values {
      check(cache.position <= appliedIndex, "a cache's position is an applied entry")
      if cache.position < purges.droppedThrough {
        check(cache.lackingSinceMilliseconds != nil, "a cache that lacks dropped purges records since when")
      } else if cache.position < purges.last {
        check(purges.batches.last?.index == purges.last, "the newest purge is kept while a cache lacks it")
      }
    }
  }

  func checkPurgeTransition(from old: State, oldestBatches: [Index], _ check: InvariantCheck) {
    caches.forEachKept(from: old.caches) {
      check($0.position >= $1.position, "a cache's position never falls")
    }
    check(
      purges.last >= old.purges.last && purges.droppedThrough >= old.purges.droppedThrough,
      "the purge queue's indices never fall")
    if purges.last > old.purges.last {
      // The queue may exceed the limit from before the level was raised, until the next purge.
      guard featureLevel >= .boundsPurgeBytes else { return }
      check(
        purges.byteCount <= PurgeQueue.maximumBytes || purges.batches.count == 1,
        "a purge leaves the queue within its limit in bytes")
    } else if let slowest = caches.values.lazy.map(\.position).min(),
      let needed = oldestBatches.first(where: { $0 > slowest })
    {
      check(
        purges.batches.prefix(PurgeQueue.baselineBatches).contains { $0.index == needed },
        "only an overflow removes a purge that a cache lacks")
    }
  }
}

// MARK: The purge queue

extension PurgeQueue {
  fileprivate static let baselineBatches = 8
  /// The sums are checked so rarely that this many purges are read for each entry, on average.
  private static let summedPerEntry = 32

  /// The indices of the batches that are the next to be removed.
  var oldestBatches: [Index] { batches.indices.prefix(Self.baselineBatches).map { batches[$0].index } }

  /// - Parameter since: the batches up to this index were checked before; 0 to check all.
  func checkInvariants(at applied: Index, since: Index, _ check: InvariantCheck) {
    check(droppedThrough <= last && last <= applied, "the purge queue's indices are those of applied entries")
    check(count <= Self.capacity, "the purge queue stays within its capacity")
    let recent = batches.suffix(Int(clamping: applied - since + 1))
    check(
      batches.first?.index ?? .max > droppedThrough && recent.lazy.map(\.index).ascends(through: last),
      "batches are in the order of the log, after the dropped ones")
    // A wrong sum stays wrong, so a later entry finds it.
    guard since == 0 || applied.isMultiple(of: Index(max(1, count / Self.summedPerEntry))) else { return }
    check(!batches.contains { $0.purges.isEmpty }, "no batch is empty")
    check(
      count == batches.reduce(0) { $0 + $1.purges.count }
        && byteCount == batches.reduce(0) { $0 + $1.byteCount },
      "the purge queue's counts are the sums over its batches")
  }
}
