import APIClient
import APIDocuments

/// Waits for a goal and shows its progress.
struct Waiting {
  enum Ending {
    case reached(ProgressReport)
    /// The goal needs an operator, so waiting longer would not help.
    case stuck(String)
  }

  let client: OperatorClient
  var options: WaitOptions
  let isSilent: Bool
  /// Only this stack's services have to be watched.
  var stack: String?
  /// The command to suggest after a timeout.
  var followUp = "tercet ps"
  /// How long a goal may stay halted.
  var patience = Duration.seconds(10)

  /// - Returns: the report in which the goal was reached.
  /// - Throws: `CommandFailure` with the exit code for what happened instead.
  func wait(for goal: some Goal) async throws -> ProgressReport {
    switch try await ending(of: goal) {
    case .reached(let report): return report
    case .stuck(let reason): throw CommandFailure(.unfinished, reason)
    }
  }

  /// - Throws: `CommandFailure` after a timeout, a rollback or a failure.
  func ending(of goal: some Goal) async throws -> Ending {
    let stall = StallDetector()
    let limit = WaitLimit(options.timeout)
    return try await withThrowingTaskGroup(of: Ending.self) { group in
      group.addTask { try await follow(goal, stall, limit) }
      group.addTask { Ending.stuck(try await stall.reason(after: patience)) }
      group.addTask {
        let passed = try await limit.expiry()
        throw CommandFailure(
          .unfinished, "not finished within \(passed); the cluster continues, see `\(followUp)`")
      }
      defer { group.cancelAll() }
      guard let ending = try await group.next() else { preconditionFailure("the group has three tasks") }
      return ending
    }
  }

  private func follow(_ goal: some Goal, _ stall: StallDetector, _ limit: WaitLimit) async throws -> Ending {
    var display = ProgressDisplay(isSilent: isSilent)
    var crashLoops = CrashLoopDetector()
    for try await report in client.progress(ofStack: stack, after: goal.index) {
      // A lagging manager shows the state before the change.
      guard report.appliedIndex >= goal.index, report.isCurrent else { continue }
      display.show(goal.items(in: report))
      let progress = goal.progress(in: report)
      await stall.note(progress)
      if let longer = goal.timeLimit(in: report) { await limit.extend(to: longer) }
      switch progress {
      case .moving, .halted:
        if let reason = crashLoops.note(goal.startingServices(in: report), at: .now) {
          return .stuck(reason)
        }
      case .done: return .reached(report)
      case .rolledBack(let reason): throw CommandFailure(.rolledBack, reason)
      case .stuck(let reason): return .stuck(reason)
      case .failed(let reason): throw CommandFailure(.error, reason)
      }
    }
    throw CommandFailure(.error, "the manager ended the stream")
  }
}
