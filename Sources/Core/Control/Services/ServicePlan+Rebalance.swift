import Cluster
import Raft

extension ServicePlan {
  /// Moves one task at a time, start-first, to a zone that has two fewer, once the target node has been
  /// available for a while. A task that must not run twice stays: the spread is worth no interruption.
  mutating func rebalance(_ timers: inout Timers, _ pass: inout ControllerPass) {
    guard isQuiet, places.count > 1, service.specification.mode != .global,
      !service.isUpdating, obstacleToOverlap == nil
    else { return }
    let nodes = input.state.nodes
    let places = places
    let zones = input.index.layout.zones
    func zone(of node: String) -> String? { nodes[node]?.zone }
    // A task outside these zones is not settled.
    let zoneOfPlace = places.compactMap { zone(of: $0.tasks[0].task.node).flatMap(zones.firstIndex(of:)) }
    let totals = zones.indices.map { zone in zoneOfPlace.count { $0 == zone } }
    // Trying a placement is the expensive part, and mostly no zone has two fewer.
    guard zoneOfPlace.count == places.count, let most = totals.max(),
      totals.contains(where: { most - $0 >= 2 })
    else { return }
    let counts = zoneOfPlace.map { totals[$0] }
    guard
      let fullest = places.indices.max(by: { (counts[$0], places[$0].slot) < (counts[$1], places[$1].slot) })
    else { return }
    let task = places[fullest].tasks[0].task
    guard mayStartAgain(task) else { return }
    for place in places where place.tasks.count > 1 || !isSettled(place.tasks[0]) { return }
    var trial = scheduler
    trial.release(task)
    guard case .success(let node) = trial.place(name, service), zone(of: node) != zone(of: task.node) else {
      return
    }
    let there = places.count { zone(of: $0.tasks[0].task.node) == zone(of: node) }
    guard counts[fullest] - there >= 2 else { return }
    guard timers.hasHeld(.takesTasks(node: node), for: settings.rebalanceAfter, &pass) else { return }
    scheduler = trial
    add.append(
      Assignment(service: name, slot: task.slot, node: node, revision: revision(inPlaceOf: task)))
  }

  /// Whether a task is known to serve and may stay. An old revision may stay while a rollout is paused.
  private func isSettled(_ entry: Place.Entry) -> Bool {
    entry.standing == .good(serving: true)
      || (entry.standing == .outdated && contribution(of: entry) == .serves)
  }
}
