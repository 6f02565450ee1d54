import APIClient
import APIDocuments
import Cluster

/// Submits a batch, and follows it. The leader carries it on without the command.
struct BatchWatch {
  struct End {
    let batch: BatchStatus
    /// That of a state in which it has ended.
    let index: UInt64
    let failure: CommandFailure?
  }

  let client: OperatorClient
  let isSilent: Bool
  /// For each step.
  let timeout: TimeLimit

  /// - Throws: if it is refused, or the wait ends before it does.
  func run(_ order: BatchOrder, interrupted: String) async throws -> End {
    Interrupt.announce("not confirmed yet: it may still be applied; see `tercet log`")
    let reply = try await client.submit(.batch(order))
    Interrupt.announce("\(interrupted); see `tercet operation ls`")
    let waiting = Waiting(
      client: client, options: .until(timeout), isSilent: isSilent, followUp: "tercet operation ls")
    var goal = BatchGoal(index: reply.index, submitted: reply.index, goal: order.goal)
    while true {
      let report: ProgressReport
      do {
        report = try await waiting.wait(for: goal)
      } catch {
        throw Change.failure(error, after: reply.index)
      }
      guard let batch = goal.batch(in: report) else { preconditionFailure("the goal has found it") }
      for warning in batch.warnings.dropFirst(goal.seen?.warnings.count ?? 0) {
        StandardError.line("tercet: warning: \(warning)")
      }
      if batch.succeeded != nil {
        if let adopted = batch.adopted, !isSilent {
          StandardError.line(
            "adopted the data on the machine, in place of a backup: \(adopted.joined(separator: ", "))")
        }
        return End(batch: batch, index: report.appliedIndex, failure: goal.failure(of: batch, in: report))
      }
      if let step = batch.step, !isSilent { StandardError.line(step.summary) }
      goal.index = report.appliedIndex
      goal.seen = batch
    }
  }
}

/// A batch that has ended, or has come to another step than in `seen`.
private struct BatchGoal: Goal {
  var index: UInt64
  let submitted: UInt64
  let goal: DataBatch.Goal
  var seen: BatchStatus?

  /// An earlier command may have begun it.
  func batch(in report: ProgressReport) -> BatchStatus? {
    report.batches?.filter { $0.id <= submitted && $0.has(goal) }.max { $0.id < $1.id }
  }

  /// The step's own result says more than the batch's.
  func failure(of batch: BatchStatus, in report: ProgressReport) -> CommandFailure? {
    guard batch.succeeded == false else { return nil }
    return switch batch.step.map({ goal(of: $0).progress(in: report) }) {
    case .failed(let reason)?: CommandFailure(.error, reason)
    case .stuck(let reason)?: CommandFailure(.unfinished, reason)
    default: CommandFailure(.error, batch.message ?? "")
    }
  }

  private func goal(of step: BatchStatus.Step) -> any Goal {
    switch goal {
    case .recover, .restore: BackupGoal(index: step.id, database: step.subject)
    case .gather, .evacuate: MoveGoal(index: step.id, service: step.subject, isUnchanged: false)
    }
  }

  func progress(in report: ProgressReport) -> Progress {
    guard let batch = batch(in: report) else {
      return .stuck("later operations have replaced the result; see `tercet log`")
    }
    if batch.succeeded != nil || batch.step != seen?.step { return .done }
    return batch.blocked ? .halted("\(batch.message ?? ""); the cluster continues when it can") : .moving
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    if let step = seen?.step { return goal(of: step).items(in: report) }
    guard let batch = batch(in: report), batch.succeeded == nil, let reason = batch.message else { return [] }
    return [.init(name: "waiting", text: reason)]
  }
}
