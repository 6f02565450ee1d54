internal import AsyncHTTPClient
public import Cluster
internal import Foundation
internal import Logging
internal import NIOCore
internal import Raft
internal import Support
internal import Synchronization

extension DockerEngine {
  /// Events often come in bursts.
  private static let debounce = Duration.milliseconds(20)
  /// The engine drops events for a slow reader; a periodic full scan catches up.
  private static let fullScanInterval = Duration.seconds(10)
  private static let reconnection = RetryPolicy<Swift.Duration>(first: .milliseconds(100), limit: .seconds(2))

  /// Reports all containers of the cluster at the start and after each change. An unavailable engine is
  /// reported once for each reason. Runs until the calling task is cancelled.
  ///
  /// - Parameter report: called from one task at a time.
  public func run(_ report: @escaping @Sendable (Observation) -> Void) async {
    var failures = 0
    var lastReason: String?
    while !Task.isCancelled {
      let inventory = Inventory(engine: self)
      do {
        try await watch(inventory) { observation in report(observation) }
      } catch {
        if Task.isCancelled { return }
        client.forgetVersion()
        engineLogging.withLock { $0 = nil }
        if await inventory.hasReported {
          failures = 0
          lastReason = nil
        }
        let reason = "\(error)"
        if reason != lastReason {
          logger.warning("cannot observe containers", metadata: ["reason": "\(reason)"])
          report(.unavailable(.containers, reason: FailureText(reason)))
          lastReason = reason
        }
      }
      failures += 1
      await pause(for: Self.reconnection.delay(afterFailures: failures))
    }
  }

  /// Follows the engine until its connection ends, which is always an error.
  private func watch(_ inventory: Inventory, _ report: @escaping @Sendable (Observation) -> Void) async throws
  {
    let events = try await client.stream(eventsRequest)
    let (wakes, wake) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask { [client, socket = client.socket] in
        var splitter = LineSplitter()
        try await client.translated {
          for try await chunk in events {
            for line in splitter.lines(in: chunk.readableBytesView) {
              await inventory.invalidate(try? JSONDecoder().decode(EventLine.self, from: Data(line)).actor.id)
              wake.yield()
            }
          }
        }
        throw DockerError.unavailable(path: socket, reason: "it ended the stream of events")
      }
      group.addTask { [self] in
        while true {
          try await sleep(Self.fullScanInterval)
          await inventory.invalidate(nil)
          wake.yield()
          do {
            try await removeAbandonedOneOffs()
            try await sweepNetworks()
          } catch {
            // Nothing depends on it, and the next sweep retries.
            logger.debug("unused networks and containers stay for now", metadata: ["reason": "\(error)"])
          }
        }
      }
      group.addTask {
        for first in try await inventory.refreshed() { report(first) }
        for await _ in wakes {
          try await sleep(Self.debounce)
          for changed in try await inventory.refreshed() { report(changed) }
        }
      }
      defer { group.cancelAll() }
      try await group.next()
    }
  }

  private var eventsRequest: EngineRequest {
    let kinds = [
      "create", "start", "die", "oom", "destroy", "rename", "pause", "unpause", "health_status",
    ]
    let filter = filters(["type": ["container"], "event": kinds, "label": ["\(Labels.cluster)=\(cluster)"]])
    return EngineRequest(.get, "/events", query: ["filters": filter], what: "follow events")
  }
}

/// The cluster's containers on this engine, as last seen. The actor guards a cache of observations, so that a
/// change to one container does not require inspecting all.
actor Inventory {
  private struct Seen {
    let condition: String
    let observation: ContainerObservation
    /// The inspection failed, so the observation rests on the container list alone.
    var isGuessed = false
  }

  /// Hung containers time out in parallel, up to this many.
  private static let concurrentInspections = 32

  private let engine: DockerEngine
  private var seen: [String: Seen] = [:]
  private var reported: [ContainerObservation]?
  private var reportedOneOffs: [TaskID] = []
  private var staleContainers: Set<String> = []
  private var isAllStale = false

  init(engine: DockerEngine) { self.engine = engine }

  var hasReported: Bool { reported != nil }

  /// Makes the next refresh inspect this container again; nil means all that have not exited.
  func invalidate(_ container: String?) {
    if let container { staleContainers.insert(container) } else { isAllStale = true }
  }

  /// Empty when nothing changed since the last time.
  func refreshed() async throws -> [Observation] {
    let stale = staleContainers
    let all = isAllStale
    staleContainers = []
    isAllStale = false
    var next: [String: Seen] = [:]
    var unknown: [(ContainerSummary, TaskID)] = []
    // Read before the listing: a task is marked after its container was created, so one that the listing lacks
    // was removed.
    let started = await engine.archive?.lastObservations ?? []
    let listed = try await engine.containers(matching: ["\(Labels.cluster)=\(engine.cluster)"])
    for summary in listed where summary.isOfTask {
      guard let task = Labels.taskID(summary.labels[Labels.task]) else { continue }
      if let known = seen[summary.id], known.condition == summary.condition, !stale.contains(summary.id),
        !all || summary.state == "exited" && !known.isGuessed
      {
        next[summary.id] = known
      } else {
        unknown.append((summary, task))
      }
    }
    try await withThrowingTaskGroup(of: (String, Seen?).self) { group in
      for (index, (summary, task)) in unknown.enumerated() {
        if index >= Self.concurrentInspections, let (id, seen) = try await group.next() { next[id] = seen }
        group.addTask {
          let seen = try await self.inspect(summary, task)
          return (summary.id, seen)
        }
      }
      for try await (id, seen) in group { next[id] = seen }
    }
    seen = next
    let inspected = next.values.map(\.observation)
    let present = await engine.archive?.recordHealth(of: inspected) ?? inspected
    let removed = started.filter { last in !present.contains { $0.task == last.task } }
    let observations = (present + removed).sorted { ($0.task, $0.container) < ($1.task, $1.container) }
    let oneOffs = engine.oneOffs(among: listed)
    var changes: [Observation] = []
    if oneOffs != reportedOneOffs { changes.append(.oneOffs(oneOffs)) }
    if observations != reported { changes.append(.containers(observations)) }
    reported = observations
    reportedOneOffs = oneOffs
    return changes
  }

  /// Nil when the container is gone.
  private func inspect(_ summary: ContainerSummary, _ task: TaskID) async throws -> Seen? {
    do {
      return try await engine.observe(summary.id, task: task, isFirstSight: seen[summary.id] == nil)
        .map { Seen(condition: summary.condition, observation: $0) }
    } catch {
      try Task.checkCancellation()
      // One container can hang, as when it starts on a lost network disk, while the engine answers for the
      // others.
      let known = seen[summary.id].flatMap { $0.condition == summary.condition ? $0.observation : nil }
      return Seen(condition: summary.condition, observation: known ?? summary.outline(task), isGuessed: true)
    }
  }
}
