internal import Cluster
internal import Timing

/// The cluster's containers on this engine, as last seen. The actor guards a cache of observations, so that a
/// change to one container does not require inspecting all.
actor Inventory {
  private struct Seen {
    let condition: String
    var inspection: Inspection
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
  /// The progress of the containers that fail their checks.
  private var progress: [String: ProgressWatch] = [:]
  private(set) var memoryLimit: MemoryLimitWatch

  init(engine: DockerEngine, memoryLimit: MemoryLimitWatch) {
    self.engine = engine
    self.memoryLimit = memoryLimit
  }

  var hasReported: Bool { reported != nil }
  var watchesProgress: Bool { !progress.isEmpty }

  var hasYoungContainers: Bool { seen.values.contains(where: \.inspection.isYoung) }

  func has(_ container: String) -> Bool { seen[container] != nil }

  func isFailing(_ container: String) -> Bool { seen[container]?.inspection.isFailing == true }

  /// Returns whether the next refresh has another stall to report.
  func sampleProgress() -> Bool {
    progress = progress.compactMapValues { $0.advanced() }
    return (reported ?? []).contains { $0.stall != stall(of: $0) }
  }

  /// Returns whether the next refresh has other sockets to report. The engine has no event for them.
  func pollListeners() -> Bool {
    var hasChanged = false
    for (id, var known) in seen where known.inspection.isYoung {
      if known.inspection.pollListeners() { hasChanged = true }
      seen[id] = known
    }
    return hasChanged
  }

  private func stall(of container: ContainerObservation) -> Duration? {
    container.health == .unhealthy || container.hasPassedEarly ? progress[container.container]?.stall : nil
  }

  /// The engine counts no failure in the start period, which it does not end for an early pass.
  private func watchFailing(among containers: [ContainerObservation]) {
    let failing = Set(
      containers.filter { isFailing($0.container) || $0.hasPassedEarly && $0.failedCheckMilliseconds > 0 }
        .map(\.container))
    progress = progress.filter { failing.contains($0.key) }
    for id in failing where progress[id] == nil {
      progress[id] = seen[id]?.inspection.process.flatMap(ProgressWatch.init)
    }
  }

  /// Makes the next refresh inspect this container again; nil means all that have not exited.
  func invalidate(_ container: String?) {
    if let container { staleContainers.insert(container) } else { isAllStale = true }
  }

  /// The new observations, empty when nothing changed since the last time.
  ///
  /// The engine locks a container while it starts it, and while it cleans up after its exit. An inspection would wait for
  /// that, and so would the report about all other containers. The list needs no lock, so a container that is being started
  /// or stopped is inspected only when the list shows the result.
  func refreshed() async throws -> [Observation] {
    let stopping = await engine.archive?.stopping ?? []
    let stale = staleContainers.subtracting(stopping)
    let all = isAllStale
    staleContainers = []
    isAllStale = false
    var next: [String: Seen] = [:]
    var unknown: [(ContainerSummary, TaskID)] = []
    // This is read before the listing: a task is marked after its container was created, so one that the
    // listing lacks was removed.
    let started = await engine.archive?.lastObservations ?? []
    let listed = try await engine.containers(matching: ["\(Labels.cluster)=\(engine.cluster)"])
    for summary in listed where summary.isOfTask {
      guard let task = Labels.taskID(summary.labels[Labels.task]) else { continue }
      if summary.state == "created" {
        let inspection = Inspection(observation: summary.outline(task))
        next[summary.id] = Seen(condition: summary.condition, inspection: inspection)
      } else if let known = seen[summary.id], known.condition == summary.condition,
        !stale.contains(summary.id),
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
    let inspected = next.values.map(\.inspection.observation)
    var present = await engine.archive?.recordHealth(of: inspected) ?? inspected
    watchFailing(among: present)
    for place in present.indices { present[place].stall = stall(of: present[place]) }
    let removed = started.filter { last in !present.contains { $0.task == last.task } }
    let observations = (present + removed).sorted { ($0.task, $0.container) < ($1.task, $1.container) }
    let oneOffs = engine.oneOffs(among: listed)
    var changes: [Observation] = []
    if all || !unknown.isEmpty || reported == nil {
      let process = next.values.lazy.compactMap(\.inspection.process).first
      if let change = memoryLimit.change(learningFrom: process) { changes.append(change) }
    }
    if oneOffs != reportedOneOffs { changes.append(.oneOffs(oneOffs)) }
    if observations != reported { changes.append(.containers(observations)) }
    reported = observations
    reportedOneOffs = oneOffs
    return changes
  }

  /// The container's state, or nil when the container is gone.
  private func inspect(_ summary: ContainerSummary, _ task: TaskID) async throws -> Seen? {
    do {
      return try await engine.inspect(summary.id, task: task, last: seen[summary.id]?.inspection)
        .map { Seen(condition: summary.condition, inspection: $0) }
    } catch {
      try Task.checkCancellation()
      // One container can hang, as when it starts on a lost network disk, while the engine answers for the
      // others.
      let known = seen[summary.id].flatMap { $0.condition == summary.condition ? $0.inspection : nil }
      let inspection = known ?? Inspection(observation: summary.outline(task))
      return Seen(condition: summary.condition, inspection: inspection, isGuessed: true)
    }
  }
}
