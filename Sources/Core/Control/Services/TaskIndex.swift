import Cluster

/// The tasks and their reports, arranged so that a pass takes time in proportion to their number.
final class TaskIndex: Sendable {
  static let empty = TaskIndex(.empty, reported: SortedMap(), engineless: [])

  let layout: TaskLayout
  /// Nodes whose container engine has been away for so long that their tasks count as lost.
  let engineless: [String]
  /// The running containers without a task.
  let orphans: [(node: String, container: String)]
  /// See `TaskReport.wasHealthy`. Looked up only.
  let onceHealthy: Set<TaskID>
  /// As reported by each task's own node; by `TaskLayout.positions`.
  private let phases: [TaskReport.Phase?]

  /// - Parameter reported: the tasks of each node's last report.
  init(_ layout: TaskLayout, reported: SortedMap<String, [TaskReport]>, engineless: [String]) {
    let tasks = layout.tasks
    let positions = layout.positions
    var phases: [TaskReport.Phase?] = tasks.map { _ in nil }
    var orphans: [(node: String, container: String)] = []
    var onceHealthy: Set<TaskID> = []
    for (node, reports) in reported {
      for seen in reports {
        if let position = positions[seen.task] {
          guard tasks[position].node == node else { continue }
          phases[position] = seen.phase
          if seen.wasHealthy { onceHealthy.insert(seen.task) }
        } else if !seen.phase.hasEnded {
          orphans.append((node, seen.name))
        }
      }
    }
    self.layout = layout
    self.engineless = engineless
    self.orphans = orphans
    self.phases = phases
    self.onceHealthy = onceHealthy
  }

  /// An index in which no node has reported.
  convenience init(of state: State) {
    self.init(TaskLayout(TaskLayout.Sources(of: state)), reported: SortedMap(), engineless: [])
  }

  /// By slot, then identity.
  func tasks(of service: ServiceName) -> [DesiredTask] { layout.tasksByService[service] ?? [] }

  /// A task's last reported phase; nil if its node has not reported it. A done task stays ended. The message
  /// omits the container's output, because decisions quote it in the log.
  func phase(of task: DesiredTask) -> TaskReport.Phase? {
    if task.isDone { return .ended(succeeded: !task.hasFailed, message: "") }
    let phase = layout.positions[task.id].flatMap { phases[$0] }
    guard case .ended(let succeeded, let message)? = phase else { return phase }
    return .ended(succeeded: succeeded, message: message.withoutContainerOutput)
  }
}
