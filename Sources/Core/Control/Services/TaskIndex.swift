import Cluster

/// The tasks and their reports, arranged so that a pass takes time in proportion to their number.
final class TaskIndex: Sendable {
  /// The part of a task's report that every pass reads.
  struct Facts: Sendable {
    let phase: TaskReport.Phase
    let wasHealthy: Bool
    let isHung: Bool
    let listensOnPort: Bool
    let awaitsOwnCheck: Bool
  }

  static let empty = TaskIndex(.empty, reported: SortedMap(), engineless: [])

  let layout: TaskLayout
  /// Nodes whose container engine has been away for so long that their tasks count as lost.
  let engineless: [String]
  /// The running containers without a task.
  let orphans: [(node: String, report: TaskReport)]
  /// The facts from each task's own node; by `TaskLayout.positions`.
  private let facts: [Facts?]

  /// - Parameter reported: the tasks of each node's last report.
  init(_ layout: TaskLayout, reported: SortedMap<String, [TaskReport]>, engineless: [String]) {
    let tasks = layout.tasks
    let positions = layout.positions
    var facts: [Facts?] = tasks.map { _ in nil }
    var orphans: [(node: String, report: TaskReport)] = []
    for (node, reports) in reported {
      for seen in reports {
        if let position = positions[seen.task] {
          guard tasks[position].node == node else { continue }
          facts[position] = Facts(
            phase: seen.phase, wasHealthy: seen.wasHealthy, isHung: seen.isHung,
            listensOnPort: seen.mayListen, awaitsOwnCheck: seen.awaitsOwnCheck)
        } else if !seen.phase.hasEnded {
          orphans.append((node, seen))
        }
      }
    }
    self.layout = layout
    self.engineless = engineless
    self.orphans = orphans
    self.facts = facts
  }

  /// An index in which no node has reported.
  convenience init(of state: State) {
    self.init(TaskLayout(TaskLayout.Sources(of: state)), reported: SortedMap(), engineless: [])
  }

  /// The service's tasks, sorted by slot, then identity.
  func tasks(of service: ServiceName) -> [DesiredTask] { layout.tasksByService[service] ?? [] }

  /// The task's facts, or nil if the task's node has not reported it.
  func facts(of task: DesiredTask) -> Facts? { layout.positions[task.id].flatMap { facts[$0] } }

  /// A task's last reported phase; nil if its node has not reported it. A done task stays ended. The message
  /// omits the container's output, because decisions quote it in the log.
  func phase(of task: DesiredTask) -> TaskReport.Phase? {
    if task.isDone { return .ended(succeeded: !task.hasFailed, message: "") }
    let phase = facts(of: task)?.phase
    guard case .ended(let succeeded, let message)? = phase else { return phase }
    return .ended(succeeded: succeeded, message: message.withoutContainerOutput)
  }
}
