import Cluster

/// A task's current contribution to its service, as far as it is known.
enum Contribution: Int, Comparable {
  case nothing
  /// Its node is lost. If the node is only partitioned, the task may still run.
  case unreachable
  /// It was starting at the last report, and may serve by now.
  case starting
  /// There is no current report.
  case unknown
  case serves

  static func < (left: Contribution, right: Contribution) -> Bool { left.rawValue < right.rawValue }
}

extension ServicePlan {
  /// Determines each task's contribution. A restarted manager does not know yet which containers run on its
  /// node, and a new leader has no reports, so a task that is not reported as serving counts as unknown for a
  /// while.
  mutating func assess(_ timers: inout Timers, _ pass: inout ControllerPass) {
    for place in places {
      for entry in place.tasks {
        let contribution: Contribution =
          switch (entry.standing, entry.phase) {
          case (.finished, _): .serves
          case (.lost, _): .unreachable
          case (_, .unhealthy?), (_, .ended?): .nothing
          // Without a report from its node the task is unknown, however long that lasts.
          case (_, nil) where !input.reports.has(entry.task.node): .unknown
          // A silent node's report is stale: the task may have started or stopped serving.
          case _ where isSilent(entry.task.node): .unknown
          case (_, .serving?): .serves
          case (_, .starting?): .starting
          case (_, .healthy?), (_, .preparing?), (_, nil):
            timers.hasHeld(.notServing(entry.task.id), for: settings.nodeLostAfter, &pass)
              ? .nothing : .unknown
          }
        guard contribution != .serves else { continue }
        if contributions.isEmpty { contributions = (0..<survey.taskCount).map { _ in .serves } }
        contributions[entry.position] = contribution
      }
    }
  }

  func isSilent(_ node: String) -> Bool {
    input.age(of: node) >= settings.nodeHeardWithin
  }

  /// Valid after `assess`.
  func contribution(of entry: Place.Entry) -> Contribution {
    contributions.isEmpty ? .serves : contributions[entry.position]
  }

  /// A place's contribution without the tasks that this pass removes.
  func contribution(of place: Place) -> Contribution {
    var best = Contribution.nothing
    for entry in place.tasks where !remove.contains(entry.task.id) {
      best = max(best, contribution(of: entry))
    }
    return best
  }
}
