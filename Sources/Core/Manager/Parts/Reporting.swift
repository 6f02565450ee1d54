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

  init(at now: Instant) { nextReport = now }
}
