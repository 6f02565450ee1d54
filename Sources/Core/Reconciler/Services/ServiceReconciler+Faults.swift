import Cluster
import Timing

// MARK: Faults of the node

/// A pull or a launch that failed for a reason that another node may not have, such as a full disk.
struct NodeFault: Hashable, Sendable {
  var message: FailureText
  var until: Instant
}

extension ServiceReconciler {
  /// A node that is avoided gets no task that could show its recovery, so it is tried again after this time.
  private static let faultsLast = Duration.seconds(120)

  var faultProblems: [Problem] {
    guard let latest = faults.values.max(by: { $0.until < $1.until }) else { return [] }
    return [Problem(.nodeFailing, "it cannot start tasks, so other nodes are preferred: \(latest.message)")]
  }

  mutating func noteFault(of action: Action, _ result: ActionResult, at now: Instant) {
    switch (action, result) {
    case (.runTask(let launch), .refused(let message)):
      noteFault(with: launch.template.imageKey, message, at: now)
    case (.runTask(let launch), .done):
      faults[launch.template.imageKey] = nil
    default:
      break
    }
  }

  mutating func noteFault(with image: String, _ message: FailureText, at now: Instant) {
    faults[image] = NodeFault(message: message, until: now + Self.faultsLast)
  }

  mutating func forgetFaults(_ state: State, at now: Instant) {
    guard !faults.isEmpty else { return }
    let current = state.services.values.map(\.specification.template.imageKey)
    faults.removeAll { image, fault in fault.until <= now || !current.contains(image) }
  }
}
