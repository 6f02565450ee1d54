import APIDocuments

/// A database whose nodes have carried out a restart or a reinitialization.
struct DatabaseRequestGoal: Goal {
  enum End: Equatable {
    case writable, replicated
    /// The database is replicated, after the node has made its copy.
    case copied(node: String)
  }

  let index: UInt64
  let database: String
  /// The state that the database must have reached afterwards.
  let end: End

  func progress(in report: ProgressReport) -> Progress {
    guard let status = report.databases.first(where: { $0.name == database }) else {
      return .failed("\(database) was removed meanwhile")
    }
    let isReached = end == .writable ? status.writable : status.replicated
    if status.request == nil, case .copied(let node) = end,
      let completed = status.servers.first(where: { $0.node == node })?.completedRequest, completed < index,
      isReached
    {
      return .failed("the copy was cancelled; \(node) follows with its old data")
    }
    if status.request == nil, isReached { return .done }
    return status.paused == true
      ? .halted("\(database) was paused meanwhile; run `tercet db resume \(database)`") : .moving
  }

  /// The display's items, with the nodes' warnings, which say why a start or a copy fails.
  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    guard let status = report.databases.first(where: { $0.name == database }) else { return [] }
    return [status.progressItem] + status.warningItems
  }

  func remaining(in report: ProgressReport) -> [String] { report.remaining(ofDatabases: [database]) }
}
