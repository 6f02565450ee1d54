import Cluster
import Timing

/// Keeps one mount of each shared volume that the node needs, and replaces those that fail or are outdated.
struct MountReconciler: ResourceReconciler {
  /// A job that runs every minute finds its mount again.
  private static let unusedLasts = Duration.seconds(120)
  /// The status shows a restart for this long.
  private static let restartsShow = Duration.seconds(300)
  /// A mount that lacks its database for longer than any failover takes has a problem of its own.
  private static let waitPatience = Duration.seconds(60)
  /// After so many mounts in a row that never served, tasks are better off on another node.
  private static let attemptsBeforeRefusal = 3
  private static let restarts = RetryPolicy<Duration>(first: .milliseconds(500), limit: .seconds(30))

  /// The last mount of a volume that died or hung.
  private struct Failure: Hashable, Sendable {
    var instance: String
    var message: FailureText
    var at: Instant
    /// The failures since a mount of the volume last answered.
    var count: Int

    var isLasting: Bool { count >= MountReconciler.attemptsBeforeRefusal }
    var retryAt: Instant { count > 1 ? at + MountReconciler.restarts.delay(afterFailures: count - 1) : at }
  }

  let node: String
  var attempts = Attempts()
  /// The node's mounts, or nil until the driver has looked.
  private var mounts: [MountObservation]?
  /// The failures. The key is the volume's source, as in the two maps below.
  private var failures = SortedMap<String, Failure>()
  private var unusedSince = SortedMap<String, Instant>()
  private var waitingSince = SortedMap<String, Instant>()
  private(set) var problems: [Problem] = []

  init(node: String) { self.node = node }

  func share(_ facts: inout LocalFacts) {
    facts.sharedMounts = mounts
    for (target, message) in attempts.diagnostics {
      if let source = target.name { facts.mountRefusals[source] = message }
    }
    for (source, failure) in failures where failure.isLasting {
      facts.mountRefusals[source] = failure.message
    }
  }

  mutating func take(_ observation: Observation, at now: Instant) -> Bool {
    guard case .sharedMounts(let seen) = observation, seen != mounts else { return false }
    mounts = seen
    for mount in seen {
      let source = mount.id.source
      if mount.answers { failures.update(source) { $0.count = 0 } }
      guard mount.condition == .failed, failures[source]?.instance != mount.instance else { continue }
      failures[source] = Failure(
        instance: mount.instance, message: mount.message, at: now, count: (failures[source]?.count ?? 0) + 1)
    }
    return true
  }

  mutating func plan(_ pass: Pass, _ state: State, _ desired: inout [Action]) {
    guard let mounts,
      !mounts.isEmpty || !state.sharedVolumes.isEmpty || !problems.isEmpty || attempts.hasFailures
    else { return }
    let needed = state.sharedSources(on: node)
    unusedSince.removeAll { source, _ in !mounts.contains { $0.id.source == source } }
    for mount in mounts where isObsolete(mount, needed: needed, pass, state) {
      desired.append(.unmount(source: mount.id.source, instance: mount.instance))
    }
    for source in needed {
      guard let mount = state.sharedMount(of: source) else { continue }
      if let present = mounts.first(where: { $0.id.source == source }) {
        // Any other mount has to go first.
        if present.id == mount.id, present.condition != .failed, present.address != mount.address {
          desired.append(.mount(mount))
        }
      } else if failures[source]?.retryAt ?? pass.now <= pass.now {
        desired.append(.mount(mount))
      }
    }
    attempts.forgetFailures { target in
      !needed.contains { $0 == target.name } && !mounts.contains { $0.id.source == target.name }
    }
    failures.removeAll { source, failure in
      // The next task or fill gets attempts of its own.
      pass.now - failure.at > Self.restartsShow || failure.isLasting && !needed.contains(source)
    }
    problems = waitProblems(of: mounts, state, at: pass.now) + failureProblems
  }

  private mutating func isObsolete(_ mount: MountObservation, needed: [String], _ pass: Pass, _ state: State)
    -> Bool
  {
    let source = mount.id.source
    let volume = state.sharedVolumes[source]
    // A restarted node may be behind its mount, so only a later generation counts.
    if mount.condition == .failed || mount.id.generation < volume?.generation ?? 0 { return true }
    guard let containers = pass.facts.containers else { return false }
    let users = containers.filter { !$0.hasExited && $0.sharedMounts.contains(mount.instance) }
    // A process that waits for the mount cannot be killed. So a stop that has failed ends the mount.
    let isStuck = users.contains { pass.facts.unstoppableTasks.contains($0.task) }
    // A recovery may have lost the entry that began the mount's generation.
    let isUnknown = mount.id.generation != volume?.generation && !pass.isCatchingUp
    if !isUnknown,
      needed.contains(source) || users.contains(where: { !pass.facts.unstoppableTasks.contains($0.task) })
    {
      unusedSince[source] = nil
      return false
    }
    if isUnknown, volume != nil { return true }
    guard isStuck || users.isEmpty else { return false }
    let since = unusedSince[source] ?? pass.now
    unusedSince[source] = since
    let mayBeNeeded = volume?.isInForce ?? false && state.nodes[node]?.takesTasks ?? false
    return isStuck || !pass.isCatchingUp && !mayBeNeeded || pass.now - since >= Self.unusedLasts
  }

  mutating func didEnd(_ action: Action, _ result: ActionResult, at now: Instant) {}

  func fill(_ report: inout Report, _ state: State, _ facts: LocalFacts) {
    report.sharedMounts = mounts ?? []
  }

  // MARK: Problems

  private var failureProblems: [Problem] {
    failures.map { source, failure in
      guard failure.isLasting else {
        return Problem(
          .mountRestarted,
          "the mount of volume \(source) on \(node) was restarted, and its tasks with it: \(failure.message)",
          subject: source)
      }
      return Problem(
        .mountFailed, "volume \(source) cannot be mounted on \(node): \(failure.message)", subject: source)
    }
  }

  /// A database without a primary has problems of its own.
  private mutating func waitProblems(of mounts: [MountObservation], _ state: State, at now: Instant)
    -> [Problem]
  {
    let waiting = mounts.filter { mount in
      guard mount.condition == .starting || mount.condition == .waiting,
        let volume = state.sharedVolumes[mount.id.source],
        let database = state.databases[volume.specification.database]
      else { return false }
      return database.primary != nil
    }
    waitingSince.removeAll { source, _ in !waiting.contains { $0.id.source == source } }
    return waiting.compactMap { mount in
      let source = mount.id.source
      let since = waitingSince[source] ?? now
      waitingSince[source] = since
      guard now - since >= Self.waitPatience else { return nil }
      let reason: FailureText = mount.message.isEmpty ? "" : ": \(mount.message)"
      return Problem(
        .mountFailed, "the mount of volume \(source) on \(node) gets no answer from its database\(reason)",
        subject: source)
    }
  }
}
