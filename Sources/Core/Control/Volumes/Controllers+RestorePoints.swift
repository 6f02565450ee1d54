import Cluster
import Timing

// A volume's backup takes a restore point from its `database`. Without one it goes on with a warning, because the files
// may have no other copy.

extension Controllers {
  /// A volume's backup waits this long for a primary, and for its restore point.
  private static let databaseAnswersWithin = Duration.seconds(90)
  /// A volume's backup waits this long for a primary and a restore point while its services are stopped.
  private static let lastPointWithin = Duration.seconds(15)

  /// Whether the point of the volume's newest backup is in a history that the database has left behind with its former
  /// repository or passphrase, and a new point could be made.
  func needsNewPoint(_ volume: VolumeState, _ input: ControllerInput) -> Bool {
    guard let stanza = volume.backups.lastGoodBackup?.outcome.restorePoint?.record?.stanza,
      let backups = input.state.backups.database(of: volume)?.backups, !backups.lacksBackup
    else { return false }
    return stanza != backups.generation?.stanza && !backups.formerStanzas.contains(stanza)
  }

  /// Whether the database has yet to get the backup that a restore to the point would begin with. It begins that backup.
  mutating func awaitsDatabase(
    _ run: BackupRun, _ volume: VolumeState, _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> Bool {
    guard let database = input.state.backups.database(of: volume) else { return false }
    let backups = database.backups
    let needsBackup = backups.lacksBackup || backups.needsBackup
    if let other = backups.run {
      // Only an earlier point keeps a running backup from expiring its predecessors.
      let isFirst =
        volume.backups.lastGoodBackup?.outcome.restorePoint?.record?.stanza != backups.generation?.stanza
      return needsBackup || other.request.isInPlace || other.request.kind == .backup && isFirst
    }
    guard needsBackup, !backups.isSuspended, backups.lastBackup?.id ?? 0 < run.id
    else { return false }
    let begin = Intent.backup(database.specification.name, .begin(BackupRequest(.backup)))
    return readyPrimary(of: database, input) != nil && pass.schedule(begin, input)
      || !timers.hasHeld(.databaseAwaited(step: run.stepID), for: Self.databaseAnswersWithin, &pass)
  }

  /// How a marking phase has ended; nil while it goes on.
  mutating func restorePoint(
    for run: BackupRun, _ volume: VolumeState, _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> BackupOutcome? {
    guard let database = input.state.backups.database(of: volume) else {
      return BackupOutcome(.succeeded, "")
    }
    let name = database.specification.name
    let isLast = run.phase == .lastMarking
    func warning(_ reason: FailureText) -> BackupOutcome {
      var outcome = BackupOutcome(.succeeded, "")
      let flaw =
        isLast
        ? "its restore point in database \(name) is from before the stop"
        : "it has no restore point in database \(name), so it may restore only with --volume-only"
      outcome.warnings = ["\(flaw): \(reason.shortened(to: 300))"]
      return outcome
    }
    guard !database.backups.lacksBackup else {
      return warning("that has no backup; run `tercet backup create \(name)`")
    }
    let seen = database.primary.flatMap { input.database(name, on: $0) }?.backup
    if let outcome = seen?.restorePoints.first(where: { $0.id == run.stepID })?.outcome {
      return outcome.verdict == .succeeded ? outcome : warning(outcome.message)
    }
    let half = Duration(nanoseconds: volume.specification.procedure.timeLimit.nanoseconds / 2)
    let limit = isLast ? min(Self.lastPointWithin, half) : Self.databaseAnswersWithin
    guard timers.hasHeld(.databaseAwaited(step: run.stepID), for: limit, &pass) else { return nil }
    return warning("its primary has archived none within \(DurationText(limit))")
  }
}
