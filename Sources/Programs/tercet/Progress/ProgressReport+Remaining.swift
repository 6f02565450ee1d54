import APIDocuments
import Cluster

// The sentences by which a command that is done names the work that remains.

extension ProgressReport {
  /// The remaining work of some services, and of their stacks' databases.
  func remaining(ofServices names: [String]) -> [String] {
    let stacks = Set(names.compactMap { ServiceName($0)?.stack })
    return services(named: names).compactMap(\.remaining)
      + databases.filter { stacks.contains($0.stack) }.flatMap(\.remaining)
  }

  func remaining(ofDatabases names: [String]) -> [String] {
    databases.filter { names.contains($0.name) }.flatMap(\.remaining)
  }
}

extension DatabaseStatus {
  private static let unfinished: [ProblemCode] = [
    .databaseNotWritable, .databaseNotReplicated, .databasePaused, .databaseRestartPending,
  ]

  fileprivate var remaining: [String] {
    DatabaseDiagnosis(self, isCurrent: true).problems.filter { Self.unfinished.contains($0.code) }
      .map(\.message.encoded)
  }
}

extension ServiceStatus {
  fileprivate var remaining: String? {
    guard job == nil else { return nil }
    if serving < desired {
      return "\(name) has \(serving) of \(desired) tasks ready: \(shortage)"
    }
    if let task = tasks.first(where: { $0.misplaced ?? false }) {
      return "\(name).\(task.slot) is still on node \(task.node), which does not fit its constraints"
    }
    guard let rollout, [.paused, .updating, .rollingBack].contains(rollout.phase) else { return nil }
    return "the rollout of \(name) is \(rollout.phase.words); see `tercet ps \(name)`"
  }

  /// Why the service lacks ready tasks.
  private var shortage: String {
    if let reason = hold ?? volumeObstacle?.message ?? volumeWait { return "\(reason); see `tercet status`" }
    if let pin, pin.waiting != nil { return "it \(pin.summary)" }
    if let task = tasks.first(where: { $0.phase == .unknown }) { return "node \(task.node) does not report" }
    if lacksPlace { return "a task has no place yet; see `tercet status`" }
    let failure = tasks.first { $0.desired && [.failed, .unhealthy].contains($0.phase) }?.message
    return (failure.map { "\($0); " } ?? "") + "see `tercet logs \(name)`"
  }
}
