import Raft

/// Repeats bans and purges by tag after a delay.
///
/// Like a purge of an address, they miss pages that are being fetched at that moment, which may be stale.
/// Varnish cannot be asked whether a matching fetch is in progress. So one instance repeats them when all but
/// the slowest pages have arrived, and a second one when those have too. Addresses, which Plone sends, use
/// the exact `SecondPass` instead. A repeat affects only pages that were requested before the original
/// (`FetchClock`).
///
/// The actor guards the queue.
actor Repetition {
  private let delay: Swift.Duration
  /// Applies work to the pages with no mark or a lower one, and returns whether it succeeded.
  private let carryOut: @Sendable (Work, _ mark: Int?) async -> Bool
  private var due: [Due] = []
  /// The entry in progress.
  private var underWay: Due?
  private var isRunning = false

  /// The maximum of `Work.weight` that may wait.
  private let capacity: Int
  /// The pause after a failure, and how long retries go on.
  private static let retry = Swift.Duration.seconds(1)
  private static let patience = Swift.Duration.seconds(60)

  private struct Due {
    var at: ContinuousClock.Instant
    var work: Work
    /// Of `work`; kept because every step needs the sum.
    var weight: Int
    /// Whether it flushes the cache. No single bans are merged into a flush.
    var isFlush: Bool
    var mark: Int?
    /// The log index just before the first step that it repeats.
    var previous: Index
    var deadline: ContinuousClock.Instant
  }

  init(
    delay: Swift.Duration, capacity: Int,
    carryOut: @escaping @Sendable (Work, Int?) async -> Bool
  ) {
    self.delay = delay
    self.capacity = capacity
    self.carryOut = carryOut
  }

  /// The log index up to which all repeats are done; nil if none is pending.
  var settledThrough: Index? { [due.map(\.previous).min(), underWay?.previous].compactMap(\.self).min() }

  /// Whether more waits than editors cause, as during an import.
  var isCrowded: Bool { waiting > 200 }

  private var waiting: Int { due.reduce(0) { $0 + $1.weight } }

  /// Queues work that was just done in the step after `previous`, and returns at once. Pages requested from
  /// now on have at least `mark`, which is nil if unknown.
  ///
  /// - Returns: false if the queue was full, in which case a flush has replaced its entries.
  func add(_ work: Work, sparing mark: Int?, behind previous: Index) -> Bool {
    let weight = work.weight
    guard weight > 0 else { return true }
    let at = ContinuousClock.now + delay
    if let last = due.indices.last, at - due[last].at < .milliseconds(100),
      work.isFlush || !due[last].isFlush
    {
      due[last].work.merge(work)
      due[last].weight = due[last].work.weight
      due[last].isFlush = work.isFlush
      due[last].mark = due[last].mark.flatMap { known in mark.map { max(known, $0) } }
      due[last].previous = min(due[last].previous, previous)
    } else {
      due.append(
        Due(
          at: at, work: work, weight: weight, isFlush: work.isFlush, mark: mark, previous: previous,
          deadline: at + Self.patience))
    }
    let hasRoom = waiting <= capacity
    if !hasRoom { flushInstead() }
    guard !isRunning else { return hasRoom }
    isRunning = true
    Task { await run() }
    return hasRoom
  }

  /// Replaces the waiting entries with one flush of everything cached before them. An earlier flush keeps its
  /// time, or sustained load would postpone it for ever.
  private func flushInstead() {
    let replaced = due.drop { $0.isFlush }
    guard var flush = replaced.last else { return }
    flush.work = .flush
    flush.weight = flush.work.weight
    flush.isFlush = true
    // Entries without a mark are older than those with one.
    flush.mark = replaced.compactMap(\.mark).max()
    flush.previous = replaced.reduce(flush.previous) { min($0, $1.previous) }
    due.removeLast(replaced.count)
    due.append(flush)
  }

  func close() {
    due.removeAll()
    underWay = nil
  }

  private func run() async {
    while let next = due.first {
      try? await Task.sleep(until: next.at, clock: .continuous)
      guard let first = due.first, first.at <= .now else { continue }
      due.removeFirst()
      underWay = first
      let isDone = await carryOut(first.work, first.mark)
      // Nil if the queue was closed meanwhile.
      guard var again = underWay else { continue }
      underWay = nil
      guard !isDone, again.deadline > .now else { continue }
      again.at = .now + Self.retry
      // The mark's condition may have made the ban too long for Varnish's command line.
      again.mark = nil
      due.insert(again, at: 0)
    }
    isRunning = false
  }
}

extension Work {
  /// The memory of what a `Repetition` repeats, in units of one full ban.
  fileprivate var weight: Int {
    let tagBytes = (keys + softKeys).reduce(0) { $0 + MemoryLayout<String>.stride + $1.utf8.count }
    let bytes = forwarded.reduce(tagBytes) { $0 + MemoryLayout<PurgeRequest>.stride + $1.byteCount }
    return bans.count + (bytes + Ban.groupBytes - 1) / Ban.groupBytes
  }
}
