import Cluster
import DequeModule
import Raft

/// Purges that wait to share an entry, which costs the managers far more than each purge in it.
///
/// Purges are buffered while an entry is in flight. The next entry then waits briefly, because the answered
/// clients usually send more at once. A single sequential client never waits.
///
/// Identical purges in one entry are merged. A purge is *not* merged with an identical one in flight: another
/// zone may have applied that already, and cached the old page again.
///
/// Only one sender's purges share an entry, because the entry's origin decides who may list them.
struct PurgeBuffer: Sendable {
  private var waiting: Deque<(request: Manager.PurgeRequest, deadline: Instant)> = []
  private var count = 0
  private var bytes = 0
  /// The number of waiting clients.
  private var clients = 0
  /// The entry on its way: since when, and for how many clients.
  private var underWay: (since: Instant, clients: Int)?
  /// The next entry waits for so many clients, and for no longer than this.
  private var expected = (clients: 0, until: Instant.origin)
  /// The last entry left another sender's purges behind, which must not wait for more clients too.
  private var hasSkippedSender = false

  /// The longest that an entry waits for clients that were answered.
  static let longestWait = Duration.milliseconds(5)
  /// Different purges of one entry, unless one request alone has more.
  static let maximumPerEntry = 2_000
  /// The most bytes of the texts of one entry, unless one request alone has more.
  static let maximumEntryBytes = 256 << 10
  /// Purges that wait at one manager, and bytes of their texts; more are refused.
  static let capacity = 50_000
  static let maximumBytes = 16 << 20

  /// An entry to be: its purges, whom to answer for them, and their sender.
  struct Entry {
    var purges: [Purge] = []
    var waiters: [Requests.Waiter] = []
    var clients = 0
    var origin: String
  }

  var isEmpty: Bool { waiting.isEmpty }
  var isIdle: Bool { isEmpty && underWay == nil }
  var isFull: Bool { count >= Self.capacity || bytes >= Self.maximumBytes }

  /// Whether the limits are exceeded even without the newest request.
  var isOverfull: Bool {
    guard let newest = waiting.last?.request else { return count != 0 || bytes != 0 }
    return count - newest.purges.count >= Self.capacity || bytes - newest.byteCount >= Self.maximumBytes
  }

  mutating func add(_ request: Manager.PurgeRequest, until deadline: Instant) {
    waiting.append((request, deadline))
    count += request.purges.count
    bytes += request.byteCount
    clients += request.clients
  }

  /// Whether the next entry is to go, when none is on its way.
  func isDue(at now: Instant) -> Bool {
    !isEmpty && (clients >= expected.clients || now >= expected.until || isLargeEnough || hasSkippedSender)
  }

  private var isLargeEnough: Bool { count >= Self.maximumPerEntry || bytes >= Self.maximumEntryBytes }

  mutating func didBegin(_ entry: Entry, at now: Instant) { underWay = (now, entry.clients) }

  /// No entry is on its way any more.
  mutating func didEnd(at now: Instant) {
    guard let (since, answered) = underWay else { return }
    underWay = nil
    // Never wait longer than an entry takes.
    expected = (clients + answered, now + min(now - since, Self.longestWait))
  }

  /// The next entry, which is for the sender of the oldest request. A request is never split.
  mutating func takeEntry() -> Entry {
    var entry = Entry(origin: waiting.first?.request.origin ?? "")
    let isAlone = count == 1
    var known = Set<Purge>(minimumCapacity: isAlone ? 0 : min(count, Self.maximumPerEntry))
    var size = 0
    var skipped: [(request: Manager.PurgeRequest, deadline: Instant)] = []
    while let (next, deadline) = waiting.first {
      guard next.origin == entry.origin else {
        skipped.append(waiting.removeFirst())
        continue
      }
      let fits =
        entry.purges.count + next.purges.count <= Self.maximumPerEntry
        && size + next.byteCount <= Self.maximumEntryBytes
      guard entry.waiters.isEmpty || fits else { break }
      removeFirst()
      size += next.byteCount
      entry.purges += isAlone ? next.purges : next.purges.filter { known.insert($0).inserted }
      entry.waiters.append(Requests.Waiter(token: next.token, deadline: deadline))
      entry.clients += next.clients
    }
    hasSkippedSender = !skipped.isEmpty
    if hasSkippedSender { waiting.prepend(contentsOf: skipped) }
    return entry
  }

  private mutating func removeFirst() {
    let (request, _) = waiting.removeFirst()
    count -= request.purges.count
    bytes -= request.byteCount
    clients -= request.clients
  }

  mutating func removeAll() -> [UInt64] {
    defer { self = PurgeBuffer() }
    return waiting.map(\.request.token)
  }

  /// When the oldest has waited too long, or the next entry is to go, if none is under way.
  func nextDeadline(isUnderWay: Bool) -> Instant {
    guard let oldest = waiting.first else { return .never }
    return isUnderWay ? oldest.deadline : min(oldest.deadline, expected.until)
  }

  /// Removes the timed-out requests and returns their tokens.
  mutating func expired(at now: Instant) -> [UInt64] {
    var tokens: [UInt64] = []
    while let first = waiting.first, first.deadline <= now {
      tokens.append(first.request.token)
      removeFirst()
    }
    return tokens
  }
}

extension Manager.PurgeRequest {
  private static let purgerPrefix = "purger/"

  package static func origin(ofPurger stack: String) -> String { purgerPrefix + stack }

  /// The stack whose purger has this origin; nil for any other sender.
  package static func purger(ofOrigin origin: String) -> String? {
    origin.hasPrefix(purgerPrefix) ? String(origin.dropFirst(purgerPrefix.count)) : nil
  }

  var byteCount: Int { purges.reduce(0) { $0 + $1.byteCount } }
}
