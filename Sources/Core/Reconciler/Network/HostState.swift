import Cluster
import Timing

/// Decides for each fault of the node's kernel state whether to restore it, to wait, or to report it.
struct HostState: Sendable {
  /// Docker rewrites its rules when it starts, and a network manager removes an address before it adds it again.
  private static let grace = Duration.seconds(5)
  /// This many repairs of one fault, each within `memory` of the last, mean that another program undoes them.
  private static let repairsUntilReported = 4
  private static let memory = Duration.seconds(90)
  private static let backoff = RetryPolicy<Duration>(first: .milliseconds(500), limit: .seconds(10))

  private struct Repairs: Hashable, Sendable {
    var count: Int
    var last: Instant
  }

  private struct Sighting: Sendable {
    var fault: HostFault
    /// When the fault was first seen.
    var since: Instant
    /// The inspections that have ended with the fault since it last had an excuse, such as an engine that was starting.
    var inspections = 0

    /// The first inspection may have begun while the excuse held, so only a second one proves a fault of Docker's.
    var isProven: Bool { inspections >= 2 || fault.kind != .dockerRules && fault.kind != .dockerBridge }
  }

  /// The faults of the last inspection.
  private var faults: [Sighting] = []
  /// The faults that no repair has followed yet.
  private var unrepaired: [HostFault] = []
  /// The repairs, by message.
  private var repairs = SortedMap<String, Repairs>()
  private(set) var problems: [Problem] = []
  /// The events for the log; the reconciler takes them.
  var events: [ClusterEvent] = []

  /// Takes an observation, and returns whether a pass is due.
  mutating func observe(_ seen: [HostFault], at now: Instant) -> Bool {
    defer {
      faults = seen.map { fault in
        var sighting = faults.first { $0.fault == fault } ?? Sighting(fault: fault, since: now)
        sighting.inspections += 1
        return sighting
      }
      unrepaired = seen.filter { $0.kind == .network || $0.kind == .ingress }
    }
    return !seen.isEmpty || !faults.isEmpty
  }

  /// Returns the kinds whose plan has to be carried out again now.
  ///
  /// - Parameter isRepairing: the network's plan is about to be carried out again, or is under way.
  mutating func decide(_ facts: LocalFacts, isRepairing: Bool, at now: Instant) -> [HostFault.Kind] {
    guard !faults.isEmpty || !repairs.isEmpty || !problems.isEmpty else { return [] }
    repairs.removeAll { now - $1.last >= Self.memory }
    if isRepairing { unrepaired.removeAll { $0.kind == .network } }
    let due = unrepaired.filter { fault in
      guard let earlier = repairs[fault.message.encoded] else { return true }
      return now - earlier.last >= Self.backoff.delay(afterFailures: earlier.count)
    }
    unrepaired.removeAll(where: due.contains)
    for fault in due {
      let key = fault.message.encoded
      repairs[key] = Repairs(count: (repairs[key]?.count ?? 0) + 1, last: now)
      events.append(ClusterEvent(.hostRestored, .network, reason: "\(fault.message); restoring it"))
    }
    problems = []
    for (place, sighting) in faults.enumerated() {
      guard let found = problem(of: sighting.fault, facts) else {
        faults[place].inspections = 0
        continue
      }
      if sighting.isProven, now - sighting.since >= Self.grace { problems.append(found) }
    }
    for (message, done) in repairs where done.count >= Self.repairsUntilReported {
      problems.append(
        Problem(.hostKeepsChanging, "another program keeps undoing Tercet's repairs: \(message)"))
    }
    return due.map(\.kind)
  }

  private func problem(of fault: HostFault, _ facts: LocalFacts) -> Problem? {
    switch fault.kind {
    case .network, .ingress: return nil
    case .dockerRules: return facts.containers == nil ? nil : Problem(.dockerNetworkMissing, fault.message)
    case .dockerBridge:
      // While the engine does not answer, no container is known to need the bridge.
      guard let containers = facts.containers else { return nil }
      let isUsed = containers.contains { $0.condition == .running && facts.networkedTasks.contains($0.task) }
      return isUsed ? Problem(.dockerNetworkMissing, fault.message) : nil
    case .address: return Problem(.nodeAddressMissing, fault.message)
    case .unfit: return Problem(.hostUnfit, fault.message)
    }
  }
}
