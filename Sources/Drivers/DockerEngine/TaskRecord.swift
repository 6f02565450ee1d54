package import Cluster

/// How a task ended on this node. It outlives the container. Property names are the keys of its file.
package struct TaskRecord: Codable, Hashable, Sendable {
  package enum Outcome: String, Codable, Sendable {
    case completed, failed
    /// Tercet stopped it, and it was not unhealthy.
    case stopped
  }

  package let task: TaskID
  private let stack: String
  private let service: String
  package let slot: Int
  package let revision: UInt64
  package let image: String
  /// Docker's ID; empty if the launch failed.
  var container = ""
  package internal(set) var outcome = Outcome.failed
  /// Nil if it never ran.
  package internal(set) var exitCode: Int?
  package internal(set) var isOutOfMemory = false
  /// Why it failed, as in `ContainerObservation.exitMessage`.
  package internal(set) var message: String?
  /// The output of its last health check, if that failed; secrets are masked.
  package internal(set) var healthCheck: String?
  package internal(set) var endedMilliseconds: Int64 = 0
  /// True if the archive lacks some of the lines that Docker had.
  package internal(set) var lacksLines: Bool?

  package var name: ServiceName { ServiceName(stack: stack, service: service) }

  var identity: TaskIdentity { TaskIdentity(service: name, slot: slot, revision: revision) }

  init(_ task: DesiredTask, image: String) {
    self.task = task.id
    stack = task.service.stack
    service = task.service.service
    slot = task.slot
    revision = task.revision
    self.image = image
  }

  /// Nil if the container lacks Tercet's labels.
  init?(_ details: ContainerDetails) {
    guard let id = Labels.taskID(details.label(Labels.task)), let stack = details.label(Labels.stack),
      let service = details.label(Labels.service), let slot = details.label(Labels.slot).flatMap({ Int($0) })
    else { return nil }
    let task = DesiredTask(
      id: id, service: ServiceName(stack: stack, service: service), slot: slot, node: "",
      revision: details.label(Labels.revision).flatMap { UInt64($0) } ?? 0, attempt: 0)
    // Without the digest of a pinned image.
    self.init(task, image: String((details.config.image ?? "").prefix { $0 != "@" }))
    container = details.id
  }
}
