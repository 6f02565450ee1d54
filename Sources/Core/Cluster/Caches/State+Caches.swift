// MARK: Purges

extension State {
  /// The most purges one intent may hold.
  public static let maximumPurges = 10_000

  /// Why the purges are not a valid request; nil if they are.
  public static func diagnostic(of purges: [Purge]) -> String? {
    diagnostic(ofCount: purges.count) ?? purges.lazy.compactMap(\.diagnostic).first
  }

  private static func diagnostic(ofCount count: Int) -> String? {
    (1...maximumPurges).contains(count)
      ? nil : "a purge names 1 to \(maximumPurges) URLs, bans or keys, not \(count)"
  }

  mutating func purge(_ requested: [Purge], of proposal: Proposal) -> Outcome {
    let flaw = Self.diagnostic(ofCount: requested.count) ?? requested.lazy.compactMap(\.flaw).first
    if let flaw { return .refused(reason: flaw) }
    var queued = requested
    for case .flush(let stack) in requested {
      guard stacks.contains(stack) else {
        return .refused(reason: "there is no stack \(stack); `tercet status` lists the stacks")
      }
      // A worker's part of the state does not show which other stacks are concerned.
      let others = stacksThatMayCache(stack).map { Purge.flush(stack: $0) }
      queued += others.filter { !queued.contains($0) }
    }
    var new = PurgeQueue.Batch(
      index: appliedIndex, purges: queued, wallClockMilliseconds: proposal.wallClockMilliseconds)
    if featureLevel >= .replacesCaches { new.sender = PurgeQueue.Sender(origin: proposal.origin) }
    let dropped = purges.append(new, boundsBytes: featureLevel >= .boundsPurgeBytes)
    for batch in dropped { noteDropped(batch) }
    // Without caches nothing needs to be kept.
    trimPurges()
    return .accepted
  }

  /// Records since when each cache is stale, which must stay known after its pending purges are dropped.
  private mutating func noteDropped(_ batch: PurgeQueue.Batch) {
    for (name, cache) in caches where cache.position < batch.index && cache.lackingSinceMilliseconds == nil {
      caches.update(name) { $0.lackingSinceMilliseconds = batch.wallClockMilliseconds }
    }
  }

  mutating func trimPurges() {
    let positions = caches.values.lazy.map(\.position)
    purges.remove(through: positions.min() ?? appliedIndex)
  }
}

extension PurgeQueue.Sender {
  /// Returns nil for the origin of an operator.
  fileprivate init?(origin: String) {
    let parts = origin.split(separator: "/", maxSplits: 1)
    guard parts.count == 2, parts[0] == "door" || parts[0] == "purger" else { return nil }
    self.init(stack: parts[0] == "purger" ? String(parts[1]) : nil)
  }
}

// MARK: Caches

extension PlanningState {
  /// Whether a service's tasks are caches: by its label, or because its stack's purger names it.
  public func isCache(_ name: ServiceName) -> Bool { purgers.isCache(name, services[name]) }

  /// The services whose tasks are caches.
  var cacheServices: [ServiceName] { services.keys { [purgers] in purgers.isCache($0, $1) } }
}

extension State {
  mutating func acknowledge(_ positions: [CachePosition]) -> Outcome {
    for acknowledged in positions {
      let dropped = purges.droppedThrough
      caches.update(acknowledged.cache) { cache in
        guard acknowledged.position >= cache.position else { return }
        cache.position = min(acknowledged.position, appliedIndex)
        cache.isNew = false
        if cache.position >= dropped { cache.lackingSinceMilliseconds = nil }
      }
    }
    trimPurges()
    return .accepted
  }

  /// Updates the node's own cache to match its description.
  mutating func setCache(of description: NodeDescription) {
    caches.removeAll { name, cache in
      cache.task == nil && cache.node == description.name && name != description.cache
    }
    if let cache = description.cache, caches[cache]?.node != description.name {
      caches[cache] = Cache(name: cache, node: description.name, position: appliedIndex, isNew: true)
    }
    trimPurges()
  }

  /// Registers each desired task of a cache service as a cache, and removes the caches of other tasks.
  mutating func setServiceCaches() {
    let labelled = cacheServices
    let desired = tasks.values.filter { !$0.isDone && labelled.contains($0.service) }
    let known = caches.values.compactMap(\.task).sorted()
    guard desired.map(\.id) != known else { return }
    caches.removeAll { _, cache in
      cache.task.map { id in !desired.contains { $0.id == id } } ?? false
    }
    for task in desired where !known.contains(task.id) {
      // A purger's cache cannot be flushed, and need not be when its container is yet to start.
      let isEmpty =
        task.id.placedAt == appliedIndex
        && services[task.service].map { $0.specification.cachePort == nil } == true
      caches[task.containerName] = Cache(
        name: task.containerName, node: task.node, position: appliedIndex, isNew: !isEmpty, task: task.id)
    }
    trimPurges()
  }
}

extension SortedMap<String, Purger> {
  fileprivate func isCache(_ name: ServiceName, _ service: ServiceState?) -> Bool {
    service?.specification.cachePort != nil || self[name.stack]?.cache == name.service
  }
}
