import Cluster

/// The committed tasks, arranged for the controllers. It changes far less often than passes run, so they share it.
final class TaskLayout: Sendable {
  /// Everything that a layout is derived from. Parts that no entry has touched compare in constant time.
  struct Sources: Equatable, Sendable {
    var tasks: [Task] = []
    var serviceNames: [ServiceName] = []
    var services: [ServiceState] = []
    var nodes: [Node] = []
    var attachments: [NetworkAttachment] = []
  }

  static let empty = TaskLayout(Sources())

  /// By identity.
  let tasks: [Task]
  /// Each task's position in `tasks`.
  let positions: SortedMap<TaskID, Int>
  /// By slot, then identity.
  let tasksByService: SortedMap<ServiceName, [Task]>
  /// The zones with a node that takes tasks.
  let zones: [String]
  let placements: Placements

  init(_ sources: Sources) {
    tasks = sources.tasks
    var positions = SortedMap<TaskID, Int>()
    positions.reserveCapacity(tasks.count)
    var tasksByService = SortedMap<ServiceName, [Task]>()
    for (position, task) in sources.tasks.enumerated() {
      positions[task.id] = position
      tasksByService[task.service, default: []].append(task)
    }
    tasksByService.updateAll { tasks in tasks.sort { ($0.slot, $0.id) < ($1.slot, $1.id) } }
    var zones: [String] = []
    for node in sources.nodes where node.takesTasks && !zones.contains(node.zone) { zones.append(node.zone) }
    (self.positions, self.tasksByService, self.zones) = (positions, tasksByService, zones)
    placements = Placements(sources)
  }
}

extension ControllerInput {
  var taskSources: TaskLayout.Sources {
    TaskLayout.Sources(
      tasks: state.tasks.values, serviceNames: state.services.keys, services: state.services.values,
      nodes: state.nodes.values, attachments: state.network?.attachments.values ?? [])
  }
}

/// Keeps the last layout. It is no part of its owner's value, so equality, hashing and reflection ignore it.
struct TaskLayoutCache: Hashable, Sendable, CustomReflectable {
  private var sources = TaskLayout.Sources()
  private var layout = TaskLayout.empty

  mutating func layout(for sources: TaskLayout.Sources) -> TaskLayout {
    if sources != self.sources { layout = TaskLayout(sources) }
    // Equal ones may have new storage, which the next pass compares faster.
    self.sources = sources
    return layout
  }

  static func == (left: Self, right: Self) -> Bool { true }
  func hash(into hasher: inout Hasher) {}
  var customMirror: Mirror { Mirror(self, children: [:]) }
}
