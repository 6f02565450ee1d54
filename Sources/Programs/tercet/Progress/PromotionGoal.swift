import APIDocuments

/// A database whose secondary has become its primary and takes writes.
struct PromotionGoal: Goal {
  let index: UInt64
  let database: String
  /// The node that is to become the primary.
  let target: String
  /// The target's warnings from before. One about its own last switchover would pass for the result of this one.
  var earlierWarnings: [String] = []

  func progress(in report: ProgressReport) -> Progress {
    guard let status = report.databases.first(where: { $0.name == database }) else {
      return .failed("\(database) was removed meanwhile")
    }
    if status.primary == target { return status.writable ? .done : .moving }
    // The old primary is back: it did not stop, or the secondary did not catch up, in time.
    return status.primary == nil ? .moving : .failed("the switchover was abandoned: \(status.summary)")
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    report.databases.filter { $0.name == database }.flatMap { status in
      var status = status
      for place in status.servers.indices where status.servers[place].node == target {
        status.servers[place].warnings?.removeAll(where: earlierWarnings.contains)
      }
      return [ProgressDisplay.Item(name: status.name, text: status.summary)] + status.warningItems
    }
  }

  func remaining(in report: ProgressReport) -> [String] { report.remaining(ofDatabases: [database]) }
}
