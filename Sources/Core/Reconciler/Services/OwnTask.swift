import Cluster
import Raft

/// A task of this node, with the facts about it that every pass and every report needs.
///
/// It is equal only to itself.
final class OwnTask: Equatable, Sendable {
  let task: Task
  private let service: ServiceState?
  let containerName: String
  /// Nil if its revision is unknown.
  let imageKey: String?
  let stopGracePeriod: Duration?
  /// Its server behind the service address.
  let server: String
  /// Its servers behind the published ports; nil if its service is unknown.
  let publishedServers: [String]?
  /// It runs to completion, and is not done yet.
  let startsOnce: Bool

  var id: TaskID { task.id }

  private init(_ task: Task, of service: ServiceState?) {
    self.task = task
    self.service = service
    startsOnce = !task.isDone && service?.startsOnce == true
    containerName = task.containerName
    let revision = service?.revisions.first { $0.number == task.revision }
    imageKey = revision?.imageKey
    stopGracePeriod = revision?.template.stopGracePeriod
    server = Balancing.serverName(task.id)
    publishedServers = service?.balancedPorts(of: task.revision).map { Balancing.serverName(task.id, $0) }
  }

  static func == (left: OwnTask, right: OwnTask) -> Bool { left === right }

  /// The parts of the state that a node's tasks are derived from.
  struct Source: Equatable, Sendable {
    let node: String
    let services: SortedMap<ServiceName, ServiceState>
    let tasks: SortedMap<TaskID, Task>

    /// By identity.
    ///
    /// - Parameter known: only saves work.
    func ownTasks(reusing known: [OwnTask]) -> [OwnTask] {
      var own: [OwnTask] = []
      own.reserveCapacity(known.count + 1)
      for place in tasks.values.indices where tasks.values[place].node == node {
        let task = tasks.values[place]
        let service = services[task.service]
        if let same = known.first(where: { $0.id == task.id }), same.task == task, same.service == service {
          own.append(same)
        } else {
          own.append(OwnTask(task, of: service))
        }
      }
      return own
    }
  }
}

extension ServiceState.Revision {
  /// Calling it on the template of a local value would copy the template.
  fileprivate var imageKey: String { template.imageKey }
}
