public import DequeModule
public import Raft

/// The purges that some cache may still need, in log order. The queue is bounded by count and by bytes.
/// `droppedThrough` records overflow, and a cache whose position is before it must be flushed instead.
public struct PurgeQueue: Hashable, Sendable {
  /// The server at which an application's purges have arrived.
  public struct Sender: Hashable, Sendable {
    /// The stack whose purger it is; nil for a zone endpoint, which serves all stacks.
    public var stack: String?

    public init(stack: String?) { self.stack = stack }
  }

  public struct Batch: Hashable, Sendable {
    public var index: Index
    public var purges: [Purge]
    /// The proposal time in milliseconds since 1970, by the proposing manager's clock. For display only.
    public var wallClockMilliseconds: Int64
    /// The batch's sender, or nil for an operator's purges, and below `FeatureLevel.replacesCaches`.
    public var sender: Sender?

    public init(index: Index, purges: [Purge], wallClockMilliseconds: Int64 = 0) {
      self.index = index
      self.purges = purges
      self.wallClockMilliseconds = wallClockMilliseconds
    }
  }

  /// Invariant: the batches are in the order of the log, after `droppedThrough`, and none is empty. Only an
  /// overflow removes one that a cache lacks, and never the newest.
  public internal(set) var batches: Deque<Batch> = []
  /// The number of purges in `batches`.
  /// Invariant: it is their sum, and at most `capacity`.
  public internal(set) var count = 0
  /// The total size of the purges' strings.
  /// Invariant: their sum. After a purge it is at most `maximumBytes`, unless one batch is larger.
  public internal(set) var byteCount = 0
  /// Purges at or before this index may be missing from `batches` although a cache still needs them.
  /// Invariant: it never falls, and is at most `last`.
  public internal(set) var droppedThrough: Index = 0
  /// The index of the newest purge of all; 0 before the first.
  /// Invariant: it never falls, and is at most `State.appliedIndex`.
  public internal(set) var last: Index = 0

  /// The most purges held for unreachable caches.
  public static let capacity = 100_000
  /// The limit on the total size of their strings: one URL can have 8 kilobytes.
  public static let maximumBytes = 32 << 20
  /// The size to which a full queue shrinks. It leaves enough room that shrinking stays rare.
  static var roomyCount: Int { capacity * 3 / 4 }
  static var roomyBytes: Int { maximumBytes * 3 / 4 }

  /// Whether the queue is over half full. When it overflows, a lagging cache has to be flushed.
  public var isHalfFull: Bool { count > Self.capacity / 2 || byteCount > Self.maximumBytes / 2 }

  public init() {}

  /// Appends a batch. Returns the batches that were dropped to make room, in order.
  ///
  /// - Parameter boundsBytes: whether `maximumBytes` applies. The first entries of a released log had no such limit.
  mutating func append(_ batch: Batch, boundsBytes: Bool = false) -> [Batch] {
    take(batch)
    let isFull = count > Self.capacity || boundsBytes && byteCount > Self.maximumBytes
    return isFull ? makeRoom(boundsBytes: boundsBytes) : []
  }

  mutating func take(_ batch: Batch) {
    batches.append(batch)
    count += batch.purges.count
    byteCount += batch.byteCount
    last = batch.index
  }

  /// During a long outage of a cache the same few pages are purged repeatedly, so only the last purge of each
  /// is kept. If that is not enough, the oldest batches are dropped.
  private mutating func makeRoom(boundsBytes: Bool) -> [Batch] {
    fold()
    var dropped: [Batch] = []
    while count > Self.roomyCount || boundsBytes && byteCount > Self.roomyBytes, batches.count > 1 {
      let first = removeFirst()
      droppedThrough = first.index
      dropped.append(first)
    }
    return dropped
  }

  /// Removes every purge that occurs again later in the queue. A cache applies the later one before it has
  /// caught up, so the page is still invalidated. Another sender's purge may be for other caches.
  private mutating func fold() {
    var known: [Sender?: Set<Purge>] = [:]
    for place in batches.indices.reversed() {
      let before = batches[place]
      let unseen = before.purges.reversed().filter { known[before.sender, default: []].insert($0).inserted }
      let kept = Array(unseen.reversed())
      batches[place].purges = kept
      count -= before.purges.count - kept.count
      byteCount -= before.byteCount - batches[place].byteCount
    }
    batches.removeAll { $0.purges.isEmpty }
  }

  /// Removes the purges that every cache has applied.
  mutating func remove(through index: Index) {
    while let first = batches.first, first.index <= index { _ = removeFirst() }
  }

  private mutating func removeFirst() -> Batch {
    let first = batches.removeFirst()
    count -= first.purges.count
    byteCount -= first.byteCount
    return first
  }

  /// The pending purges of a cache at `position`: whole batches until they hold `limit` purges. Nil if the
  /// queue has dropped some of them.
  public func pending(after position: Index, limit: Int) -> ArraySlice<Batch>? {
    guard position >= droppedThrough else { return nil }
    var place = firstPlace(after: position)
    var taken: [Batch] = []
    var purges = 0
    while place < batches.count, purges < limit {
      taken.append(batches[place])
      purges += batches[place].purges.count
      place += 1
    }
    return taken[...]
  }

  /// The number of pending purges of a cache at `position`, and their oldest batch. The count is nil if the
  /// queue has dropped some of them.
  public func missing(after position: Index) -> (count: Int?, oldest: Batch?) {
    guard position < last else { return (0, nil) }
    guard position >= droppedThrough else { return (nil, nil) }
    let place = firstPlace(after: position)
    // Most caches lag little, so this sums only a few batches.
    let lacking = batches[place...].reduce(0) { $0 + $1.purges.count }
    return (lacking, place < batches.count ? batches[place] : nil)
  }

  private func firstPlace(after position: Index) -> Int {
    var low = 0
    var high = batches.count
    while low < high {
      let middle = (low + high) / 2
      if batches[middle].index <= position { low = middle + 1 } else { high = middle }
    }
    return low
  }
}

extension PurgeQueue.Batch {
  var byteCount: Int { purges.reduce(0) { $0 + $1.byteCount } }
}
