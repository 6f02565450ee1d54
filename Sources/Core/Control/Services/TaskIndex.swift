import Cluster

/// The tasks and their reports, arranged so that a pass takes time in proportion to their number.
struct TaskIndex: Sendable {
  let layout: TaskLayout
  /// As reported by each task's own node; by `TaskLayout.positions`.
  private var phases: [TaskReport.Phase?] = []
  /// The running containers without a task.
  private(set) var orphans: [(node: String, container: String)] = []

  init() { layout = .empty }

  init(_ layout: TaskLayout, _ reports: SortedMap<String, Report>) {
    self.layout = layout
    let (tasks, positions) = (layout.tasks, layout.positions)
    phases = Array(repeating: nil, count: tasks.count)
    for (place, node) in reports.keys.enumerated() {
      let seen = reports.values[place].tasks
      for index in seen.indices {
        if let position = positions[seen[index].task] {
          if tasks[position].node == node { phases[position] = seen[index].phase }
        } else if !seen[index].phase.hasEnded {
          orphans.append((node, seen[index].name))
        }
      }
    }
  }

  /// By slot, then identity.
  func tasks(of service: ServiceName) -> [Task] { layout.tasksByService[service] ?? [] }

  func phase(of task: Task) -> TaskReport.Phase? { layout.positions[task.id].flatMap { phases[$0] } }
}
