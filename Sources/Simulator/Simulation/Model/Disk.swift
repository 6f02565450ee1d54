import Manager
import Raft

/// A manager's log store: the durable state and the pending writes. It gives the guarantees of `LogStore`:
/// writes are atomic and ordered, and damage is detected when the log is opened.
struct Disk: Sendable {
  private(set) var durable: Restored
  /// Pending writes, oldest first.
  private(set) var waiting: [Write] = []
  var isStalled = false
  var isSlow = false
  /// Every sync takes this much longer.
  var latency = Duration.zero
  var isFull = false
  var hasFault: Bool { isStalled || isSlow || isFull }
  private(set) var isDamaged = false
  /// Changes when the directory is lost.
  private(set) var incarnation: Incarnation
  /// Whether an earlier disk of this machine belonged to the cluster, and this one does not, or not any more.
  private(set) var isUnrecognized = false
  /// Whether the machine needs a new manager.
  var isLost: Bool { isUnrecognized || isDamaged }
  /// When the last write that was begun ends.
  var busyUntil = Instant.origin
  /// When the sync of that write begins.
  private var lastSyncAt = Instant.origin
  private(set) var begun: UInt64 = 0
  private(set) var truncations = 0
  /// The applied index at the manager's latest action. Only the checks read it.
  var actedAt: Index = 0

  /// A new disk for the machine with this index.
  init(_ founding: Membership, machine: Int) {
    durable = .fresh(founding, admission: nil)
    incarnation = Incarnation(high: UInt64(machine + 1), low: 1)
  }

  /// Pending writes that hold a vote.
  var waitingVotes: Int { waiting.count { $0.hardState?.vote != nil && $0.hardState != durable.hardState } }

  mutating func begin(_ write: Write) {
    waiting.append(write)
    begun += 1
  }

  /// Returns when the write ends. As in `LogStore`, the writes that wait for a sync share the next one.
  mutating func enqueueWrite(taking time: Duration, at now: Instant) -> Instant {
    if lastSyncAt < now || busyUntil <= now {
      lastSyncAt = max(busyUntil, now)
      busyUntil = lastSyncAt + latency
    }
    busyUntil = busyUntil + time
    return busyUntil
  }

  /// The oldest write is on disk now.
  mutating func completeNext() -> Write? {
    guard !waiting.isEmpty else { return nil }
    let write = waiting.removeFirst()
    apply(write)
    return write
  }

  /// The manager has ended. The first `kept` of its pending writes reached the disk.
  mutating func end(keeping kept: Int) {
    for write in waiting.prefix(kept) { apply(write) }
    waiting = []
  }

  mutating func wipe(_ founding: Membership) {
    isUnrecognized = isUnrecognized || durable.admission != nil
    durable = .fresh(founding, admission: nil)
    waiting = []
    actedAt = 0
    isDamaged = false
    incarnation = incarnation.next
  }

  /// A disk for a new manager.
  mutating func replace(_ founding: Membership) {
    wipe(founding)
    isUnrecognized = false
  }

  /// An operator rewrites the log.
  mutating func rewrite(_ log: Restored) {
    durable = log
    actedAt = 0
  }

  /// The cluster was recovered without this disk.
  mutating func exclude() { isUnrecognized = true }

  /// The log's contents; nil if it is damaged.
  func open() -> Restored? { isDamaged ? nil : durable }

  mutating func corrupt() {
    if !durable.entries.isEmpty || !durable.snapshot.state.isEmpty { isDamaged = true }
  }

  private mutating func apply(_ write: Write) {
    if let from = write.removeFrom, let last = durable.entries.last?.index, last >= from,
      last > write.compactThrough ?? 0
    {
      truncations += 1
    }
    durable.apply(write)
  }
}

extension Incarnation {
  /// The incarnation of the next disk in the same machine.
  fileprivate var next: Incarnation {
    let parts = [bytes.prefix(8), bytes.suffix(8)].map { $0.reduce(UInt64(0)) { $0 << 8 | UInt64($1) } }
    return Incarnation(high: parts[0], low: parts[1] + 1)
  }
}
