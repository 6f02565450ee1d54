import Cluster
import Timing

/// Holds back a node that keeps dropping out of a database's replication. Each drop-out stalls commits or causes a
/// failover. A new leader starts without this memory.
struct FlapDamper: Hashable, Sendable {
  /// Replication that lasts this long clears the counts.
  private static let stableAfter = Duration.seconds(60)
  private static let toleratedDropOuts = 2
  private static let firstHold = Duration.seconds(5)

  private struct DropOuts: Hashable, Sendable {
    var count: Int
    var last: Instant
  }

  private var pair: [String] = []
  private var syncSince = Instant.never
  private var dropOuts = SortedMap<String, DropOuts>()

  mutating func observe(_ database: Database, at now: Instant) {
    switch database.mode {
    case .sync:
      if pair.isEmpty {
        pair = database.members
        syncSince = now
      }
      if now - syncSince >= Self.stableAfter { dropOuts = SortedMap() }
    case .solo(let survivor), .promoting(let survivor, _), .abandoning(let survivor, _):
      for node in pair where node != survivor {
        dropOuts[node] = DropOuts(count: (dropOuts[node]?.count ?? 0) + 1, last: now)
      }
      pair = []
    case .waiting, .initializing, .syncing, .switching, .stopped:
      pair = []
    }
  }

  /// When the node may rejoin, and how often it has dropped out; nil if it may rejoin now.
  func hold(of node: String, limit: Duration, at now: Instant) -> (until: Instant, dropOuts: Int)? {
    guard let known = dropOuts[node], known.count > Self.toleratedDropOuts else { return nil }
    let policy = RetryPolicy(first: Self.firstHold, limit: limit)
    let until = known.last + policy.delay(afterFailures: known.count - Self.toleratedDropOuts)
    return until > now ? (until, known.count) : nil
  }
}
