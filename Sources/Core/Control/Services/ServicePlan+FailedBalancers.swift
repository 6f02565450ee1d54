import Cluster
import Timing

// MARK: Tasks behind a failed load balancer

extension Controllers {
  /// An upgrade of the load balancer takes less than this time.
  private static let balancerReturnsWithin = Duration.seconds(30)

  /// The nodes whose load balancer has failed for so long that its return is no longer awaited.
  mutating func nodesWithFailedBalancer(_ input: ControllerInput, _ pass: inout ControllerPass) -> [String] {
    let patience = max(Self.balancerReturnsWithin, settings.nodeLostAfter)
    var nodes: [String] = []
    for (node, _) in input.reports where input.reportsBalancerFailure(node) {
      if timers.hasHeld(.balancerFailed(node: node), for: patience, &pass) { nodes.append(node) }
    }
    return nodes
  }
}

extension ServicePlan {
  /// Moves one task to a node whose load balancer works, if failed load balancers keep the traffic from all tasks.
  mutating func leaveFailedBalancer(_ timers: inout Timers, _ pass: inout ControllerPass) {
    guard !input.failedBalancers.isEmpty, isQuiet, service.isNeededBySite,
      service.specification.mode != .global, survey.pinnedNode == nil
    else { return }
    for place in places {
      for entry in place.tasks where entry.standing.holds && !isBehindFailedBalancer(entry) { return }
    }
    for place in places {
      guard let entry = place.tasks.last, mayLeaveBalancer(entry, in: place) else { continue }
      let task = entry.task
      let revision = revision(inPlaceOf: task)
      var trial = scheduler
      trial.release(task)
      guard case .success(let node) = trial.place(name, service, slot: task.slot, revision: revision),
        !input.reportsBalancerFailure(node)
      else { continue }
      // Load balancers that have failed together do not return at the same instant.
      guard timers.hasHeld(.mayLeaveBalancer(name), for: settings.nodeLostAfter, &pass) else { return }
      if place.tasks.count == 1 {
        move(entry, revision: revision, &pass)
      } else {
        // The reason for this successor remains, so the next pass places another.
        drop(task)
      }
      return
    }
  }

  /// A load balancer that only rejects a new configuration keeps its tasks, which then still count as serving.
  private func isBehindFailedBalancer(_ entry: Place.Entry) -> Bool {
    entry.phase == .healthy && input.failedBalancers.contains(entry.task.node)
  }

  /// Whether the newest task of a place may go. A running rollout replaces an outdated task by itself.
  private func mayLeaveBalancer(_ entry: Place.Entry, in place: Place) -> Bool {
    guard isBehindFailedBalancer(entry), mayStay(entry), mayStartAgain(entry.task) else { return false }
    // A successor's replacement would not wait until its container has exited.
    return place.tasks.count == 1 || obstacleToOverlap == nil
  }
}
