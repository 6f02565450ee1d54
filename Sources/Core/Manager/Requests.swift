import Cluster
import DequeModule
import Raft

/// The pending intents of this manager's clients. Each is sent to the leader, and again after a change of
/// leader or a delay; its request ID makes that idempotent. It is answered when this manager has applied it,
/// or when it times out.
struct Requests: Sendable {
  /// Who waits for an answer, and is told `noQuorum` when its time is up.
  struct Waiter: Sendable {
    var token: UInt64
    var deadline: Instant
  }

  private struct Pending: Sendable {
    /// Never empty; the first to wait is the first.
    var waiters: [Waiter]
    var command: [UInt8]
    var nextSend: Instant
  }

  /// In the order they came; those answered since are skipped.
  private var order: Deque<RequestID> = []
  /// Looked up by key only, never iterated.
  private var pending: [RequestID: Pending] = [:]
  /// The process's unique number.
  var process: UInt64
  private var drawn: UInt64 = 0
  private(set) var bytes = 0
  /// The entry of purges on its way; there is one at a time.
  private(set) var purgeEntry: RequestID?

  /// How much may wait at one manager for a leader that takes it.
  static let maximumBytes = 16 << 20
  static let resendInterval = Duration.milliseconds(1_000)

  init(nonce: UInt64) { process = nonce }

  var isEmpty: Bool { order.isEmpty }
  var isFull: Bool { bytes >= Self.maximumBytes }
  /// Whether the order, the byte count and the purge entry fit the pending requests. It takes constant time.
  var isConsistent: Bool {
    guard let oldest = order.first else { return pending.isEmpty && bytes == 0 && purgeEntry == nil }
    return pending[oldest] != nil && bytes > 0 && purgeEntry.map { pending[$0] != nil } != false
  }

  /// An identity for a request of this manager's own.
  mutating func drawIdentity() -> RequestID {
    drawn += 1
    return RequestID(high: process, low: drawn)
  }

  mutating func add(_ request: RequestID, for waiter: Waiter, command: [UInt8], at now: Instant) {
    if let first = pending[request]?.waiters.first {
      // The deadline is not extended: the oldest request must expire first.
      pending[request]?.waiters.append(Waiter(token: waiter.token, deadline: first.deadline))
    } else {
      add(request, Pending(waiters: [waiter], command: command, nextSend: now))
    }
  }

  mutating func addPurges(_ request: RequestID, for waiters: [Waiter], command: [UInt8], at now: Instant) {
    add(request, Pending(waiters: waiters, command: command, nextSend: now))
    purgeEntry = request
  }

  private mutating func add(_ request: RequestID, _ entry: Pending) {
    pending[request] = entry
    order.append(request)
    bytes += entry.command.count
  }

  /// The request is over; returns whom to answer.
  mutating func remove(_ request: RequestID) -> [UInt64] {
    guard let entry = pending.removeValue(forKey: request) else { return [] }
    bytes -= entry.command.count
    if request == purgeEntry { purgeEntry = nil }
    while let first = order.first, pending[first] == nil { order.removeFirst() }
    return entry.waiters.map(\.token)
  }

  mutating func removeAll() -> [UInt64] {
    let all = order
    return all.flatMap { remove($0) }
  }

  /// The requests to send now, in order of arrival. Marks them as sent.
  mutating func due(at now: Instant) -> (requests: [RequestID], commands: [[UInt8]]) {
    var requests: [RequestID] = []
    var commands: [[UInt8]] = []
    for request in order {
      guard let entry = pending[request], entry.nextSend <= now else { continue }
      pending[request]?.nextSend = now + Self.resendInterval
      requests.append(request)
      commands.append(entry.command)
    }
    return (requests, commands)
  }

  /// Everything that waits is to be sent again: there is a new leader, or the connection to it broke.
  mutating func sendAgain(at now: Instant) {
    for request in order { pending[request]?.nextSend = now }
  }

  /// Removes the timed-out waiters and returns their tokens.
  mutating func expired(at now: Instant) -> [UInt64] {
    var tokens: [UInt64] = []
    while let next = nextToExpire, next.deadline <= now { tokens += expireWaiters(next.request, at: now) }
    return tokens
  }

  /// Ends the waiting of those whose time is up, and the request with the last of them.
  private mutating func expireWaiters(_ request: RequestID, at now: Instant) -> [UInt64] {
    let waiters = pending[request]?.waiters ?? []
    let over = waiters.prefix { $0.deadline <= now }
    if over.count == waiters.count { return remove(request) }
    pending[request]?.waiters.removeFirst(over.count)
    return over.map(\.token)
  }

  /// When someone has waited too long, or something is to be sent again if there is a leader to send it to.
  func nextDeadline(hasLeader: Bool) -> Instant {
    guard let expiry = nextToExpire?.deadline, let oldest = order.first.flatMap({ pending[$0] }) else {
      return .never
    }
    return hasLeader ? min(expiry, oldest.nextSend) : expiry
  }

  /// The oldest request, or the purge entry, whose clients may already have waited in `PurgeBuffer`.
  private var nextToExpire: (request: RequestID, deadline: Instant)? {
    let oldest = order.first.flatMap(expiry)
    guard let purges = purgeEntry.flatMap(expiry) else { return oldest }
    return oldest.map { $0.deadline < purges.deadline ? $0 : purges } ?? purges
  }

  private func expiry(of request: RequestID) -> (request: RequestID, deadline: Instant)? {
    pending[request]?.waiters.first.map { (request, $0.deadline) }
  }
}

/// A pending linearizable read.
struct Barrier: Sendable {
  /// How many may wait at one manager; more are refused.
  static let capacity = 1_000

  enum Stage: Hashable, Sendable {
    /// To be asked (again) at this time.
    case idle(until: Instant)
    case asked
    /// Complete once this index is applied.
    case ready(Index)
  }

  var token: UInt64
  var deadline: Instant
  var stage: Stage
}
