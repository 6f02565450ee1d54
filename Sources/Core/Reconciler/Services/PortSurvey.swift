import Cluster

/// Derives which tasks listen on which ports, across all nodes. Equal surveys give equal results.
struct PortSurvey: Equatable, Sendable {
  let node: String
  /// This node's containers that get traffic.
  let containers: [ContainerObservation]
  /// The tasks that each other node has last reported.
  let peers: SortedMap<String, [TaskReport]>

  /// A task that its node's load balancer has behind the service address.
  struct Member: Hashable, Sendable {
    let task: TaskID
    let node: String
    let revision: UInt64
    /// The task's ports, or nil if the task listens on ports whose numbers are unknown.
    let ports: [Int]?
    /// The task's report, or nil for a task of this node.
    let report: TaskReport?

    var listensNowhere: Bool { ports == [] }
  }

  /// A port on which some tasks of a service listen, and others do not.
  struct Split: Hashable, Sendable {
    /// The port, which may be `ServiceRouting.PartialPort.others`.
    let port: Int
    /// This node's tasks that do not listen on the port.
    let closedTasks: [TaskID]
    /// The other nodes with tasks, none of which listens on the port.
    let closedPeers: [String]
  }

  var members: SortedMap<ServiceName, [Member]> {
    var members = SortedMap<ServiceName, [Member]>()
    // A container whose sockets cannot be seen proves nothing, and is not avoided.
    for container in containers where container.listeners != nil {
      let ports = container.listeningPorts
      members[container.identity.service, default: []].append(
        Member(
          task: container.task, node: node, revision: container.identity.revision,
          ports: container.listensOnPort && ports.isEmpty ? nil : ports, report: nil))
    }
    for (peer, reports) in peers {
      for report in reports where report.getsTraffic || report.phase == .healthy {
        guard let identity = report.identity else { continue }
        let ports = report.listeningPorts
        members[identity.service, default: []].append(
          Member(
            task: report.task, node: peer, revision: identity.revision,
            ports: report.listensOnPort && ports.isEmpty ? nil : ports, report: report))
      }
    }
    return members
  }

  /// The services whose tasks differ in their ports, each with its splits by port.
  var splits: SortedMap<ServiceName, [Split]> {
    var result = SortedMap<ServiceName, [Split]>()
    for (name, tasks) in members where tasks.contains(where: { $0.ports != tasks[0].ports }) {
      result[name] = splits(among: tasks)
    }
    return result
  }

  private func splits(among tasks: [Member]) -> [Split] {
    let unlisted = tasks.filter { $0.ports == nil }
    var listeners = SortedMap<Int, [Member]>()
    if !unlisted.isEmpty {
      listeners[ServiceRouting.PartialPort.others] = tasks.filter { !$0.listensNowhere }
    }
    for task in tasks {
      for port in task.ports ?? [] { listeners[port, default: unlisted].append(task) }
    }
    let own = tasks.filter { $0.node == node }.map(\.task)
    let peers = Set(tasks.map(\.node)).subtracting([node]).sorted()
    return listeners.compactMap { port, open -> Split? in
      guard open.count < tasks.count else { return nil }
      return Split(
        port: port, closedTasks: own.filter { task in !open.contains { $0.task == task } },
        closedPeers: peers.filter { peer in !open.contains { $0.node == peer } })
    }
  }
}
