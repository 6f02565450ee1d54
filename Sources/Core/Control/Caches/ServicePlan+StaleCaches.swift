import Cluster
import Timing

// MARK: Caches that cannot be flushed

/// A new task begins with an empty cache, so a replacement takes the place of a flush. This only starts the successor.
/// `settleTakeover` removes the stale task, as in a start-first update.
extension ServicePlan {
  /// Why a stale cache's task is not replaced in this pass.
  private enum Obstacle {
    /// Another task of the service, or this task's successor, is on its way.
    case busy
    case paused
    case noOverlap
    case noRoom
    case backendDown(String)

    /// How long the obstacle may last until the cache counts as stale, and commands stop waiting for it.
    var patience: Duration {
      switch self {
      case .busy: .seconds(120)
      case .paused: .seconds(600)
      case .noOverlap: .zero
      // One late report makes a node look full.
      case .noRoom: .seconds(3)
      case .backendDown: ControllerInput.backendPatience
      }
    }

    func text(for service: ServiceName) -> String {
      switch self {
      case .busy: "a new task of \(service) does not get ready; see `tercet ps \(service.stack)`"
      case .paused: "its task was replaced a moment ago"
      case .noOverlap:
        "two tasks of \(service) must not run at once; replace the task with `tercet restart \(service)`"
      case .noRoom: "no node has room for another task; replace the task with `tercet restart \(service)`"
      case .backendDown(let backend):
        "its task is not replaced until \(backend) serves again; see `tercet status`"
      }
    }
  }

  /// Starts a successor for the oldest task whose cache has missed a flush, and reports the caches that have to wait.
  mutating func replaceStaleCaches(
    pacedBy replacements: inout CacheReplacements, _ timers: inout Timers, _ pass: inout ControllerPass
  ) {
    guard input.state.purgers[name.stack]?.cache == name.service else { return }
    var stale: [(place: Place, entry: Place.Entry)] = []
    for place in places {
      for entry in place.tasks where needsReplacement(entry) { stale.append((place, entry)) }
    }
    for (place, entry) in stale.sorted(by: { $0.entry.task.id < $1.entry.task.id }) {
      let task = entry.task
      let obstacle = startSuccessor(of: entry, in: place, &replacements, &pass) ?? .busy
      let kept = Condition.cacheKept(task.id, stale: stale.count, patience: obstacle.patience)
      let start = "cache \(task.containerName) may serve stale pages: its VCL has no rule for a flush"
      let remedy = "add purger-flush.vcl to its VCL to prevent this"
      if timers.hasHeld(kept, for: obstacle.patience, &pass) {
        pass.note(
          .cacheStale, "\(start), and \(obstacle.text(for: name)); \(remedy)", subject: task.containerName,
          node: task.node)
      } else {
        pass.note(
          .cacheBehind, "\(start), so its task is being replaced; \(remedy)", subject: task.containerName,
          node: task.node)
      }
    }
  }

  private func needsReplacement(_ entry: Place.Entry) -> Bool {
    guard entry.standing.holds, !remove.contains(entry.task.id), let cache = httpCache(of: entry),
      let gap = input.report(of: cache)?.gap
    else { return false }
    return gap.needsReplacement
  }

  /// Returns nil if the successor was placed.
  private mutating func startSuccessor(
    of entry: Place.Entry, in place: Place, _ replacements: inout CacheReplacements,
    _ pass: inout ControllerPass
  ) -> Obstacle? {
    let task = entry.task
    // An update and a move replace the task anyway.
    guard !service.isUpdating, mayStay(entry), place.tasks.count == 1 else { return .busy }
    guard mayRunBesideFailedTask, mayStartAgain(task) else { return .noOverlap }
    if let backend = input.backendThatIsDown(behind: name) { return .backendDown(backend) }
    guard isQuiet, contribution(of: entry) == .serves, !isTakeoverUnderWay else { return .busy }
    if let end = replacements.pauseEnd(of: place, in: name, at: input.now) {
      pass.wait(until: end)
      return .paused
    }
    let former = scheduler
    scheduler.release(task)
    guard start(slot: place.slot, on: place.node, revision: revision(inPlaceOf: task), &pass) else {
      scheduler = former
      return .noRoom
    }
    replacements.record(place, in: name, at: input.now)
    return nil
  }

  private var isTakeoverUnderWay: Bool {
    places.contains { place in
      place.tasks.contains(where: \.isStarting) || place.tasks.count(where: \.standing.holds) > 1
    }
  }

  /// Whether a task's cache lacks a purge from before its successor was placed. A restarted manager needs a moment to
  /// find a gap again, so this asks for the position too. The position does not show purges that a driver has lost.
  func isStaleCache(_ original: Place.Entry, before newest: Place.Entry) -> Bool {
    guard let cache = httpCache(of: original) else { return false }
    if needsReplacement(original) { return true }
    let position = max(cache.position, input.report(of: cache)?.position ?? 0)
    return cache.isNew || position < min(input.state.purges.last, newest.task.id.placedAt)
  }

  /// Whether a stale cache goes on serving because its successor's Varnish does not answer yet. A task without a port
  /// or a health check counts as serving as soon as its container runs.
  func awaitsCache(of newest: Place.Entry, replacing older: ArraySlice<Place.Entry>) -> Bool {
    guard let cache = httpCache(of: newest), older.contains(where: { mayStay($0) && needsReplacement($0) })
    else {
      return false
    }
    return !(input.report(of: cache)?.isReachable ?? false)
  }

  private func httpCache(of entry: Place.Entry) -> Cache? {
    guard input.state.purgers.has(name.stack), let cache = input.state.caches[entry.task.containerName],
      input.state.httpPurger(of: cache) != nil
    else { return nil }
    return cache
  }
}
