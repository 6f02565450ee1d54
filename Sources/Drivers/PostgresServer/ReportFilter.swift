package import Cluster
internal import Raft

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
  /// Equal for two observations that differ only in progress, such as WAL positions.
  fileprivate var withoutPositions: DatabaseObservation {
    var copy = self
    copy.backup?.progress = ""
    copy.backup?.confirmedSegment = nil
    copy.standbySilence = standbySilence.map { _ in .zero }
    switch server {
    case .primary(_, let synchronousStandby, let standbys):
      let still = standbys.map { standby in
        var standby = standby
        standby.flushed = LSN(0)
        return standby
      }
      copy.server = .primary(position: LSN(0), synchronousStandby: synchronousStandby, standbys: still)
    case .standby(_, _, let streaming, let name, let upstream):
      copy.server = .standby(
        received: LSN(0), replayed: LSN(0), streaming: streaming, name: name, upstream: upstream)
    case .stopped, .busy: break
    }
    return copy
  }
}
