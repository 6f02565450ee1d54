import APIDocuments
import Cluster

/// Services that have converged to their desired state.
struct ServicesGoal: Goal {
  let index: UInt64
  /// The services, as `stack/service`.
  let names: [String]

  private var caches: UpdateFlushGoal { UpdateFlushGoal(index: index, services: names) }

  func progress(in report: ProgressReport) -> Progress {
    var rolledBack: [String] = []
    var stuck: [String] = []
    var isMoving = false
    var halt: Progress?
    let services = Dictionary(report.services.map { ($0.name, $0) }) { first, _ in first }
    for name in names {
      guard let service = services[name] else {
        return .failed("\(name) was removed meanwhile")
      }
      if service.job?.lastRequested?.index == index,
        case .failed(let reason) = JobRunGoal(index: index, name: name).progress(in: report)
      {
        return .failed(reason)
      }
      // A split also holds tasks that are ready, but on the wrong node.
      let isSplit = service.job == nil && service.volumeObstacle?.code == .volumesSplit
      if isSplit || !service.converged, let blocked = service.blockedProgress(since: index) {
        guard case .halted = blocked else { return blocked }
        halt = blocked
      }
      switch service.rollout?.phase {
      // Only this change's rollout counts, not an earlier one.
      case .rolledBack where service.rollout?.from == index: rolledBack.append("\(name): \(service.why)")
      case .paused where service.rollout?.touches(index) == true: stuck.append("\(name): \(service.why)")
      // An earlier change's rollout: the tasks stay on two revisions until the next deploy.
      case .paused: isMoving = isMoving || !service.isComplete
      default:
        isMoving = isMoving || !service.converged
        if let reason = service.startFailure { halt = halt ?? .halted(reason) }
      }
    }
    if isMoving { return halt ?? .moving }
    let flush = caches.progress(in: report)
    // A failed update is the cause to report, also if a cache then stays stale.
    if flush == .moving { return .moving }
    if !rolledBack.isEmpty {
      let paused = stuck.isEmpty ? "" : "; paused: " + stuck.joined(separator: "; ")
      return .rolledBack("rolled back: " + rolledBack.joined(separator: "; ") + paused)
    }
    if !stuck.isEmpty { return .stuck("the rollout is paused: " + stuck.joined(separator: "; ")) }
    return flush
  }

  func warnings(in report: ProgressReport) -> [String] { caches.warnings(in: report) }

  func remaining(in report: ProgressReport) -> [String] { report.remaining(ofServices: names) }

  func startingServices(in report: ProgressReport) -> [ServiceStatus] {
    report.services(named: names)
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    report.services(named: names).flatMap(Self.items) + caches.items(in: report)
  }

  static func items(_ service: ServiceStatus) -> [ProgressDisplay.Item] {
    if let job = service.job { return job.progressItems }
    var rollout = service.rollout.map { $0.phase == .completed ? "" : ", \($0.phase.words)" } ?? ""
    if service.rollout?.phase == .updating, let reason = service.rollout?.reason { rollout += ": \(reason)" }
    let wait = service.pin.map { $0.waiting == nil ? "" : ", \($0.summary)" } ?? ""
    let head = ProgressDisplay.Item(
      name: service.name, text: "\(service.serving) of \(service.desired) ready\(rollout)\(wait)")
    return [head]
      + service.tasks.map { task in
        ProgressDisplay.Item(
          name: "  \(service.name).\(task.slot)\(task.desired ? "" : " (old)")",
          text: "\(task.phase.words) on \(task.node), \(task.image)\(task.message.map { ": \($0)" } ?? "")"
        )
      }
  }
}

extension ProgressReport {
  /// The services with these names, in the report's order.
  func services(named names: [String]) -> [ServiceStatus] {
    let chosen = Set(names)
    return services.filter { chosen.contains($0.name) }
  }
}

extension ServiceStatus {
  /// The progress, or nil unless the service's volumes keep a task from starting. A mismatch may have been
  /// repaired since its node last looked, so it is certain only when a task that was placed since `index` has
  /// failed.
  func blockedProgress(since index: UInt64) -> Progress? {
    let isRunning = tasks.contains { [.starting, .healthy, .serving].contains($0.phase) }
    guard let volumeObstacle, job == nil ? desired > 0 : !isRunning else { return nil }
    let reason = "\(name) cannot start: \(volumeObstacle.message)"
    let isCertain = volumeObstacle.code != .volumeMismatch || volumeObstacle.failedTaskIndex ?? 0 >= index
    return isCertain ? .stuck(reason) : .halted(reason)
  }

  /// Describes a task that will not become ready, if no rollout will report it.
  fileprivate var startFailure: String? {
    guard !converged, !awaitsFailureAction, let task = tasks.first(where: { $0.desired && $0.stuck == true })
    else { return nil }
    let outcome = task.phase == .healthy ? "gets no traffic" : "has failed and is not restarted"
    return "\(name).\(task.slot) \(outcome): \(task.message ?? "see `tercet logs \(name)`")"
  }

  /// Whether the desired number of tasks exists and is ready, of any revision.
  fileprivate var isComplete: Bool { tasks.count == desired && serving >= desired }

  fileprivate var why: String {
    let failure = tasks.first { $0.phase == .failed && $0.revision == rollout?.failedRevision }?.message
    return (rollout?.reason ?? "no reason was given") + (failure.map { " (\($0))" } ?? "")
      + (rollout?.fallbackNote ?? "")
  }
}

extension RolloutStatus {
  /// Whether this rollout is the one that the entry started, or its rollback.
  fileprivate func touches(_ index: UInt64) -> Bool { from == index || to == index }

  /// The revision whose failure `reason` describes. A rollback leaves that revision, and a pause was moving to it.
  fileprivate var failedRevision: UInt64 { [.rollingBack, .rolledBack].contains(phase) ? from : to }
}

extension TaskStatus.Phase {
  /// JSON keeps the released name `well`.
  var words: String { self == .healthy ? "healthy" : rawValue }
}

extension RolloutStatus.Phase {
  var words: String {
    switch self {
    case .updating: "updating"
    case .paused: "paused"
    case .completed: "completed"
    case .rollingBack: "rolling back"
    case .rolledBack: "rolled back"
    case .unrecognized(let word): word
    }
  }
}
