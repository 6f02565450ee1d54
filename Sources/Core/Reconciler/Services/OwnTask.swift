import Cluster
import Raft

/// A task of this node, with the facts about it that every pass and every report needs.
final class OwnTask: Sendable {
  let task: Task
  let containerName: String
  /// Nil if its revision is unknown.
  let imageKey: String?
  let stopGracePeriod: Duration?
  /// Its server behind the service address.
  let server: String
  /// Its servers behind the published ports; nil if its service is unknown.
  let publishedServers: [String]?

  var id: TaskID { task.id }

  private init(_ task: Task, of service: ServiceState?) {
    self.task = task
    containerName = task.containerName
    let revision = service?.revisions.first { $0.number == task.revision }
    imageKey = revision?.imageKey
    stopGracePeriod = revision?.template.stopGracePeriod
    server = Balancing.serverName(task.id)
    publishedServers = service?.balancedPorts(of: task.revision).map { Balancing.serverName(task.id, $0) }
  }

  /// The parts of the state that a node's tasks are derived from.
  struct Source: Equatable, Sendable {
    let node: String
    let services: SortedMap<ServiceName, ServiceState>
    let tasks: SortedMap<TaskID, Task>

    /// By identity.
    var ownTasks: [OwnTask] {
      tasks.values.compactMap { $0.node == node ? OwnTask($0, of: services[$0.service]) : nil }
    }
  }
}

extension ServiceState.Revision {
  /// Calling it on the template of a local value would copy the template.
  fileprivate var imageKey: String { template.imageKey }
}
