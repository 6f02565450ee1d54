import Raft

/// Does bans and purges by tags once more, some time later.
///
/// Like a purge of an address, they miss what is being fetched at that moment and may show what was before the edit.
/// Varnish cannot be asked whether anything they mean is on its way, so they are repeated when all but the slowest
/// pages have come in, and by another of these when the slowest have, too; addresses, which Plone sends, have the exact
/// `SecondPass`. Only what was asked for before is meant then (`FetchClock`): what has come in since stays.
///
/// The actor guards the queue.
actor Repetition {
  private let delay: Swift.Duration
  /// Does work on the pages that have no mark or a lesser one; says whether it came to be done.
  private let carryOut: @Sendable (Work, _ mark: Int?) async -> Bool
  private var due: [Due] = []
  /// What is being done.
  private var underWay: Due?
  private var isRunning = false

  /// Bans and tags that wait at most.
  private let capacity: Int
  /// After a failure, and for how long it is tried.
  private static let retry = Swift.Duration.seconds(1)
  private static let patience = Swift.Duration.seconds(60)

  private struct Due {
    var at: ContinuousClock.Instant
    var work: Work
    /// Whether it forgets everything. No single bans are added to it then.
    var isFlush: Bool
    var mark: Int?
    /// Behind this index begins what it is of.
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

  /// Behind this index not all is done once more yet; nil if nothing is left.
  var settledThrough: Index? { [due.map(\.previous).min(), underWay?.previous].compactMap(\.self).min() }

  /// Takes work over that was just done, in the step behind `previous`, and returns at once. What was asked for from now on
  /// has this mark or a greater one; nil if that cannot be told.
  ///
  /// - Returns: whether there was room for it. If not, a flush has taken the place of all that waited.
  func add(_ work: Work, sparing mark: Int?, behind previous: Index) -> Bool {
    guard work.repeatedCount > 0 else { return true }
    let at = ContinuousClock.now + delay
    if let last = due.indices.last, at - due[last].at < .milliseconds(100),
      work.isFlush || !due[last].isFlush
    {
      due[last].work.merge(work)
      due[last].isFlush = work.isFlush
      due[last].mark = due[last].mark.flatMap { known in mark.map { max(known, $0) } }
      due[last].previous = min(due[last].previous, previous)
    } else {
      due.append(
        Due(
          at: at, work: work, isFlush: work.isFlush, mark: mark, previous: previous,
          deadline: at + Self.patience))
    }
    let hasRoom = due.reduce(0) { $0 + $1.work.repeatedCount } <= capacity
    if !hasRoom { flushInstead() }
    guard !isRunning else { return hasRoom }
    isRunning = true
    _Concurrency.Task { await run() }
    return hasRoom
  }

  /// What waits is forgotten with all else that was cached before it. An earlier flush keeps its time: under a load that
  /// does not end it would never come.
  private func flushInstead() {
    let replaced = due.drop { $0.isFlush }
    guard var flush = replaced.last else { return }
    flush.work = .flush
    flush.isFlush = true
    // What has no mark was before what has one.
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
      try? await _Concurrency.Task.sleep(until: next.at, clock: .continuous)
      guard let first = due.first, first.at <= .now else { continue }
      due.removeFirst()
      underWay = first
      let isDone = await carryOut(first.work, first.mark)
      // Closed meanwhile?
      guard var again = underWay else { continue }
      underWay = nil
      guard !isDone, again.deadline > .now else { continue }
      again.at = .now + Self.retry
      // The condition may be what Varnish's command line has no room for.
      again.mark = nil
      due.insert(again, at: 0)
    }
    isRunning = false
  }
}

extension Work {
  /// So much of it is done once more here.
  fileprivate var repeatedCount: Int { bans.count + keys.count + softKeys.count }
}
