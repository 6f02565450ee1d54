package import Cluster
internal import Timing

/// Decides which observations to report: changes at once, and progress of WAL positions at intervals.
package struct ReportFilter: Sendable {
  private var reported: DatabaseObservation?
  private var reportedAt: ContinuousClock.Instant?
  private var last: DatabaseObservation?
  /// When something other than a position changed.
  private(set) var changedAt: ContinuousClock.Instant?

  package init() {}

  /// Whether to report the observation. If so, the filter records it as reported.
  ///
  /// - Parameter interval: the least time between two reports of progress alone. Progress that has stopped
  ///   is reported at once, because other nodes wait for the final position.
  package mutating func isWorthReporting(
    _ observation: DatabaseObservation, at now: ContinuousClock.Instant,
    progressInterval interval: Swift.Duration
  ) -> Bool {
    defer { last = observation }
    guard observation != reported else { return false }
    let isMereProgress = reported.map { $0.withoutPositions == observation.withoutPositions } ?? false
    if isMereProgress {
      let isDue = reportedAt.map { now - $0 >= interval } ?? true
      guard isDue || observation == last else { return false }
    } else {
      changedAt = now
    }
    reported = observation
    reportedAt = now
    return true
  }

  /// Makes the next observation be reported even if it is unchanged.
  mutating func forget() { reported = nil }
}

extension DatabaseObservation {
  /// The observation without positions, which is equal for two observations that differ only in progress,
  /// such as WAL positions.
  fileprivate var withoutPositions: DatabaseObservation {
    var copy = self
    copy.backup?.progress = ""
    copy.backup?.confirmedSegment = nil
    copy.backup?.spooledSegments = 0
    if var primary {
      primary.position = LSN(0)
      primary.standbySilence = primary.standbySilence.map { _ in .zero }
      for index in primary.standbys.indices {
        primary.standbys[index].flushed = LSN(0)
        primary.standbys[index].replayed = nil
      }
      copy.primary = primary
    }
    copy.follower?.received = LSN(0)
    copy.follower?.replayed = LSN(0)
    copy.follower?.replayDelay = nil
    // Some hold figures that grow.
    copy.findings = findings.map { ServerFinding($0.kind, "") }
    copy.incidents = incidents.map { ServerIncident($0.code, "", concernsSecondary: $0.concernsSecondary) }
    return copy
  }
}
