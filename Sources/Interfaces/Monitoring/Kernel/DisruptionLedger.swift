import APIDocuments

/// Turns readings of counters into the disruptions of the last hour. It treats all counters alike.
struct DisruptionLedger {
  typealias Kind = NodeMonitoring.Disruption.Kind
  typealias Holder = NodeMonitoring.Holder

  /// The owner of one counter of each kind.
  struct Source: Hashable {
    /// A container's ID, a systemd unit or another supervisor.
    var id: String
    var holder: Holder
    /// The revision of a task.
    var revision: UInt64?
  }

  struct Key: Hashable {
    var kind: Kind
    var holder: Holder
  }

  private struct Event {
    var kind: Kind
    var source: Source
    var count: UInt64
    var at: ContinuousClock.Instant

    var key: Key { Key(kind: kind, holder: source.holder) }
  }

  private static let window = Duration.milliseconds(NodeMonitoring.Disruption.windowMilliseconds)
  /// The machine's counter includes the kills in all groups. A group's kill explains it within this time.
  private static let explanationTime = Duration.seconds(12)
  /// A container's group shows the kill of its main process for at most this long before the exit is seen.
  private static let exitTime = Duration.seconds(2)
  private static let maximumEvents = 2_000

  /// The totals since the start of the daemon. The machine's total includes the kills that a group explains.
  private(set) var totals: [Key: UInt64] = [:]
  private var values: [Source: [Kind: UInt64]] = [:]
  private var events: [Event] = []

  /// Notes a counter's value, and returns the increase. A counter that has fallen has started again at zero.
  ///
  /// - Parameter initial: the value that the first reading is compared with; nil if that reading counts nothing.
  @discardableResult
  mutating func note(
    _ kind: Kind, value: UInt64, of source: Source, initial: UInt64?, at now: ContinuousClock.Instant
  ) -> UInt64 {
    let before = values[source]?[kind] ?? initial ?? value
    let increase = value >= before ? value - before : value
    values[source, default: [:]][kind] = value
    add(Event(kind: kind, source: source, count: increase, at: now))
    return increase
  }

  /// Counts a container that the engine marks as out of memory, whose group has gone with it. The engine also marks
  /// one that has lost a worker long before its exit.
  mutating func noteOutOfMemoryExit(of source: Source, wasKilled: Bool, at now: ContinuousClock.Instant) {
    if !wasKilled, values[source]?[.memoryKill] ?? 0 > 0 { return }
    let last = events.last { $0.source == source && $0.kind == .memoryKill }
    if let last, now - last.at < Self.exitTime { return }
    add(Event(kind: .memoryKill, source: source, count: 1, at: now))
  }

  /// Counts a container that was killed without the engine's mark, if the machine has just counted a kill that no group
  /// explains. With cgroup v2 and systemd, the container's group can vanish before the engine has read it (containerd
  /// issue 8893).
  mutating func noteUnmarkedKill(of source: Source, at now: ContinuousClock.Instant) {
    let isUnexplained = events.contains {
      $0.kind == .memoryKill && $0.source.holder == .machine && now - $0.at < Self.exitTime
    }
    if isUnexplained { add(Event(kind: .memoryKill, source: source, count: 1, at: now)) }
  }

  private mutating func add(_ event: Event) {
    totals[event.key, default: 0] &+= event.count
    guard event.count > 0 else { return }
    func isRecentKill(_ other: Event) -> Bool {
      other.kind == .memoryKill && event.at - other.at < Self.explanationTime
    }
    if event.kind == .memoryKill, event.source.holder == .machine {
      if events.contains(where: { isRecentKill($0) && $0.source.holder != .machine }) { return }
    } else if event.kind == .memoryKill {
      events.removeAll { isRecentKill($0) && $0.source.holder == .machine }
    }
    events = (events + [event]).suffix(Self.maximumEvents)
  }

  /// Forgets old events and the counters of removed containers. A service's next version starts without events.
  ///
  /// - Parameter revisions: those that are in use, for each service that exists.
  mutating func prune(
    containers: Set<String>, revisions: [String: Set<UInt64>], at now: ContinuousClock.Instant
  ) {
    values = values.filter { $0.key.holder.service == nil || containers.contains($0.key.id) }
    totals = totals.filter { total in total.key.holder.service.map { revisions[$0] != nil } ?? true }
    events.removeAll { event in
      if now - event.at >= Self.window { return true }
      guard let service = event.source.holder.service, let revision = event.source.revision else {
        return false
      }
      return !revisions[service, default: []].contains(revision)
    }
  }

  /// The disruptions, in the order of their first events. A kill that only the machine has counted waits for
  /// a group to explain it.
  func disruptions(at now: ContinuousClock.Instant) -> [NodeMonitoring.Disruption] {
    var found: [NodeMonitoring.Disruption] = []
    for event in events where event.source.holder != .machine || now - event.at >= Self.explanationTime {
      let age = Int64((now - event.at) / .milliseconds(1))
      if let index = found.firstIndex(where: { $0.kind == event.kind && $0.holder == event.source.holder }) {
        found[index].count &+= event.count
        found[index].ageMilliseconds = age
      } else {
        found.append(.init(event.kind, holder: event.source.holder, count: event.count, ageMilliseconds: age))
      }
    }
    return found
  }
}
