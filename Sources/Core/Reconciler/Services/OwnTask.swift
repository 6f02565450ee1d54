import Cluster
import Timing

/// A task of this node, with the facts about it that every pass and every report needs.
///
/// It is equal only to itself.
final class OwnTask: Equatable, Sendable {
  let task: DesiredTask
  private let service: ServiceState?
  let containerName: String
  /// The image's key, or nil if the task's revision is unknown.
  let imageKey: String?
  let stopGracePeriod: Duration?
  /// The task's servers behind the published ports and the routes; nil if its service is unknown.
  let publishedServers: [TaskServer]?
  /// Whether the task runs to completion, and is not done yet.
  let startsOnce: Bool

  var id: TaskID { task.id }
  var balancedPorts: [Port] { service?.balancedPorts(of: task.revision) ?? [] }

  private init(_ task: DesiredTask, of service: ServiceState?) {
    self.task = task
    self.service = service
    startsOnce = !task.isDone && service?.startsOnce == true
    containerName = task.containerName
    let revision = service?.revisions.first { $0.number == task.revision }
    imageKey = revision?.template.imageKey
    stopGracePeriod = revision?.template.stopGracePeriod
    publishedServers = service?.balancedPorts(of: task.revision).map { TaskServer(task.id, at: $0) }
  }

  static func == (left: OwnTask, right: OwnTask) -> Bool { left === right }

  /// The parts of the state that a node's tasks are derived from.
  struct Source: Equatable, Sendable {
    let node: String
    let services: SortedMap<ServiceName, ServiceState>
    let tasks: SortedMap<TaskID, DesiredTask>

    /// The node's tasks, sorted by identity.
    ///
    /// - Parameter known: only saves work.
    func ownTasks(reusing known: [OwnTask]) -> [OwnTask] {
      tasks.values.filter { $0.node == node }.map { task in
        let service = services[task.service]
        return known.first { $0.task == task && $0.service == service } ?? OwnTask(task, of: service)
      }
    }
  }
}
