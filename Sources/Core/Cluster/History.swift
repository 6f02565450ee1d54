public import DequeModule
public import Raft

/// The latest intents with their authors and times, for operators. Purges have their own list, so that a busy
/// site's edits do not push out operators' changes.
public struct History: Hashable, Sendable {
  /// Invariant: both lists are in the order of the log, and within their capacity.
  public internal(set) var intents: Deque<HistoryRecord> = []
  public internal(set) var purges: Deque<HistoryRecord> = []

  /// Records kept of each kind.
  public static let intentCapacity = 1_000
  public static let purgeCapacity = 200

  /// All records after an index, in the log's order.
  public func records(after index: Index) -> [HistoryRecord] {
    (intents.filter { $0.index > index } + purges.filter { $0.index > index }).sorted { $0.index < $1.index }
  }

  /// The first intent at this index or a later one.
  public func firstIntent(from index: Index) -> HistoryRecord? {
    var low = intents.startIndex
    var high = intents.endIndex
    while low < high {
      let middle = low + (high - low) / 2
      if intents[middle].index < index { low = middle + 1 } else { high = middle }
    }
    return low < intents.endIndex ? intents[low] : nil
  }

  mutating func append(_ record: HistoryRecord, isPurge: Bool) {
    if isPurge {
      purges.append(record)
      if purges.count > Self.purgeCapacity { purges.removeFirst() }
    } else {
      intents.append(record)
      if intents.count > Self.intentCapacity { intents.removeFirst() }
    }
  }
}

/// Recently applied requests and their outcomes: a repeated request gets the recorded answer and is not
/// applied again. The window is counted in requests, not in time, so that every manager drops the same ones.
public struct RequestLedger: Hashable, Sendable {
  public struct Answer: Hashable, Sendable {
    public var index: Index
    public var outcome: Outcome

    public init(index: Index, outcome: Outcome) {
      self.index = index
      self.outcome = outcome
    }
  }

  /// Requests remembered.
  public static let capacity = 10_000

  /// In the order they were applied.
  package private(set) var order: Deque<RequestID> = []
  /// Its order differs between managers, and must decide nothing.
  /// Invariant: one for each request in `order`, and at most `capacity`.
  package private(set) var answers: [RequestID: Answer] = [:]

  public subscript(request: RequestID) -> Answer? { answers[request] }

  mutating func record(_ request: RequestID, _ answer: Answer) {
    guard answers.updateValue(answer, forKey: request) == nil else { return }
    order.append(request)
    if order.count > Self.capacity { answers[order.removeFirst()] = nil }
  }
}

extension State {
  /// A copy without the parts that purges change: the index, the history's lists, the ledger, the purge queue and the
  /// caches. Keeping it does not make the next entry copy a long list. It also lacks the services, which are large
  /// and change less often than the rest.
  package var stableParts: State {
    var copy = self
    copy.history.intents = []
    copy.history.purges = []
    copy.requests = RequestLedger()
    copy.appliedIndex = 0
    copy.purges = PurgeQueue()
    copy.caches = SortedMap()
    copy.services = SortedMap()
    return copy
  }
}

extension PurgeQueue {
  /// A copy that can be kept without making the next purge copy the batches.
  package var withoutBatches: PurgeQueue {
    var copy = self
    copy.batches = []
    return copy
  }
}
