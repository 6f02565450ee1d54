import Cluster

// MARK: Memory for a second copy of a task

extension Scheduler {
  /// Whether a node has the memory for one more task of a service, beside the tasks that it has.
  ///
  /// Ordinary placement counts only reservations, as Swarm does. A second copy of a failed task is optional, and must not
  /// get a healthy neighbour killed. So a limit counts here where there is no reservation, and so does the limit of the
  /// node's cgroup.
  func hasMemory(forSecond service: ServiceState, on node: Node) -> Bool {
    let needed = service.expectedMemoryBytes
    guard needed > 0 else { return true }
    let known = [node.description.memoryBytes, input.reports[node.name]?.memoryLimitBytes ?? 0].filter {
      $0 > 0
    }
    guard var free = known.min() else { return true }
    for (name, other) in input.state.services where other.expectedMemoryBytes > 0 {
      for host in nodes(of: name) where host == node.name && free >= 0 { free -= other.expectedMemoryBytes }
    }
    // A removed container keeps its memory until it has exited.
    for (host, report) in input.index.orphans where host == node.name && free >= 0 {
      free -= report.identity.flatMap { input.state.services[$0.service]?.expectedMemoryBytes } ?? 0
    }
    return needed <= free
  }
}

extension ServiceState {
  /// The memory that one task may use, as far as its stack file says; 0 if it says nothing.
  fileprivate var expectedMemoryBytes: Int64 {
    let resources = specification.template.resources
    return resources.reservedMemoryBytes > 0 ? resources.reservedMemoryBytes : resources.limitMemoryBytes
  }
}
