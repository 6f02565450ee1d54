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
  /// The services and databases that are awaited after the goal.
  var sideEffects: SideEffects?
  /// The sentence about the accepted intent. A command that has one also keeps the reply's key `repeated` in its JSON.
  var announcement: (@Sendable (IntentReply) -> String)?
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
    var result = ChangeReport(index: reply.index, outcome: reply.outcome, result: "detached")
    result.add(warnings: reply.warnings ?? [])
    result.images = pushes.isEmpty ? nil : pushes
    if let announcement {
      result.repeated = reply.repeated
      if !cluster.json { Terminal.standardOutput.line(announcement(reply)) }
    }
    guard !waiting.detach else {
      cluster.show(result, or: "accepted at index \(reply.index); the cluster continues")
      return nil
    }
    do {
      let conclusion = try await conclude(goal(reply), &result)
      let isUnchanged = reply.outcome == .unchanged && announcement == nil
      let success = isUnchanged ? "done; nothing had to change" : "done"
      show(result, conclusion.hasErrors ? "deployed, but visitors get errors (5xx or no response)" : success)
      return conclusion.report
    } catch {
      let failure = Self.failure(error, after: reply.index)
      if failure.code == .error, try await repeats() {
        return try await make(intent, interrupted: interrupted, goal: goal, repeats: repeats)
      }
      throw fail(failure, result)
    }
  }

  /// The one rule for "done": waits for the goal and the side effects, and names the warnings and the work that remain.
  ///
  /// - Parameter start: the entry that began the command's work, if that is not the goal's.
  /// - Returns: the last report, and whether visitors get errors.
  @discardableResult
  private func conclude(_ goal: some Goal, since start: UInt64? = nil, _ result: inout ChangeReport)
    async throws
    -> (report: ProgressReport, hasErrors: Bool)
  {
    let began = ContinuousClock.now
    let start = start ?? goal.index
    let wait = Waiting(
      client: client, options: waiting, isSilent: cluster.json, stack: stack, followUp: followUp)
    var report = try await wait.wait(for: goal)
    if let sequel = goal.sequel, sequel.progress(in: report) != .done {
      report = await wait.linger(for: sequel, atMost: min(waiting.timeout.duration, .seconds(30))) ?? report
    }
    let errors = await review?.warnings(after: report) ?? []
    let warnings = errors + goal.warnings(in: report) + (goal.sequel?.warnings(in: report) ?? [])
    StandardError.warn(warnings.map { DeployWarning(.observedFault, $0) })
    result.add(warnings: warnings)
    result.restored = goal.restored(in: report) ?? result.restored
    if let sideEffects {
      do {
        report = try await wait.wait(for: sideEffects, since: start, after: report, began: began)
      } catch let failure as CommandFailure {
        throw CommandFailure(
          failure.code, "the change is made, but: \(failure.message ?? "see `\(followUp)`")")
      }
    }
    var named: Set<String> = []
    let remaining = (goal.remaining(in: report) + (sideEffects?.remaining(in: report, since: start) ?? []))
      .filter { named.insert($0).inserted }
    for sentence in remaining where !cluster.json { StandardError.line("tercet: remaining: \(sentence)") }
    result.remaining = remaining.isEmpty ? nil : remaining
    result.urls = goal.urls(in: report)
    result.result = "done"
    return (report, !errors.isEmpty)
  }

  /// The first step of `make`.
  func submit(_ intent: OperatorIntent, interrupted: String) async throws -> IntentReply {
    Interrupt.announce("not confirmed yet: it may still be applied; see `tercet log`")
    let reply = try await client.submit(intent, prunes: prunes)
    Interrupt.announce(interrupted)
    StandardError.warn(ofManager: reply.warnings ?? [])
    return reply
  }

  /// Ends a command that found nothing to change in the state at `index`.
  func skip(at index: UInt64, _ sentence: String) {
    let report = ChangeReport(index: index, outcome: .unchanged, result: "done")
    cluster.show(report, or: sentence)
  }

  /// Ends a command that has made several changes, once they have reached the goal.
  ///
  /// - Parameters:
  ///   - start: the entry of the first change.
  ///   - warnings: those that it has printed already.
  func finish(
    with goal: some Goal, since start: UInt64? = nil, warnings: [String] = [], restored: String? = nil
  ) async throws {
    var result = ChangeReport(index: goal.index, outcome: .accepted, result: "unfinished")
    result.add(warnings: warnings)
    result.restored = restored
    do {
      try await conclude(goal, since: start, &result)
    } catch {
      throw fail(Self.failure(error, after: goal.index), result)
    }
    show(result, "done")
  }

  /// Waits as `finish` does, for a command that prints a result of its own.
  func awaitResult(of goal: some Goal) async throws -> ChangeReport {
    var result = ChangeReport(index: goal.index, outcome: .accepted, result: "unfinished")
    do {
      try await conclude(goal, &result)
    } catch {
      throw Self.failure(error, after: goal.index)
    }
    return result
  }

  /// Prints the result of a command whose changes have failed.
  func fail(_ failure: CommandFailure, at index: UInt64) -> CommandFailure {
    fail(failure, ChangeReport(index: index, outcome: .accepted, result: failure.code.word))
  }

  private func fail(_ failure: CommandFailure, _ result: ChangeReport) -> CommandFailure {
    var result = result
    result.result = failure.code.word
    if cluster.json { Terminal.standardOutput.line(JSON.text(result)) }
    return failure
  }

  /// A committed intent proceeds even if no manager can report its progress.
  static func failure(_ error: any Error, after index: UInt64) -> CommandFailure {
    if let failure = error as? CommandFailure { return failure }
    return CommandFailure(
      .unfinished,
      "accepted at index \(index); the cluster continues, but its progress is unknown: \(error)")
  }

  private func show(_ result: ChangeReport, _ sentence: String) {
    for line in cluster.json ? [JSON.text(result)] : [sentence] + (result.urls ?? []) {
      Terminal.standardOutput.line(line)
    }
  }
}

/// The `--json` output of commands that change the cluster.
struct ChangeReport: Encodable {
  let index: UInt64
  let outcome: IntentReply.Outcome
  /// The result: `done`, `detached`, `rolledBack`, `unfinished` or `failed`.
  var result: String
  /// The warnings; missing if there are none.
  var warnings: [String]?
  /// The URLs of a deployed stack's routes; missing if it has none.
  var urls: [String]?
  /// The images that `deploy --build` has built.
  var images: [ImagePush.Report]?
  /// The work that is left; missing if there is none.
  var remaining: [String]?
  /// The result of a restore or a copy, which names the time of the data.
  var restored: String?
  /// Whether the change was repeated: see `Change.announcement`.
  var repeated: Bool?

  fileprivate mutating func add(warnings more: [String]) {
    if !more.isEmpty { warnings = (warnings ?? []) + more }
  }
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

/// A goal that is reached as soon as the intent is applied.
struct AppliedGoal: Goal {
  let index: UInt64
  func progress(in report: ProgressReport) -> Progress { .done }
  func items(in report: ProgressReport) -> [ProgressDisplay.Item] { [] }
}
