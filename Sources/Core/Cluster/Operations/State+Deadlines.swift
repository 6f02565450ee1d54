public import Timing

// MARK: The time limits of operations

extension State {
  /// A move that has kept its services stopped for this long is given up.
  private static let moveStopsAtMost = Duration.seconds(1_800)
  /// The time limit for services to stop or to start, and for restored data to take the old data's place.
  private static let stepWithin = Duration.seconds(600)
  /// A restored copy that has not started after this time no longer holds up its source's backups.
  private static let copyStartsWithin = Duration.seconds(300)

  /// The time counts for as long as a listed operation has a deadline with this key.
  public func deadline(_ key: String, limit: Duration) -> ClusterOperation.Deadline {
    ClusterOperation.Deadline(key: key, limit: limit, elapsed: elapsedTimes[key] ?? .zero)
  }

  public func deadline(of move: VolumeMove) -> ClusterOperation.Deadline? {
    if move.stopsServices { return deadline("\(move.token)/stopped", limit: Self.moveStopsAtMost) }
    return move.phase == .starting ? deadline(move.stepID, limit: Self.stepWithin) : nil
  }

  public func deadline(of run: BackupRun, _ volume: VolumeState) -> ClusterOperation.Deadline? {
    if run.phase == .opening { return deadline(run.stepID, limit: Self.stepWithin) }
    guard run.phase.keepsServicesStopped else { return nil }
    return deadline("\(run.token)/stopped", limit: volume.specification.procedure.timeLimit)
  }

  /// The stop of a joint restore has its volume's limit.
  public func deadline(ofDatabaseRun run: BackupRun) -> ClusterOperation.Deadline? {
    guard run.phase == .opening || run.phase == .stopping && !run.request.isJoint else { return nil }
    return deadline(run.stepID, limit: run.request.isInPlace ? Self.stepWithin : Self.copyStartsWithin)
  }

  mutating func record(elapsed: Duration, of key: String) -> Outcome {
    guard let deadline = operations.compactMap(\.deadline).first(where: { $0.key == key }),
      elapsed > deadline.elapsed
    else { return .unchanged }
    elapsedTimes[key] = min(elapsed, deadline.limit)
    return .accepted
  }

  mutating func forgetEndedDeadlines() {
    guard !elapsedTimes.isEmpty else { return }
    let keys = operations.compactMap(\.deadline?.key)
    elapsedTimes.removeAll { key, _ in !keys.contains(key) }
  }
}
