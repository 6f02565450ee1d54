/// One way on which the load balancer reaches a task.
public struct TaskServer: Hashable, Comparable, Sendable {
  public var task: TaskID
  /// The published port; `HostRoute.httpsPort` for routes, and 0 for the service address.
  public var published: Int
  /// The port in the container; 0 for the service address, which leads to all ports.
  public var target: Int

  public init(task: TaskID, published: Int, target: Int) {
    self.task = task
    self.published = published
    self.target = target
  }

  /// The task's server behind a published port or a route.
  public init(_ task: TaskID, at port: Port) {
    self.init(task: task, published: port.published, target: port.target)
  }

  /// The task's server behind its service address.
  public init(behindServiceAddress task: TaskID) { self.init(task: task, published: 0, target: 0) }

  public static func < (left: Self, right: Self) -> Bool {
    (left.task, left.published, left.target) < (right.task, right.published, right.target)
  }
}

extension Balancing {
  /// The servers of all tasks.
  public var taskServers: [TaskServer] {
    var servers: [TaskServer] = []
    for frontend in frontends {
      let published = frontend.port == 0 ? HostRoute.httpsPort : frontend.port
      servers += frontend.servers.compactMap { server in
        server.task.map { TaskServer(task: $0, published: published, target: server.port) }
      }
    }
    for route in routing?.services ?? [] {
      servers += route.servers.compactMap { $0.task.map(TaskServer.init(behindServiceAddress:)) }
    }
    return servers
  }

  /// Whether the task has any server.
  public func contains(_ task: TaskID) -> Bool {
    frontends.contains { $0.servers.contains { $0.task == task } }
      || (routing?.services ?? []).contains { $0.servers.contains { $0.task == task } }
  }
}
