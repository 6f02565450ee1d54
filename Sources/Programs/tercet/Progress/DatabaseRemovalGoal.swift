import APIDocuments

/// A removed database whose data directory every reachable node has renamed.
struct DatabaseRemovalGoal: Goal {
  let index: UInt64
  let database: String

  func progress(in report: ProgressReport) -> Progress { nodes(in: report).isEmpty ? .done : .moving }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    let nodes = nodes(in: report).joined(separator: ", ")
    return [
      .init(name: database, text: nodes.isEmpty ? "removed" : "renaming its data directory on \(nodes)")
    ]
  }

  private func nodes(in report: ProgressReport) -> [String] {
    report.removals?.first { $0.database == database }?.nodes ?? []
  }
}
