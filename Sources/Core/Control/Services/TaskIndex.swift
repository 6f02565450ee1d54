import Cluster

/// The tasks and their reports, arranged so that a pass takes time in proportion to their number. The dictionaries are
/// looked up only, never iterated.
struct TaskIndex: Sendable {
  private var byService: [ServiceName: [Task]] = [:]
  /// As reported by each task's own node.
  private var phases: [TaskID: TaskReport.Phase] = [:]
  /// The running containers without a task.
  private(set) var orphans: [(node: String, container: String)] = []
  /// The zones with a node that takes tasks.
  private(set) var zones: [String] = []

  init() {}

  init(_ state: State, _ reports: SortedMap<String, Report>) {
    for task in state.tasks.values { byService[task.service, default: []].append(task) }
    phases.reserveCapacity(state.tasks.count)
    for (node, report) in reports {
      for seen in report.tasks {
        switch state.tasks[seen.task, { $0.node == node }] {
        case true?: phases[seen.task] = seen.phase
        case nil where !seen.phase.hasEnded: orphans.append((node, seen.name))
        default: break
        }
      }
    }
    for node in state.nodes.values where node.takesTasks && !zones.contains(node.zone) {
      zones.append(node.zone)
    }
  }

  /// By slot, then identity.
  func tasks(of service: ServiceName) -> [Task] {
    let tasks = byService[service] ?? []
    // They are in the order of their identities, which is that of their slots until one is replaced.
    if tasks.indices.dropFirst().allSatisfy({ tasks[$0 - 1].slot <= tasks[$0].slot }) { return tasks }
    return tasks.sorted { ($0.slot, $0.id) < ($1.slot, $1.id) }
  }

  /// The node of each task that is not done, by the task's identity.
  var nodesByService: [ServiceName: [String]] {
    byService.mapValues { tasks in tasks.indices.compactMap { tasks[$0].isDone ? nil : tasks[$0].node } }
  }

  func phase(of task: Task) -> TaskReport.Phase? { phases[task.id] }
}
