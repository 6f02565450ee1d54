package import Cluster
import Timing

/// The last report of each node, and the schedule of this node's own.
package struct Reporting: Sendable {
  package var reports = SortedMap<String, Report>()
  var nextReport: Instant
  /// When the others are told again what this program understands.
  var nextLevelAnnouncement = Instant.origin
  var sentReport: Report?
  var reportSequence: UInt64 = 0
  /// The nodes whose last report has ended tasks. Looked up only.
  private var endedTasks: [String: (reportedAt: Instant, since: [TaskID: Instant])] = [:]

  init(at now: Instant) { nextReport = now }

  /// Takes a node's newest report. A node that was silent for `limit` may have been down, so its times begin anew.
  mutating func store(_ report: Report, at now: Instant, silenceLimit limit: Duration) {
    let node = report.description.name
    reports[node] = report
    let known = endedTasks[node].flatMap { now - $0.reportedAt < limit ? $0.since : nil }
    var ended: [TaskID: Instant] = [:]
    for task in report.tasks where task.phase.hasEnded { ended[task.task] = known?[task.task] ?? now }
    endedTasks[node] = ended.isEmpty ? nil : (now, ended)
  }

  /// The value for `ControllerInput.endedSince`. A node that is back from such a silence counts only from its
  /// next report on.
  func endedSince(at now: Instant, silenceLimit limit: Duration) -> [String: [TaskID: Instant]] {
    endedTasks.compactMapValues { now - $0.reportedAt < limit ? $0.since : nil }
  }
}
