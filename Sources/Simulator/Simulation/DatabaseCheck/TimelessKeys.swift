import Cluster
import Timing

/// Hashes a controller's or reconciler's memory so that two moments which differ only in the clock's reading are one
/// state. An instant counts as the longest jump of time that has passed since.
///
/// It uses reflection, so that it covers a new field of the core without being told. A field that it should ignore and
/// does not only makes the search larger.
struct TimelessKeys: Sendable {
  private static let ignored: Set<String> = [
    // Numbers of actions, deadlines that the search does not use, constants and texts.
    "newest", "nextPass", "settings", "anchor", "diagnostics",
    // This field is derived from the state.
    "assignments",
    // These only pace a rejoining node, and the correction of settings, which nothing in the search alters.
    "flapDampers", "apartSince", "judgedAt", "at",
  ]
  /// No timeout that adds up durations is longer.
  private static let longestDuration = Duration.seconds(10)

  /// The known keys, by the hash of a value, its type and the time. Reflection is slow.
  private var known: [Int: Int] = [:]

  mutating func key(of value: Any, at now: Instant) -> Int {
    let type = type(of: value)
    if type == Instant.self, let instant = value as? Instant {
      if instant > now { return instant == .never ? -1 : -2 }
      return DatabaseSearchBounds.jumps.count { $0 <= now - instant }
    }
    if type == Duration.self, let duration = value as? Duration {
      return Int(min(duration, Self.longestDuration).nanoseconds)
    }
    guard let hashable = value as? any Hashable else { return reflect(value, at: now) }
    var hasher = Hasher()
    hasher.combine(ObjectIdentifier(type))
    hashable.hash(into: &hasher)
    // These hold no instant, and are large.
    if type == DatabaseObservation.self || type == DatabaseSpecification.self || type == Action.self {
      return hasher.finalize()
    }
    hasher.combine(now)
    let exact = hasher.finalize()
    if let key = known[exact] { return key }
    let key = reflect(value, at: now)
    known[exact] = key
    return key
  }

  private mutating func reflect(_ value: Any, at now: Instant) -> Int {
    let mirror = Mirror(reflecting: value)
    if mirror.children.isEmpty { return (value as? any Hashable)?.hashValue ?? "\(value)".hashValue }
    var hasher = Hasher()
    for (label, child) in mirror.children {
      hasher.combine(label)
      switch label {
      case let label? where Self.ignored.contains(label): break
      // A count of failures only lengthens a backoff, and has no limit.
      case "count" where child is Int: hasher.combine(child as? Int == 0)
      // The actions under way, without their numbers.
      case "underWay":
        hasher.combine(key(of: Mirror(reflecting: child).descendant("storedValues") ?? child, at: now))
      case "timers" where Mirror(reflecting: child).descendant("storedKeys") != nil:
        hasher.combine(keys(ofTimers: Mirror(reflecting: child), at: now))
      default: hasher.combine(key(of: child, at: now))
      }
    }
    return hasher.finalize()
  }

  /// The controllers' timers, without those that only the scheduling of tasks reads.
  private mutating func keys(ofTimers map: Mirror, at now: Instant) -> [Int] {
    let columns = map.children.map { Mirror(reflecting: $0.value).children.map(\.value) }
    return zip(columns[0], columns[1])
      .filter { condition, _ in Mirror(reflecting: condition).children.first?.label != "takesTasks" }
      .flatMap { [key(of: $0, at: now), key(of: $1, at: now)] }
  }
}
