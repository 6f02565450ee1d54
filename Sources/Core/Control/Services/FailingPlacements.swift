import Cluster
import Timing

/// The nodes on which a service's tasks keep failing while they serve on another. The service then has all its tasks, so
/// nothing else shows that it would not survive the loss of that other node.
struct FailingPlacements: Hashable, Sendable {
  private struct Streak: Hashable, Sendable {
    let service: ServiceName
    let revision: UInt64
    let node: String
    /// The first two tasks that have failed. One failure can happen anywhere.
    var tasks: [TaskID] = []
    var message: FailureText = ""
    var lastFailure = Instant.origin
    var servingSince: Instant?
  }

  /// Without a health check, a task serves until it exits.
  private static let provenAfter = Duration.seconds(5)

  private var streaks: [Streak] = []

  mutating func observe(_ survey: ServiceSurvey, at now: Instant) {
    func serves(on isNode: (String) -> Bool) -> Bool {
      survey.places.contains {
        $0.tasks.contains { $0.standing == .good(serving: true) && isNode($0.task.node) }
      }
    }
    for place in survey.places {
      for entry in place.tasks {
        guard case .failed(let message) = entry.standing, entry.task.revision == survey.service.revision,
          serves(on: { $0 != entry.task.node }), !serves(on: { $0 == entry.task.node })
        else { continue }
        // A service that exits in order to be restarted has not failed.
        if case .ended(succeeded: true, _)? = entry.phase { continue }
        record(entry.task, message, at: now)
      }
    }
    for index in streaks.indices where streaks[index].service == survey.name {
      let streak = streaks[index]
      streaks[index].servingSince = serves(on: { $0 == streak.node }) ? streak.servingSince ?? now : nil
    }
  }

  private mutating func record(_ task: DesiredTask, _ message: FailureText, at now: Instant) {
    let known = streaks.firstIndex {
      ($0.service, $0.revision, $0.node) == (task.service, task.revision, task.node)
    }
    var streak =
      known.map { streaks.remove(at: $0) }
      ?? Streak(service: task.service, revision: task.revision, node: task.node)
    if streak.tasks.count < 2, !streak.tasks.contains(task.id) { streak.tasks.append(task.id) }
    streak.message = message
    streak.lastFailure = now
    streaks.append(streak)
  }

  /// Forgets the streaks that have ended, and notes the others.
  mutating func report(_ input: ControllerInput, _ settings: ControlSettings, _ pass: inout ControllerPass) {
    // A node is avoided for `rebalanceAfter`, and tried again after as long. Without that, it is not needed any more.
    let memory = settings.rebalanceAfter + settings.rebalanceAfter + .seconds(120)
    streaks.removeAll { streak in
      if let since = streak.servingSince, input.now - since >= Self.provenAfter { return true }
      return input.state.services[streak.service]?.revision != streak.revision
        || !input.state.nodes.takesTasks(streak.node) || input.now - streak.lastFailure >= memory
    }
    for streak in streaks where streak.tasks.count > 1 {
      pass.note(
        .nodeFailing,
        "it could not take over \(streak.service), whose tasks keep failing there (\(streak.message)); "
          + "see `tercet logs \(streak.service)`", subject: "\(streak.service)", node: streak.node)
    }
  }
}
