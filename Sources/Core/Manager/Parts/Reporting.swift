package import Cluster
import Raft

/// The last report of each node, and the schedule of this node's own.
package struct Reporting: Sendable {
  package var reports = SortedMap<String, Report>()
  var nextReport: Instant
  /// When the others are told again what this program understands.
  var nextLevelAnnouncement = Instant.origin
  var sentReport: Report?
  var reportSequence: UInt64 = 0
  /// See `ControllerInput.endedSince`.
  private(set) var endedSince: [String: [TaskID: Instant]] = [:]
  /// When each of those nodes last reported. Looked up only.
  private var reportedAt: [String: Instant] = [:]

  init(at now: Instant) { nextReport = now }

  /// Takes a node's newest report. A node that was silent for `limit` may have been down, so its times begin anew.
  mutating func store(_ report: Report, at now: Instant, silenceLimit limit: Duration) {
    let node = report.description.name
    reports[node] = report
    let known = reportedAt[node].flatMap { now - $0 < limit ? endedSince[node] : nil }
    var ended: [TaskID: Instant] = [:]
    for task in report.tasks where task.phase.hasEnded { ended[task.task] = known?[task.task] ?? now }
    endedSince[node] = ended.isEmpty ? nil : ended
    reportedAt[node] = ended.isEmpty ? nil : now
  }
}
