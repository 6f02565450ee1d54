import APIClient
import APIDocuments
import Cluster

/// The common steps of commands that change the cluster: submit an intent, wait for it, and print the result.
struct Change {
  let client: OperatorClient
  let cluster: ClusterOptions
  let waiting: WaitOptions
  var stack: String?
  /// The images that were sent for it.
  var pushes: [ImagePush.Report] = []
  /// The command to suggest after a timeout.
  var followUp = "tercet ps"
  /// How long its goal may stay halted.
  var patience = Duration.seconds(10)
  /// Runs once the goal is reached.
  var review: ResponseReview?
  /// Whether the operator has passed `--prune`.
  var prunes = false

  /// - Parameters:
  ///   - interrupted: the message for Ctrl-C after the cluster has accepted the intent.
  ///   - goal: makes the goal to wait for from the intent's reply.
  ///   - repeats: whether to submit the intent again after the cluster has given it up.
  /// - Returns: the report in which the goal was reached; nil when nothing was waited for.
  @discardableResult
  func make(
    _ intent: OperatorIntent, interrupted: String, goal: (IntentReply) -> some Goal,
    repeats: () async throws -> Bool = { false }
  ) async throws -> ProgressReport? {
    let reply = try await submit(intent, interrupted: interrupted)
    guard !waiting.detach else {
      printResult(reply, result: "detached", "accepted at index \(reply.index); the cluster continues")
      return nil
    }
    do {
      let awaited = goal(reply)
      var report = try await Waiting(
        client: client, options: waiting, isSilent: cluster.json, stack: stack, followUp: followUp,
        patience: patience
      ).wait(for: awaited)
      if let sequel = awaited.sequel, sequel.progress(in: report) != .done {
        report = await linger(for: sequel) ?? report
      }
      let errors = await review?.warnings(after: report) ?? []
      let warnings = errors + awaited.warnings(in: report) + (awaited.sequel?.warnings(in: report) ?? [])
      StandardError.warn(warnings.map { DeployWarning(.observedFault, $0) })
      let success = reply.outcome == .unchanged ? "done; nothing had to change" : "done"
      printResult(
        reply, result: "done",
        errors.isEmpty ? success : "deployed, but visitors get errors (5xx or no response)",
        warnings: warnings, urls: awaited.urls(in: report))
      return report
    } catch {
      let failure = Self.failure(error, after: reply.index)
      if failure.code == .error, try await repeats() {
        return try await make(intent, interrupted: interrupted, goal: goal, repeats: repeats)
      }
      if cluster.json { printResult(reply, result: failure.code.word, "") }
      throw failure
    }
  }

  /// The first step of `make`.
  func submit(_ intent: OperatorIntent, interrupted: String) async throws -> IntentReply {
    Interrupt.announce("not confirmed yet: it may still be applied; see `tercet log`")
    let reply = try await client.submit(intent, prunes: prunes)
    Interrupt.announce(interrupted)
    StandardError.warn(ofManager: reply.warnings ?? [])
    return reply
  }

  /// The report in which the goal is reached, or else the one after half a minute.
  private func linger(for goal: some Goal) async -> ProgressReport? {
    let limit = TimeLimit(duration: min(waiting.timeout.duration, .seconds(30)), description: "")
    let brief = Waiting(client: client, options: .until(limit), isSilent: cluster.json, stack: stack)
    if let report = try? await brief.wait(for: goal) { return report }
    return try? await brief.wait(for: AppliedGoal(index: goal.index))
  }

  /// Ends a command that found nothing to change in the state at `index`.
  func skip(at index: UInt64, _ sentence: String) {
    let report = ChangeReport(index: index, outcome: .unchanged, result: "done")
    cluster.show(report, or: sentence)
  }

  /// Ends a command that has made several changes, up to the entry at `index`.
  func finish(at index: UInt64, warnings: [String] = []) {
    let report = ChangeReport(
      index: index, outcome: .accepted, result: "done", warnings: warnings.isEmpty ? nil : warnings)
    cluster.show(report, or: "done")
  }

  /// The same, once they have reached the goal.
  func finish(with goal: some Goal) async throws {
    do {
      _ = try await Waiting(client: client, options: waiting, isSilent: cluster.json, followUp: followUp)
        .wait(for: goal)
    } catch {
      throw fail(Self.failure(error, after: goal.index), at: goal.index)
    }
    finish(at: goal.index)
  }

  /// Prints the result of a command whose changes have failed.
  func fail(_ failure: CommandFailure, at index: UInt64) -> CommandFailure {
    let report = ChangeReport(index: index, outcome: .accepted, result: failure.code.word)
    if cluster.json { Terminal.standardOutput.line(JSON.text(report)) }
    return failure
  }

  /// A committed intent proceeds even if no manager can report its progress.
  static func failure(_ error: any Error, after index: UInt64) -> CommandFailure {
    if let failure = error as? CommandFailure { return failure }
    return CommandFailure(
      .unfinished,
      "accepted at index \(index); the cluster continues, but its progress is unknown: \(error)")
  }

  private func printResult(
    _ reply: IntentReply, result: String, _ sentence: String, warnings: [String] = [], urls: [String]? = nil
  ) {
    let warnings = (reply.warnings ?? []) + warnings
    let report = ChangeReport(
      index: reply.index, outcome: reply.outcome, result: result, warnings: warnings.isEmpty ? nil : warnings,
      urls: urls, images: pushes.isEmpty ? nil : pushes)
    for line in cluster.json ? [JSON.text(report)] : [sentence] + (urls ?? []) {
      Terminal.standardOutput.line(line)
    }
  }
}

/// The `--json` output of commands that change the cluster.
private struct ChangeReport: Encodable {
  let index: UInt64
  let outcome: IntentReply.Outcome
  /// `done`, `detached`, `rolledBack`, `unfinished` or `failed`.
  let result: String
  /// Missing if there are none.
  var warnings: [String]?
  /// Those of a deployed stack's routes; missing if it has none.
  var urls: [String]?
  /// Those that `deploy --build` has built.
  var images: [ImagePush.Report]?
}

extension CommandFailure.Code {
  /// The `result` in `--json`.
  var word: String {
    switch self {
    case .rolledBack: "rolledBack"
    case .unfinished: "unfinished"
    case .error, .changes, .noQuorum, .problems, .usage, .interrupted: "failed"
    }
  }
}

/// Reached as soon as the intent is applied.
struct AppliedGoal: Goal {
  let index: UInt64
  func progress(in report: ProgressReport) -> Progress { .done }
  func items(in report: ProgressReport) -> [ProgressDisplay.Item] { [] }
}
