import APIDocuments

extension Waiting {
  /// The time for the services that did not serve before the command.
  private static let graceOfOthers = Duration.seconds(120)

  /// Waits until the services and databases that a command has stopped or started are ready.
  ///
  /// - Parameters:
  ///   - start: the command's first log entry.
  ///   - report: the report in which the command's own goal is reached.
  ///   - began: when the command began to wait. Its timeout counts from then.
  /// - Returns: the last report.
  /// - Throws: `CommandFailure` if a service that served before does not return.
  func wait(
    for effects: SideEffects, since start: UInt64, after report: ProgressReport,
    began: ContinuousClock.Instant
  ) async throws -> ProgressReport {
    var report = report
    // A large restore may take a day, but its services get no more time than those of a deploy.
    let isDefault = options.timeout == BackupCommand.Wait.usualLimit
    let limit = isDefault ? TimeLimit.tenMinutes : options.timeout
    let deadline = (isDefault ? ContinuousClock.now : began) + limit.duration
    let binding = SideEffectsGoal(index: report.appliedIndex, start: start, effects: effects, isBinding: true)
    var isHalted = false
    if binding.progress(in: report) != .done {
      switch try await limited(to: deadline - .now, named: limit.description).ending(of: binding) {
      case .reached(let last): report = last
      case .stuck(let reason):
        report = try await wait(for: AppliedGoal(index: binding.index))
        if binding.hasFailure(in: report) { throw CommandFailure(.unfinished, reason) }
        isHalted = true
      }
    }
    let all = SideEffectsGoal(index: report.appliedIndex, start: start, effects: effects, isBinding: false)
    let progress = all.progress(in: report)
    guard progress == .moving || progress != .done && !isHalted else { return report }
    return await linger(for: all, atMost: min(deadline - .now, Self.graceOfOthers)) ?? report
  }

  /// Gives a goal some time, and never fails.
  ///
  /// - Returns: the report in which the goal is reached, or else the present one; nil if no manager answers.
  func linger(for goal: some Goal, atMost time: Duration) async -> ProgressReport? {
    if let report = try? await limited(to: time).wait(for: goal) { return report }
    let brief = limited(to: min(options.timeout.duration, .seconds(30)))
    return try? await brief.wait(for: AppliedGoal(index: goal.index))
  }

  private func limited(to time: Duration, named description: String = "") -> Waiting {
    var copy = self
    copy.options = .until(TimeLimit(duration: time, description: description))
    return copy
  }
}
