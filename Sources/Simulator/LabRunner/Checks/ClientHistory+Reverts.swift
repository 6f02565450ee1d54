/// The rows that a revert and an operator's choice may cost. simulations/real-zones.md gives the rules.
extension ClientHistory {
  /// A zone's return to its snapshot.
  package struct Revert: Codable, Sendable {
    var zone: Zone
    /// The time from the snapshot's start to its end.
    var snapshot: ClosedRange<Double>
    var time: Double
  }

  /// The log records the acknowledged position within this many seconds.
  private static let recordingDelay = 2.0

  /// Whether the manual promises that no row is lost and no operator is needed, provided that the other data zone has
  /// every row. The last revert must be over, and the log must know of rows that the snapshot lacks.
  func isSurvivable(_ revert: Revert) -> Bool {
    if let last = reverts.last, !wasReplicated(after: last.time, until: revert.time) { return false }
    guard revert.zone.hasData else { return true }
    // Only the workload's own database is watched for this, and only within one history.
    guard writes.allSatisfy({ $0.database == database }),
      log.runs.allSatisfy({ [.backup, .drill, .move].contains($0.kind) })
    else {
      return false
    }
    let rows = writes.filter {
      $0.database == database && $0.timeline != nil && $0.sent > revert.snapshot.upperBound
    }
    guard let first = rows.min(by: { $0.answered < $1.answered }) else { return false }
    return observations.contains {
      $0.isReplicated && $0.zone == first.zone && $0.time >= first.answered + Self.recordingDelay
        && $0.time <= revert.time
    }
  }

  /// For each `take-over`, the time from when the chosen copy last had every row, to the request's answer.
  var acceptedLosses: [ClosedRange<Double>] {
    calls.compactMap { call in
      guard let zone = call.chosenCopy, call.result != .refused else { return nil }
      let revert = reverts.last { $0.zone == zone && $0.time <= call.called }
        .flatMap { wasReplicated(after: $0.time, until: call.called) ? nil : $0 }
      let end = revert?.snapshot.lowerBound ?? call.called
      let complete = observations.last { $0.isReplicated && $0.time <= end }?.time ?? 0
      return (complete - Excuses.detection)...call.returned
    }
  }

  private func wasReplicated(after fault: Double, until end: Double) -> Bool {
    observations.contains { $0.isReplicated && $0.time >= fault + Excuses.detection && $0.time <= end }
  }
}
