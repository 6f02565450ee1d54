public import Cluster

/// `GET /v1/ended-tasks?stack=&since=`: the asked node's last five ended tasks of each slot, and all that have ended
/// since a time.
public struct EndedTaskList: Hashable, Codable, Sendable {
  public var tasks: [EndedTask]

  public init(tasks: [EndedTask]) { self.tasks = tasks }
}

/// How a task ended. Property names are the JSON keys.
public struct EndedTask: Hashable, Codable, Sendable {
  public enum State: OpenEnum {
    /// It exited by itself with code 0.
    case completed
    /// It exited by itself with another code, was unhealthy, or could not be started.
    case failed
    /// It was no longer desired.
    case stopped
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .completed: "completed", .failed: "failed", .stopped: "stopped",
    ]
  }

  /// As `TaskStatus.id`.
  public var id: String
  /// `stack/service`.
  public var service: String
  public var slot: Int
  public var node: String
  public var revision: UInt64
  public var image: String
  /// Each node has its own slot of a global service.
  public var isGlobal = false
  public var state: State
  /// Missing if it never ran.
  public var exitCode: Int?
  public var outOfMemory = false
  /// Why it failed. It may end with the container's last lines.
  public var message: String?
  /// The output of its last health check, if that failed.
  public var healthCheck: String?
  /// By the node's clock.
  public var endedMilliseconds: Int64
  /// True if the node has not kept all lines of the container's log, or is still copying them.
  public var lacksLines: Bool?

  public init(
    id: String, service: String, slot: Int, node: String, revision: UInt64, image: String, state: State,
    endedMilliseconds: Int64
  ) {
    self.id = id
    self.service = service
    self.slot = slot
    self.node = node
    self.revision = revision
    self.image = image
    self.state = state
    self.endedMilliseconds = endedMilliseconds
  }

  /// For an operator who may not read the stack's logs.
  public var withoutOutput: EndedTask {
    var task = self
    task.message = message.map(ContainerObservation.withoutOutput)
    task.healthCheck = nil
    return task
  }

  /// One line, such as `exit code 137, out of memory`.
  public var summary: String {
    let cause = message ?? exitCode.map { "exit code \($0)" + (outOfMemory ? ", out of memory" : "") }
    return [cause, healthCheck.map { "last health check: \($0)" }].compactMap(\.self).joined(separator: "; ")
  }

  /// The last five of each slot among several nodes' tasks: by service and slot, the newest first.
  public static func latest(_ tasks: [EndedTask]) -> [EndedTask] {
    var counts: [String: Int] = [:]
    // IDs rise, and have no leading zeros.
    let sorted = tasks.sorted {
      ($0.service, $0.slot, $1.id.count, $1.id) < ($1.service, $1.slot, $0.id.count, $0.id)
    }
    return sorted.filter { task in
      let slot = "\(task.service) \(task.slot) \(task.isGlobal ? task.node : "")"
      counts[slot, default: 0] += 1
      return counts[slot, default: 0] <= 5
    }
  }
}
