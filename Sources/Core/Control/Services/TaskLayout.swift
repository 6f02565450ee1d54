import Cluster

/// The committed tasks, arranged for the controllers. It changes far less often than passes run, so they share it.
final class TaskLayout: Sendable {
  /// Everything that a layout is derived from. Parts that no entry has touched compare in constant time.
  struct Sources: Equatable, Sendable {
    var tasks: [DesiredTask] = []
    var services = SortedMap<ServiceName, ServiceState>()
    var nodes = SortedMap<String, Node>()
    var attachments: [NetworkAttachment] = []
  }

  static let empty = TaskLayout(Sources())

  let services: SortedMap<ServiceName, ServiceState>
  let nodes: SortedMap<String, Node>
  /// By identity.
  let tasks: [DesiredTask]
  /// Each task's position in `tasks`.
  let positions: SortedMap<TaskID, Int>
  /// By slot, then identity.
  let tasksByService: SortedMap<ServiceName, [DesiredTask]>
  /// The zones with a node that takes tasks.
  let zones: [String]
  let placements: Placements

  init(_ sources: Sources) {
    services = sources.services
    nodes = sources.nodes
    tasks = sources.tasks
    var positions = SortedMap<TaskID, Int>()
    var tasksByService = SortedMap<ServiceName, [DesiredTask]>()
    for (position, task) in sources.tasks.enumerated() {
      positions[task.id] = position
      tasksByService[task.service, default: []].append(task)
    }
    tasksByService.updateAll { tasks in tasks.sort { ($0.slot, $0.id) < ($1.slot, $1.id) } }
    var zones: [String] = []
    for node in sources.nodes.values where node.takesTasks && !zones.contains(node.zone) {
      zones.append(node.zone)
    }
    self.positions = positions
    self.tasksByService = tasksByService
    self.zones = zones
    placements = Placements(sources)
  }
}

extension TaskLayout.Sources {
  init(of state: borrowing State) {
    self.init(
      tasks: state.tasks.values, services: state.services, nodes: state.nodes,
      attachments: state.network?.attachments.values ?? [])
  }
}
