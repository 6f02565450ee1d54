import APIDocuments

/// The services and databases of some `SideEffects` are as `deploy` would leave them.
///
/// Each is judged alone, so the goal is halted only when none of them moves.
struct SideEffectsGoal: Goal {
  let index: UInt64
  /// The entry that began the command's work.
  let start: UInt64
  let effects: SideEffects
  /// Whether the goal covers only what the command answers for.
  let isBinding: Bool

  func progress(in report: ProgressReport) -> Progress {
    var all =
      services(in: report).map { progress(of: $0, in: report) }
      + databases(in: report).map { progress(of: $0, in: report) }
    if !isBinding {
      all += effects.stacks.sorted().compactMap(report.ingressObstacle).map(Progress.halted)
      let caches = effects.staleCaches(in: report, since: start).filter(\.reachable)
      all += caches.map { Progress.halted("cache \($0.name) is not flushed") }
    }
    return all.contains(.moving) ? .moving : all.first { $0 != .done } ?? .done
  }

  /// Whether a service or a database fails by itself, and not for lack of a node.
  func hasFailure(in report: ProgressReport) -> Bool {
    services(in: report).contains { $0.serving < $0.desired && !$0.lacksPlace }
      || databases(in: report).contains { $0.setupFailure != nil }
  }

  func startingServices(in report: ProgressReport) -> [ServiceStatus] {
    let awaitsDatabase = effects.databases(in: report).contains { progress(of: $0, in: report) == .moving }
    return awaitsDatabase ? [] : services(in: report).filter { !$0.lacksPlace }
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    services(in: report).filter { $0.job == nil }.flatMap(ServicesGoal.items)
      + databases(in: report).map(\.progressItem)
  }

  /// No wait helps a service that needs an operator, or the node with its data.
  private func services(in report: ProgressReport) -> [ServiceStatus] {
    effects.services(in: report).filter { service in
      guard service.hold == nil, service.pin?.waiting == nil else { return false }
      return !isBinding || effects.hasServed(service.name) && service.rollout?.phase != .paused
    }
  }

  private func databases(in report: ProgressReport) -> [DatabaseStatus] {
    effects.databases(in: report).filter { !isBinding || effects.databases.contains($0.name) }
  }

  private func progress(of service: ServiceStatus, in report: ProgressReport) -> Progress {
    let names = [service.name]
    let mustMove = service.tasks.contains { $0.misplaced ?? false }
    switch ServicesGoal(index: start, names: names).progress(in: report) {
    case .done where !mustMove: return .done
    case .done, .moving: break
    case .halted(let reason), .stuck(let reason), .failed(let reason), .rolledBack(let reason):
      return .halted(reason)
    }
    let isStopping = (report.leavingContainers ?? []).contains {
      $0.service == service.name && !$0.serving && $0.unconfirmed == nil
    }
    let isFilling = SharingGoal(index: start, services: names).progress(in: report) == .moving
    guard service.lacksPlace, !isStopping, !isFilling, !service.awaitsFailureAction else { return .moving }
    return .halted("a task of \(service.name) has no place")
  }

  private func progress(of database: DatabaseStatus, in report: ProgressReport) -> Progress {
    if let failure = database.setupFailure { return .halted("database \(database.name): \(failure)") }
    if database.writable { return database.isBeingConfigured ? .moving : .done }
    let isChanging = [.initializing, .switching, .promoting].contains(database.mode)
    let hasLostNode = database.primary.map(report.lostNodes.contains) ?? !report.lostNodes.isEmpty
    guard isChanging || effects.databases.contains(database.name), !hasLostNode, database.paused != true
    else {
      return .halted("database \(database.name) is not writable: \(database.summary)")
    }
    return .moving
  }
}

extension ServiceStatus {
  /// Whether the service lacks a task that no node has got, and none of its other tasks is still to become
  /// ready.
  var lacksPlace: Bool {
    let heard = tasks.filter { $0.phase != .unknown }
    guard job == nil else {
      return !converged && heard.allSatisfy { [.completed, .failed].contains($0.phase) }
    }
    return heard.count(where: { !($0.misplaced ?? false) }) < desired && serving >= heard.count
  }
}
