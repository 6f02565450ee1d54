import APIDocuments

/// The containers of a removed stack, or of a stopped job, have ended on every node that can stop them.
struct StoppedGoal: Goal {
  let index: UInt64
  let scope: StackScope
  /// The tasks from before the change.
  let tasks: [TaskStatus]

  func progress(in report: ProgressReport) -> Progress { items(in: report).isEmpty ? .done : .moving }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    containers(in: report).filter { $0.unconfirmed == nil }.map {
      .init(name: $0.container, text: "stopping on \($0.node)")
    }
  }

  func remaining(in report: ProgressReport) -> [String] {
    let running = tasks.filter { ![.completed, .failed].contains($0.phase) }
    let unheard = running.filter { $0.phase == .unknown || report.lostNodes.contains($0.node) }
    let nodes = Set(unheard.map(\.node)).sorted().map {
      "node \($0) does not report; it stops its containers when it returns"
    }
    return nodes
      + containers(in: report).map {
        "\($0.container) is stopped when Docker on node \($0.node) answers again"
      }
  }

  /// The report must be that of the scope's stack.
  private func containers(in report: ProgressReport) -> [OrphanStatus] {
    (report.leavingContainers ?? []).filter { scope.contains(service: $0.service) }
  }
}
