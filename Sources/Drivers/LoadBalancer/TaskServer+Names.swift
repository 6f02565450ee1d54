import Cluster

// The only place that reads a task's server from HAProxy's names. All releases use the same names:
//
//     server                    TASK_TARGET
//     published port            STACK_SERVICE_PUBLISHED
//     routes to one port        STACK_SERVICE_routeTARGET, perhaps followed by .NUMBER

extension TaskServer {
  /// Nil if the names are not those of a task's server.
  ///
  /// - Parameter route: the name of the published port, routes or service address.
  init?(route: String, server: String) {
    guard let (task, target) = Self.parse(server: server) else { return nil }
    // Only the servers of a service address have no port.
    guard target != 0 else {
      self.init(behindServiceAddress: task)
      return
    }
    let suffix = route.split(separator: "_").last ?? ""
    guard let published = suffix.hasPrefix("route") ? HostRoute.httpsPort : Int(suffix) else { return nil }
    self.init(task: task, published: published, target: target)
  }

  fileprivate static func parse(server: String) -> (task: TaskID, target: Int)? {
    let parts = server.split(separator: "_", omittingEmptySubsequences: false)
    guard parts.count == 2, let task = UInt64(parts[0], radix: 36), let target = Int(parts[1]) else {
      return nil
    }
    return (TaskID(task), target)
  }
}

extension StatisticsRow {
  /// Nil if the server is not a task of this node. A peer's name may look like a task's.
  var task: TaskID? { taskRoute == nil ? nil : TaskServer.parse(server: name)?.task }
}
