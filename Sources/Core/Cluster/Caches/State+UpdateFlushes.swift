// A cached page of the former version may name scripts and styles that the new version does not have. So an update or
// a rollback ends with a flush of its stack's own caches:
//
//   the template changes      `ServiceState.unflushedUpdate`
//   the stack's updates end   `Cache.awaitsFlush`, for all caches at once
//   the cache's turn comes    `Intent.flushCache`, from `Controllers.decideUpdateFlushes`

extension Service {
  /// False if the service's updates flush no cache, and no update flushes the caches that are its tasks.
  fileprivate var flushesAfterUpdate: Bool { labels[ServiceLabel.flushAfterUpdate.rawValue] != "false" }
}

extension ServiceState {
  /// Whether a flush will follow without an operator's help. A paused update keeps its flush for its end.
  public var leadsToFlush: Bool { unflushedUpdate != 0 && !(rollout?.isPaused ?? false) }

  /// A restart keeps the template, and scaling keeps the revision too.
  fileprivate func outdatesCaches(since former: ServiceState?) -> Bool {
    guard let former, former.revision != revision, !isJob else { return false }
    return specification.flushesAfterUpdate && former.specification.template != specification.template
  }
}

extension State {
  /// Notes the updates that an entry has begun, and marks the caches of the stacks whose updates it has finished.
  mutating func recordUpdateFlushes(since former: ServiceMap) {
    let changed = services.changes(since: former).filter { $0.value.outdatesCaches(since: $0.former) }.map(
      \.key)
    let cachingStacks = Set(changed.isEmpty ? [] : cacheServices.map(\.stack))
    for name in changed where cachingStacks.contains(name.stack) {
      services.update(name) { $0.unflushedUpdate = appliedIndex }
    }
    let updated = services.filter { $0.1.leadsToFlush }
    // The services of one deploy share one flush.
    let unfinished = updated.filter { $0.1.isUpdating || awaitsCommand(after: $0.0) }.map(\.0.stack)
    for (name, service) in updated where !unfinished.contains(name.stack) {
      services.update(name) { $0.unflushedUpdate = 0 }
      for cache in caches.values where isOutdated(cache, byUpdateOf: name) {
        caches.update(cache.name) {
          $0.outdatedBy = max($0.outdatedBy, service.unflushedUpdate)
          $0.awaitsFlush = true
        }
      }
    }
  }

  private func awaitsCommand(after name: ServiceName) -> Bool {
    workloads.latestRun(.after, of: name)?.phase.isActive ?? false
  }

  /// The updated service's own tasks are new, so their caches have no page of the former version.
  public func isOutdated(_ cache: Cache, byUpdateOf name: ServiceName) -> Bool {
    guard let id = cache.task, let owner = tasks[id]?.service, let service = services[owner] else {
      return false
    }
    return owner.stack == name.stack && owner != name && service.specification.flushesAfterUpdate
  }

  mutating func beginAwaitedFlush(of name: String, proposedAt wallClock: Int64) -> Outcome {
    guard let cache = caches[name], cache.awaitsFlush else { return .unchanged }
    caches.update(name) {
      $0.awaitsFlush = false
      $0.beginFlush(at: appliedIndex)
      // A cache whose staleness is unknown would fail its node's health check at once.
      $0.lackingSinceMilliseconds = cache.lackingSinceMilliseconds ?? wallClock
    }
    return .accepted
  }
}
