import DequeModule
import Logging
import NIOCore
import Raft
import Support

/// Purges every address a second time, once no fetch of it is in progress.
///
/// A purge removes only the objects that are cached at that moment. A page whose fetch began earlier may be
/// stale, arrives afterwards and would stay. Varnish answers a settling purge (`tercet.vcl`) only after such
/// fetches have ended, and removes their results. These requests wait as long as the slowest fetch, so they
/// use their own connections and do not delay the cache's progress. A stale page can thus be served only for
/// the duration of its own fetch plus the batching delay.
///
/// Addresses are sent in batches. If a batch times out, or one of its addresses is purged again meanwhile,
/// they are sent individually, so that a slow page does not delay others any longer.
///
/// The actor guards the queues and the idle connections.
actor SecondPass {
  private let connector: Connector
  private let logger: Logger
  /// The pending addresses. Each is in one of the two queues, or waiting for a retry.
  private var pending: [PurgeRequest: Entry] = [:]
  private var fresh: Deque<PurgeRequest> = []
  /// The addresses that are sent individually.
  private var slow: Deque<PurgeRequest> = []
  /// Each worker's current batch.
  private var underWay: [Int: [PurgeRequest: Entry]] = [:]
  private var pauses = 0
  /// Counts calls of `close`, so that earlier workers discard their results.
  private var closings = 0
  private var idle: [PurgeLine] = []

  /// The maximum number of connections. The first workers take only fresh addresses; the others prefer slow
  /// ones.
  private static let maximumWorkers = 8
  private static let freshWorkers = 2
  /// The maximum number of addresses in a batch.
  private static let atOnce = 250
  /// How long addresses are collected. No caller waits for them, and batches are cheaper.
  private static let batchingDelay = Swift.Duration.milliseconds(50)
  /// The maximum number of pending addresses while all connections are blocked. Beyond it the oldest are
  /// dropped.
  private static let capacity = 50_000
  /// The backoff after a lost connection or when a page keeps reappearing.
  private static let retries = RetryPolicy<Swift.Duration>(first: .seconds(1), limit: .seconds(16))

  /// An address that was first purged in the log step after `previous`.
  private struct Entry {
    var previous: Index
    /// When retries end; nil before the first attempt.
    var deadline: ContinuousClock.Instant?
    /// It, or another address in its batch, timed out.
    var isSlow = false
    var pause = SecondPass.retries.first
    /// The number of the backoff pause that it is waiting in.
    var rest: Int?

    /// Whether every fetch from before the purge must have ended by this time.
    func isOver(at time: ContinuousClock.Instant) -> Bool { deadline.map { $0 <= time } ?? false }
  }

  init(connector: Connector, logger: Logger) {
    self.connector = connector
    self.logger = logger
  }

  /// The log index up to which all second purges are done; nil if none is pending.
  var settledThrough: Index? {
    let places =
      [pending.values.lazy.map(\.previous).min()] + underWay.values.map { $0.values.map(\.previous).min() }
    return places.compactMap(\.self).min()
  }

  /// The given addresses that are in progress, slow or waiting for a retry.
  func awaited(among targets: [PurgeRequest]) -> Set<PurgeRequest> {
    guard !pending.isEmpty || !underWay.isEmpty else { return [] }
    return Set(targets.filter { pending[$0]?.isSlow == true || pending[$0]?.rest != nil || isUnderWay($0) })
  }

  /// Queues addresses that were just purged in the step after `previous`, and returns at once.
  func add(_ targets: [PurgeRequest], behind previous: Index) {
    for target in targets {
      var entry = pending[target] ?? Entry(previous: previous)
      let isQueued = pending[target] != nil && entry.rest == nil
      // A new purge resets the deadline and the backoff.
      entry.deadline = nil
      entry.pause = Self.retries.first
      entry.rest = nil
      if !isQueued { entry.isSlow = entry.isSlow || isUnderWay(target) }
      pending[target] = entry
      if !isQueued { enqueue(target, entry) }
    }
    dropExcess()
    // Running workers may be blocked by a slow page, and new addresses must not wait for them.
    startWorkers()
  }

  func close() async {
    closings += 1
    pending = [:]
    fresh = []
    slow = []
    for number in underWay.keys { underWay[number] = [:] }
    await closeIdle()
  }

  private func closeIdle() async {
    let lines = idle
    idle.removeAll()
    for line in lines { await line.close() }
  }

  // MARK: The queues

  private func isUnderWay(_ target: PurgeRequest) -> Bool { underWay.values.contains { $0[target] != nil } }

  private func isUnderWayAlone(_ target: PurgeRequest) -> Bool {
    underWay.values.contains { $0.count == 1 && $0[target] != nil }
  }

  private func enqueue(_ target: PurgeRequest, _ entry: Entry) {
    if entry.isSlow { slow.append(target) } else { fresh.append(target) }
  }

  private func dropExcess() {
    guard pending.count > Self.capacity else { return }
    // Drop a tenth more than necessary, so that one sort serves thousands of additions.
    let excess = pending.count - Self.capacity * 9 / 10
    let dropped = pending.sorted { $0.value.previous < $1.value.previous }.prefix(excess).map(\.key)
    for target in dropped { pending[target] = nil }
    slow.removeAll { pending[$0] == nil }
    fresh.removeAll { pending[$0] == nil }
    logger.warning(
      "too many purged pages are still being fetched; the oldest may stay stale",
      metadata: ["cache": "\(connector.configuration.name)", "pages": "\(dropped.count)"])
  }

  /// Starts one more worker for fresh addresses, and one for each slow address that has none yet.
  private func startWorkers() {
    var free = (0..<Self.maximumWorkers).filter { underWay[$0] == nil }[...]
    if !fresh.isEmpty, let number = free.popFirst() { start(number) }
    let takers = free.filter { $0 >= Self.freshWorkers }
    let takeable =
      takers.isEmpty ? 0 : slow.lazy.filter { !self.isUnderWayAlone($0) }.prefix(takers.count).count
    for number in takers.prefix(takeable) { start(number) }
  }

  private func start(_ number: Int) {
    underWay[number] = [:]
    Task { await work(number) }
  }

  private func takeBatch(_ worker: Int) -> [PurgeRequest: Entry] {
    if worker >= Self.freshWorkers, let place = slow.firstIndex(where: { !isUnderWayAlone($0) }) {
      let target = slow.remove(at: place)
      return pending.removeValue(forKey: target).map { [target: $0] } ?? [:]
    }
    let targets = fresh.prefix(Self.atOnce)
    fresh.removeFirst(targets.count)
    return targets.reduce(into: [:]) { $0[$1] = pending.removeValue(forKey: $1) }
  }

  // MARK: Workers

  private func work(_ number: Int) async {
    await pause(for: Self.batchingDelay)
    let began = closings
    while closings == began {
      let batch = takeBatch(number)
      if batch.isEmpty { break }
      underWay[number] = batch
      // This worker may block, so leave the remaining addresses to others.
      startWorkers()
      let start = ContinuousClock.now
      do throws(VarnishError) {
        let left = try await settle(Array(batch.keys))
        if closings == began { doAgain(batch, left, askedAt: start) }
      } catch {
        let isSilent = batch.count == 1 && error.isTimeout ? await !answersQuestions() : false
        if closings == began { doAgain(batch, because: error, askedAt: start, isSilent: isSilent) }
      }
      underWay[number] = [:]
      // Other workers can now take the addresses that waited for this batch.
      startWorkers()
    }
    underWay[number] = nil
    if closings != began { await closeIdle() }
    startWorkers()
  }

  /// Retries pages that keep reappearing or got an unexpected status, for as long as a fetch from before
  /// their purge may take. Any page that arrives later was requested after the purge.
  private func doAgain(
    _ batch: [PurgeRequest: Entry], _ left: [PurgeRequest: Int], askedAt start: ContinuousClock.Instant
  ) {
    guard !left.isEmpty else { return }
    let begun = batch.filter { left[$0.key] != nil }.mapValues(begun)
    let refused = begun.filter { $0.value.isOver(at: start) && left[$0.key] != PurgeBundle.isThereAgain }
    if let status = refused.first.flatMap({ left[$0.key] }) {
      reportAbandoned(refused.count, because: "Varnish answers \(status)")
    }
    rest(begun.filter { !$0.value.isOver(at: start) })
  }

  /// Retries a batch after a connection failure, for as long as a fetch may take. A page that was sent
  /// individually and takes longer than that is abandoned.
  private func doAgain(
    _ batch: [PurgeRequest: Entry], because error: VarnishError, askedAt start: ContinuousClock.Instant,
    isSilent: Bool
  ) {
    var again = batch.mapValues(begun)
    if error.isTimeout, batch.count > 1 {
      for target in again.keys { again[target]?.isSlow = true }
    } else if error.isTimeout, !isSilent {
      again = [:]
    } else {
      again = again.filter { !$0.value.isOver(at: start) }
    }
    if again.count < batch.count { reportAbandoned(batch.count - again.count, because: "\(error)") }
    rest(again)
  }

  /// Sets the entry's deadline if it has none.
  private func begun(_ entry: Entry) -> Entry {
    var entry = entry
    let patience = Swift.Duration.milliseconds(connector.configuration.fetchTimeoutMilliseconds)
    entry.deadline = entry.deadline ?? .now + patience
    return entry
  }

  private func reportAbandoned(_ count: Int, because reason: String) {
    logger.warning(
      "abandoned a second purge; pages that were being fetched during the first may stay stale",
      metadata: ["cache": "\(connector.configuration.name)", "pages": "\(count)", "reason": "\(reason)"])
  }

  /// Requeues the entries after a pause. Those that were purged again meanwhile are already queued.
  private func rest(_ entries: [PurgeRequest: Entry]) {
    for (target, entry) in entries where pending[target] != nil {
      pending[target]?.previous = min(pending[target]?.previous ?? entry.previous, entry.previous)
    }
    let left = entries.filter { pending[$0.key] == nil }
    for (delay, group) in Dictionary(grouping: left, by: \.value.pause) {
      pauses += 1
      let number = pauses
      for (target, entry) in group {
        var entry = entry
        entry.pause = Self.retries.delay(following: delay)
        entry.rest = number
        pending[target] = entry
      }
      // The last attempt comes soon after their deadline.
      let end = group.compactMap(\.value.deadline).max() ?? .now
      let targets = group.map(\.key)
      Task {
        await pause(for: min(delay, max(end - .now, Self.retries.first)))
        wake(targets, from: number)
      }
    }
  }

  private func wake(_ targets: [PurgeRequest], from number: Int) {
    for target in targets {
      guard var entry = pending[target], entry.rest == number else { continue }
      entry.rest = nil
      // If a worker is already waiting for it, send it individually.
      entry.isSlow = entry.isSlow || isUnderWay(target)
      pending[target] = entry
      enqueue(target, entry)
    }
    startWorkers()
  }

  // MARK: Requests

  /// Returns the addresses that are still unsettled, with Varnish's status for each.
  private func settle(_ batch: [PurgeRequest]) async throws(VarnishError) -> [PurgeRequest: Int] {
    let bundles = PurgeBundle.bundles(of: batch)
    while let line = idle.popLast() {
      guard line.isActive else { continue }
      do {
        let unsettled = try await settle(bundles, on: line)
        idle.append(line)
        return unsettled
      } catch .connectionLost {
        await line.close()
      }
    }
    do {
      return try await settleAnew(bundles)
    } catch .connectionLost {
      // Varnish closes the connection on an oversized request without answering.
      return try await settleAnew(bundles.flatMap(\.apart))
    }
  }

  private func settleAnew(_ bundles: [PurgeBundle]) async throws(VarnishError) -> [PurgeRequest: Int] {
    let line = try await open()
    do throws(VarnishError) {
      let unsettled = try await settle(bundles, on: line)
      idle.append(line)
      return unsettled
    } catch {
      await line.close()
      throw error
    }
  }

  private func answersQuestions() async -> Bool {
    guard let line = try? await open() else { return false }
    idle.append(line)
    return true
  }

  /// Reports a timeout while connecting as unreachable, because it says nothing about any page.
  private func open() async throws(VarnishError) -> PurgeLine {
    do throws(VarnishError) {
      return try await connector.openPurgeLine(
        timeoutMilliseconds: connector.configuration.fetchTimeoutMilliseconds)
    } catch {
      switch error {
      case .timedOut(let endpoint, _), .connectionLost(let endpoint, _):
        throw .unreachable(endpoint, reason: "\(error)")
      default: throw error
      }
    }
  }

  /// If a page of a bundle has reappeared, the bundle's addresses are sent again one by one.
  private func settle(
    _ bundles: [PurgeBundle], on line: PurgeLine
  ) async throws(VarnishError) -> [PurgeRequest: Int] {
    let answers = zip(bundles, try await line.send(bundles.map { $0.request(.settling) }))
    let apart = answers.filter { $0.status(by: $1) == nil }.flatMap(\.0.apart)
    let further = zip(apart, try await line.send(apart.map { $0.request(.settling) }))
    var left: [PurgeRequest: Int] = [:]
    for (bundle, answer) in Array(answers) + Array(further) {
      guard let status = bundle.status(by: answer), status != 200 else { continue }
      for target in bundle.targets { left[target] = status }
    }
    return left
  }
}

extension VarnishError {
  fileprivate var isTimeout: Bool {
    if case .timedOut = self { true } else { false }
  }
}
