import Cluster
import Timing

extension Controllers {
  /// The first delay lets one export take all entries of a command.
  private static let exportDelays = RetryPolicy<Duration>(first: .seconds(5), limit: .seconds(30))
  private static let exportMovesAfter = Duration.seconds(10)
  private static let exportTimeLimit = Duration.seconds(600)

  /// Begins the cluster's own backups and drills, and ends them or gives them to another node.
  mutating func decideExports(_ input: ControllerInput, _ pass: inout ControllerPass) {
    guard input.state.clusterBackup.isActive, !input.state.isRehearsal else { return }
    if let run = input.state.clusterBackup.backups.run {
      if let change = next(ofExport: run, input, &pass) { pass.propose(.clusterBackup(change)) }
    } else if let kind = dueExport(input, &pass), !exportNodes(input).isEmpty {
      pass.propose(.clusterBackup(.run(.begin(BackupRequest(kind)))))
    }
  }

  private mutating func dueExport(_ input: ControllerInput, _ pass: inout ControllerPass) -> BackupRequest
    .Kind?
  {
    let backups = input.state.clusterBackup.backups
    guard let plan = input.state.clusterBackup.settings, !backups.isSuspended else { return nil }
    guard backups.lacksBackup || backups.needsBackup else {
      return backups.due(by: plan, isSettled: false, at: input.wallClockMilliseconds)
    }
    let delay = Self.exportDelays.delay(afterFailures: max(1, backups.failures))
    return timers.hasHeld(.exportDue(after: backups.lastBackup?.id ?? 0), for: delay, &pass) ? .backup : nil
  }

  private mutating func next(ofExport run: BackupRun, _ input: ControllerInput, _ pass: inout ControllerPass)
    -> ClusterBackupChange?
  {
    func failure(_ reason: FailureText) -> ClusterBackupChange {
      .finish(token: run.token, BackupOutcome(.failed, reason))
    }
    let step = input.report(of: run.node, within: settings.nodeHeardWithin)?.volumeSteps.first {
      $0.id == run.stepID
    }
    if let outcome = step?.outcome { return .finish(token: run.token, outcome) }
    if timers.hasHeld(.exportRuns(run.id), for: Self.exportTimeLimit, &pass) {
      return failure("it did not end within 10 minutes; check the repository")
    }
    guard step == nil else { return nil }
    let unheard = Condition.exportUnheard(token: run.token)
    if let other = exportNodes(input).first(where: { $0 != run.node }) {
      return timers.hasHeld(unheard, for: Self.exportMovesAfter, &pass)
        ? .reassign(token: run.token, node: other) : nil
    }
    return timers.hasHeld(unheard, for: settings.databaseManagerGrace, &pass)
      ? failure("node \(run.node) was lost meanwhile") : nil
  }

  /// The nodes that could begin a run now.
  private func exportNodes(_ input: ControllerInput) -> [String] {
    input.state.nodes.values.filter {
      $0.canStoreExports && $0.health == .ready && input.silence(of: $0.name) < settings.nodeHeardWithin
    }.map(\.name)
  }
}
