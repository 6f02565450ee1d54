import APIDocuments

/// Detects services that keep failing while no rollout would end that, as at their first deploy.
///
/// Many programs exit until a database or another service answers. So failures count only while the goal waits for
/// nothing but services that have failed.
struct CrashLoopDetector {
  private static let failuresOfSlot = 3
  private static let patience = Duration.seconds(20)
  /// Another service that has no health check counts as ready long before it answers.
  private static let patienceBesideOthers = Duration.seconds(60)

  /// By service.
  private var lastFailure: [String: String] = [:]
  /// The IDs of the failed tasks that count, by service and slot.
  private var counted: [String: [Int: Set<String>]] = [:]
  private var countsSince: ContinuousClock.Instant?

  /// Returns the reason for giving up, once there is one.
  ///
  /// - Parameter services: see `Goal.startingServices`.
  mutating func note(_ services: [ServiceStatus], at now: ContinuousClock.Instant) -> String? {
    let awaited = services.filter { !$0.converged && $0.rollout?.phase != .paused }
    for service in awaited where service.job == nil {
      for task in service.tasks where task.desired && [.failed, .unhealthy].contains(task.phase) {
        let parts = [task.phase == .unhealthy ? "its health check fails" : nil, task.message]
        lastFailure[service.name] = parts.compactMap(\.self).joined(separator: "; ")
        counted[service.name, default: [:]][task.slot, default: []].insert(task.id)
      }
    }
    guard !services.isEmpty, awaited.allSatisfy({ lastFailure[$0.name] != nil && !$0.awaitsFailureAction })
    else {
      counted = [:]
      countsSince = nil
      return nil
    }
    guard !awaited.isEmpty else { return nil }
    let since = countsSince ?? now
    countsSince = since
    guard now - since >= (services.count > 1 ? Self.patienceBesideOthers : Self.patience),
      // The newest task may be the one that works.
      let looping = awaited.first(where: { service in
        service.tasks.contains {
          let failed = counted[service.name]?[$0.slot] ?? []
          return failed.count >= Self.failuresOfSlot && failed.contains($0.id)
        }
      })
    else { return nil }
    return "\(looping.name) keeps failing (\(lastFailure[looping.name] ?? "")); "
      + "the cluster goes on trying, see `tercet logs \(looping.name)`"
  }
}

extension ServiceStatus {
  /// Whether its rollout may yet pause or roll back. Only `failure_action: continue` tolerates more failures than tasks.
  var awaitsFailureAction: Bool {
    guard let rollout, [.updating, .rollingBack].contains(rollout.phase) else { return false }
    return rollout.failures <= desired
  }
}
