import Cluster
import Timing

/// Bounds the rate at which a cache's task is replaced. A stream of bans would otherwise keep a site without a warm cache.
struct CacheReplacements: Hashable, Sendable {
  private struct Record: Hashable, Sendable {
    var service: ServiceName
    var slot: Int
    var node: String?
    var time: Instant
  }

  /// The recent replacements, in the order of their times.
  private var recent: [Record] = []

  /// The pause after a place's last replacement grows with the number of its replacements in `window`.
  private static let pause = RetryPolicy<Duration>(first: .seconds(10), limit: .seconds(160))
  private static let window = Duration.seconds(600)

  /// The time before which the place's task stays; nil if it may be replaced now.
  func pauseEnd(of place: Place, in service: ServiceName, at now: Instant) -> Instant? {
    let own = recent.filter {
      $0.service == service && $0.slot == place.slot && $0.node == place.node && now - $0.time < Self.window
    }
    guard let last = own.last else { return nil }
    let end = last.time + Self.pause.delay(afterFailures: own.count)
    return end > now ? end : nil
  }

  mutating func record(_ place: Place, in service: ServiceName, at now: Instant) {
    recent.removeAll { now - $0.time >= Self.window }
    recent.append(Record(service: service, slot: place.slot, node: place.node, time: now))
  }
}
