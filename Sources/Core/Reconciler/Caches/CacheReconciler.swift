package import Cluster
package import Raft

/// This process's memory of one local cache.
struct CacheMemory: Hashable, Sendable {
  var observation: CacheObservation?
  /// The instance that was last reached.
  var instance: String?
  /// The index of the last applied purge; nil until the first pass.
  var position: Index?
  /// The cache needs a flush: its contents are unknown, or it has restarted and is nearly empty.
  var mustForget = false
  /// The last index that this process applied to it; 0 if none.
  var broughtThrough: Index = 0
  /// The settled position, as the cache's driver last reported it.
  var settledThrough: Index?
  var batchingDelay = BatchingDelay()
  /// When it was last known to have applied all committed purges; nil if never.
  private(set) var wholeAt: Instant?
  private var goal: Goal?
  /// Whether the cache is driven through HTTP `PURGE` alone.
  var usesHTTP = false
  /// The service whose task the cache is.
  var service: ServiceName?
  /// Whether the leader replaces the cache's task if the cache cannot be flushed.
  var isReplaceable = false
  /// The last step's bans and keys may be another stack's: see `PurgerWork.Flush`.
  var isFlushOptional = false
  var gap: Gap?
  /// The last ban or key that was left out, because it may be another stack's.
  var omission: Omission?
  /// The step up to this index is sent again without the bans and keys that were left out; 0 if there was none.
  var omittedThrough: Index = 0

  /// Whether the cache answered at its last observation. A cache that has not been observed yet counts as unreachable:
  /// its position stays, so it gets its purges once it answers.
  var isReachable: Bool {
    guard let observation else { return false }
    return observation.isReachable
  }

  /// A purge that the cache could not carry out. Later purges go on, but the reported position stays before it: the cache
  /// shows as stale, and a restarted manager finds the gap again.
  struct Gap: Hashable {
    var after: Index
    var through: Index
    var reason: FailureText
    /// The cache has missed more than URLs that its VCL refuses.
    var lacksFlush = false
  }

  struct Omission: Hashable {
    var reason: FailureText
    var shownUntil: Instant
  }

  /// The newest purge at some time. Once the cache reaches it, the cache is known to be fresh as of that
  /// time.
  private struct Goal: Hashable {
    var index: Index
    var at: Instant
  }
}

extension CacheMemory {
  fileprivate var needsReplacement: Bool { isReplaceable && gap?.lacksFlush ?? false }

  /// The index up to which no second pass is pending; nil until the cache has answered. Purges that an
  /// earlier process had not settled were not committed, and have been replayed.
  fileprivate var settled: Index? {
    guard let settledThrough, let position else { return nil }
    return settledThrough >= broughtThrough ? position : min(position, settledThrough)
  }

  fileprivate mutating func reckon(with newest: Index, at now: Instant) {
    guard let position, !mustForget, gap == nil else { return }
    if let goal {
      guard position >= goal.index else { return }
      wholeAt = goal.at
    }
    goal = Goal(index: newest, at: now)
  }

  fileprivate mutating func didBring(_ through: Index) {
    position = max(position ?? 0, through)
    broughtThrough = max(broughtThrough, through)
  }
}

/// Applies the log's purges to the node's caches.
package struct CacheReconciler: Sendable {
  let node: String
  var cacheMemories = SortedMap<String, CacheMemory>()
  /// Purges came since the last pass.
  package var cachesNeedPass = false
  /// When the next batching delay or retry delay ends.
  package private(set) var nextCachePass = Instant.never
  var attempts = Attempts()
  var outages = Outages()
  private let anchor = Anchor()

  init(node: String) { self.node = node }

  /// Purges of one action: enough to keep the connection full, few enough to show progress.
  private static let purgesAtOnce = 1_000
  private static let omissionShownFor = Duration.seconds(3_600)

  /// Tracks how fresh the node's caches are, using only the local clock. Valid only while in contact with the
  /// cluster.
  package mutating func reckonCaches(with queue: PurgeQueue, at now: Instant) {
    cacheMemories.updateAll { $0.reckon(with: queue.last, at: now) }
  }

  /// How long ago each cache was known to have applied all purges.
  package func ages(at now: Instant) -> SortedMap<String, Duration> {
    var ages = SortedMap<String, Duration>()
    for (name, memory) in cacheMemories { ages[name] = memory.wholeAt.map { now - $0 } }
    return ages
  }

  /// Advances each cache of the node independently, so that an unreachable one blocks no other.
  mutating func purge(_ state: State, at now: Instant, _ desired: inout [Action]) {
    cachesNeedPass = false
    nextCachePass = .never
    for cache in state.caches.values where cache.node == node {
      // Purges that arrive meanwhile form the next batch.
      guard !attempts.isUnderWay(.cache(cache.name)) else { continue }
      if attempts.hasFailures, let due = attempts.retryTime(of: Action.retryKey(ofCache: cache.name)),
        due > now
      {
        nextCachePass = min(nextCachePass, due)
        continue
      }
      let usesHTTP = state.httpPurger(of: cache) != nil
      let step = Self.nextStep(
        of: cache, &cacheMemories[cache.name, default: CacheMemory()], usesHTTP: usesHTTP, state,
        at: now,
        nextPass: &nextCachePass)
      if let step { desired.append(.cache(CacheAction(cache: cache.name, step))) }
    }
    for name in cacheMemories.keys where state.caches[name]?.node != node { forget(name) }
  }

  /// A cache that is not in the log has no position. It may be observed before it is in the log, so its
  /// observation is kept while it is reachable.
  private mutating func forget(_ name: String) {
    attempts.forgetFailures(of: .cache(name))
    guard let memory = cacheMemories[name] else { return }
    if memory.isReachable || attempts.isUnderWay(.cache(name)) {
      cacheMemories.update(name) {
        $0.position = nil
        $0.gap = nil
      }
    } else {
      cacheMemories[name] = nil
    }
  }

  private static func nextStep(
    of cache: Cache, _ memory: inout CacheMemory, usesHTTP: Bool, _ state: State, at now: Instant,
    nextPass: inout Instant
  ) -> CacheAction.Step? {
    let queue = state.purges
    memory.usesHTTP = usesHTTP
    if usesHTTP { memory.service = cache.task.flatMap { state.tasks[$0]?.service } }
    if let omission = memory.omission, omission.shownUntil <= now { memory.omission = nil }
    memory.isReplaceable = usesHTTP && state.featureLevel >= .replacesCaches
    memory.isFlushOptional = false
    // A cache that was removed from the log and added again between two passes has a committed position ahead
    // of the local one.
    if cache.isNew, (memory.position ?? 0) < cache.position { memory.mustForget = true }
    let position = max(memory.position ?? 0, cache.position)
    memory.position = position
    guard memory.isReachable else { return nil }
    if memory.mustForget { return .flush(through: max(position, queue.last)) }
    guard position < queue.last else {
      // An empty step shows before the first edit whether the VCL accepts PURGE.
      return usesHTTP && memory.broughtThrough == 0 ? .purge([], through: position) : nil
    }
    if now < memory.batchingDelay.until, let count = queue.missing(after: position).count,
      count < Self.purgesAtOnce
    {
      nextPass = min(nextPass, memory.batchingDelay.until)
      return nil
    }
    guard let batches = queue.pending(after: position, limit: Self.purgesAtOnce) else {
      return .flush(through: queue.last)
    }
    guard let last = batches.last else {
      memory.position = queue.last
      return nil
    }
    guard usesHTTP else {
      return .purge(state.purges(batches.flatMap(\.purges), for: cache).folded, through: last.index)
    }
    let repeated = batches.prefix { $0.index <= memory.omittedThrough }
    let work = PurgerWork(repeated.isEmpty ? batches : repeated, for: cache, in: state)
    if work.flush == .optional, !repeated.isEmpty {
      return .purge(work.purges.filter(\.hasAddress).folded, through: work.through)
    }
    memory.isFlushOptional = work.flush == .optional
    return .purge(work.purges.folded, through: work.through)
  }

  mutating func didStart(_ action: Action, at now: Instant) {
    guard case .cache(let action) = action else { return }
    let count = if case .purge(let purges, _) = action.step { purges.count } else { 0 }
    cacheMemories.update(action.cache) { $0.batchingDelay.begin(after: count, at: now) }
  }

  mutating func didFinish(_ action: CacheAction) {
    cacheMemories.update(action.cache) { memory in
      switch action.step {
      case .purge(let purges, let through):
        memory.didBring(through)
        if memory.gap != nil, purges.contains(.everything) { memory.gap = nil }
      case .flush(let through):
        memory.didBring(through)
        memory.mustForget = false
        memory.gap = nil
      }
    }
  }

  /// The step was carried out except for a part that no retry would do.
  ///
  /// - Parameter isRefusal: the part is a URL that the VCL refuses. Visitors choose URLs, so that replaces no task.
  mutating func noteGap(in action: CacheAction, _ reason: FailureText, isRefusal: Bool, at now: Instant) {
    attempts.forgetFailures(of: .cache(action.cache))
    guard let memory = cacheMemories[action.cache] else { return }
    guard isRefusal || !memory.isFlushOptional else { return noteOmission(in: action, reason, at: now) }
    didFinish(action)
    cacheMemories.update(action.cache) { new in
      var gap =
        memory.gap
        ?? CacheMemory.Gap(after: memory.position ?? 0, through: 0, reason: reason)
      gap.through = new.position ?? 0
      if !isRefusal { gap.lacksFlush = true }
      new.gap = gap
    }
  }

  /// A result has only one reason, so an omission could hide a refused URL. The step's URLs are therefore sent again.
  private mutating func noteOmission(in action: CacheAction, _ reason: FailureText, at now: Instant) {
    guard case .purge(let purges, let through) = action.step else {
      preconditionFailure("only the flush in place of a ban or a key is optional")
    }
    cacheMemories.update(action.cache) { memory in
      memory.omission = CacheMemory.Omission(reason: reason, shownUntil: now + Self.omissionShownFor)
      if purges.contains(where: \.hasAddress) {
        memory.omittedThrough = through
      } else {
        memory.didBring(through)
      }
    }
  }

  var problems: [Problem] { gapProblems + omissionProblems + findings }

  private var findings: [Problem] {
    cacheMemories.flatMap { name, memory in
      (memory.observation?.findings ?? []).map {
        Problem(.purgeIneffective, "cache \(name): \($0)", subject: name)
      }
    }
  }

  /// The leader reports the caches whose tasks are to be replaced.
  private var gapProblems: [Problem] {
    cacheMemories.compactMap { name, memory in
      guard let gap = memory.gap, !memory.needsReplacement else { return nil }
      let service = memory.service?.description ?? "STACK/SERVICE"
      return Problem(
        .cacheStale,
        "cache \(name): may serve stale pages: \(gap.reason); replace the task with `tercet restart \(service)`, "
          + "and add purger-flush.vcl to its VCL to prevent this",
        subject: name)
    }
  }

  private var omissionProblems: [Problem] {
    cacheMemories.compactMap { name, memory in
      guard let omission = memory.omission else { return nil }
      return Problem(
        .purgeIneffective,
        "cache \(name): it has left out a purge from a zone endpoint: \(omission.reason); if such purges are meant for "
          + "its stack, send keys to the stack's purger and name the site in bans, or add purger-flush.vcl to its VCL",
        subject: name)
    }
  }

  /// Takes an observation, and returns whether anything changed.
  mutating func observe(_ seen: CacheObservation) -> Bool {
    var memory = cacheMemories[seen.cache] ?? CacheMemory()
    let before = memory.observation
    if seen.isReachable {
      // A restarted Varnish is nearly empty. Flushing it costs nothing, and avoids replaying the purges that
      // it missed.
      if let instance = memory.instance, instance != seen.instance {
        // A new HTTP driver lacks the repeats of the old one, so it replays from the committed position.
        if memory.usesHTTP {
          memory.position = nil
          memory.broughtThrough = 0
          memory.omittedThrough = 0
        } else {
          memory.mustForget = true
        }
      }
      memory.instance = seen.instance
      if let before, !before.isReachable { attempts.forgetFailures(of: .cache(seen.cache)) }
    }
    if seen.hasLostPurges, !(before?.hasLostPurges ?? false) { memory.mustForget = true }
    memory.observation = seen
    memory.settledThrough = seen.settledThrough ?? memory.settledThrough
    cacheMemories[seen.cache] = memory
    return outages.sees("cache") || before != seen
  }

  /// The driver cannot see the caches any more.
  mutating func loseCaches() {
    for name in cacheMemories.keys {
      cacheMemories.update(name) { $0.observation = CacheObservation(cache: name, isReachable: false) }
    }
  }

  func fill(_ report: inout Report, _ state: State, _ facts: LocalFacts) {
    report.caches = state.caches.values.compactMap { cache -> CacheReport? in
      guard cache.node == node, let memory = cacheMemories[cache.name], let seen = memory.observation else {
        return nil
      }
      let hasBegun = !(cache.isNew && (memory.mustForget || memory.gap != nil))
      let limit = hasBegun ? memory.gap?.after ?? .max : 0
      var own = CacheReport(
        cache: cache.name, isReachable: seen.isReachable, position: min(memory.position ?? 0, limit),
        settled: memory.settled.map { min($0, limit) }, bans: seen.bans, counts: seen.counts)
      // A flush that is still to be tried may close the gap.
      if let gap = memory.gap, !memory.mustForget {
        own.gap = CacheGap(
          missedThrough: gap.through, sentThrough: memory.position ?? 0,
          needsReplacement: memory.needsReplacement)
      }
      return own
    }
  }

  /// The caches in this node's containers; nil while the engine is unreachable, because they may still run.
  func serviceCaches(_ state: State, containers: [ContainerObservation]?) -> [CacheEndpoint]? {
    guard let containers else { return nil }
    return state.caches.values.compactMap { cache in
      guard cache.node == node, let id = cache.task, let service = state.tasks[id]?.service else {
        return nil
      }
      let purger = state.httpPurger(of: cache)
      guard let port = purger?.port ?? state.services[service]?.specification.cachePort,
        let container = containers.first(where: { $0.task == id }), container.condition == .running,
        let address = container.address
      else { return nil }
      var endpoint = CacheEndpoint(cache: cache.name, host: address, port: port, sites: purger?.sites)
      if purger == nil { endpoint.purgerSites = state.purger(of: cache)?.sites ?? [] }
      return endpoint
    }
  }
}

extension Purge {
  fileprivate var hasAddress: Bool {
    switch self {
    case .address, .request: true
    case .ban, .key, .flush: false
    }
  }
}

extension [Purge] {
  /// The purges without duplicates, in order of first occurrence. Within one action the order does not
  /// matter.
  fileprivate var folded: [Purge] {
    guard count > 1 else { return self }
    var known = Set<Purge>(minimumCapacity: count)
    return filter { known.insert($0).inserted }
  }
}
