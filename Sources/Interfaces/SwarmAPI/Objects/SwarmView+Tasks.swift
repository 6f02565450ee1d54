internal import Cluster
internal import Manager

extension SwarmView {
  /// Those of Swarm's task states that Tercet has. Clients send traffic to `running` tasks only.
  enum TaskState: String {
    case assigned, preparing, starting, running, complete, failed, orphaned
  }

  static let taskFilters = [
    "desired-state", "id", "label", "name", "node", "runtime", "service", "_up-to-date",
  ]

  func task(_ text: String) throws(APIError) -> Task {
    try find(text, in: .tasks, state.tasks.values) { ($0.id.description, $0.containerName) }
  }

  func tasks(_ request: APIRequest) throws(APIError) -> [JSON] {
    let filters = try Filters(request, allowed: Self.taskFilters)
    let services = try filters["service"].map(service).map(\.name)
    let nodes = try filters["node"].map(node).map(\.name)
    return state.tasks.values.filter { task in
      guard state.updatedService(of: task.service) == nil,
        services.isEmpty || services.contains(task.service),
        nodes.isEmpty || nodes.contains(task.node),
        filters["_up-to-date"].isEmpty || state.services[task.service, \.revision] == task.revision
      else { return false }
      return filters.accepts("id", prefixOf: task.id.description)
        && filters.accepts("name", prefixOf: task.containerName)
        && filters.accepts("label", labels: labels(of: task.service))
        && filters.accepts("runtime", "container")
        && filters.accepts("desired-state", desiredState(of: task))
    }.map(document)
  }

  func document(_ task: Task) -> JSON {
    guard let service = state.services[task.service] else {
      preconditionFailure("tasks are removed with their service")
    }
    let template = service.template(of: task.revision) ?? service.specification.template
    let status = status(of: task)
    let run = state.run(of: task)
    // Swarm counts a job's slots from 0, and its client's progress display relies on that.
    let slot = run == nil ? task.slot : task.slot - 1
    let ports = template.ports.filter { $0.mode == .host }.map(\.swarmDocument)
    return metadata(id: task.id.description, created: task.id.placedAt).merging([
      "ServiceID": id(task.service), "NodeID": task.node, "Labels": JSON([:]),
      "DesiredState": desiredState(of: task),
      "JobIteration": run.map { JSON(["Index": $0.number]) },
      "Slot": service.specification.mode == .global ? nil : slot,
      "Spec": taskSpecification(template, of: service.specification, stack: task.service.stack),
      "NetworksAttachments": attachments(of: task),
      "Status": JSON([
        "Timestamp": run.map(Self.startTime) ?? timestamp(task.id.placedAt), "State": status.state.rawValue,
        "Message": status.state.rawValue,
        "Err": status.error, "PortStatus": JSON(["Ports": ports]),
      ]),
    ])
  }

  /// Containers outlive their manager, so a task keeps its last reported state, however old, until the log says
  /// that its node is lost.
  func status(of task: Task) -> (state: TaskState, error: String?) {
    let report = view.reports.first { $0.report.description.name == task.node }?.report
    let phase = report?.tasks.first { $0.task == task.id }?.phase
    switch phase {
    case .ended(true, _): return (.complete, nil)
    case .ended(false, let message): return (.failed, ContainerObservation.withoutOutput(message))
    case _ where task.isDone: return (task.hasFailed ? .failed : .complete, nil)
    case _ where state.nodes[task.node, \.health] != .ready: return (.orphaned, "node \(task.node) is lost")
    // One of the two managers has just restarted, which must not take routes away.
    case _ where report?.precedesFirstObservation ?? true: return (.running, nil)
    case nil: return (.assigned, nil)
    case .preparing: return (.preparing, nil)
    case .starting: return (.starting, nil)
    case .healthy, .serving: return (.running, nil)
    case .unhealthy: return (.failed, "the health check fails")
    }
  }
}

extension SwarmView {
  fileprivate func desiredState(of task: Task) -> String {
    if state.isJob(task.service) { return task.hasFailed ? "shutdown" : "complete" }
    return task.isDone ? "shutdown" : "running"
  }
}

extension Report {
  /// In its first reports, until it has listed its containers, a manager calls every unfinished task preparing.
  fileprivate var precedesFirstObservation: Bool {
    sequence <= 10 && !lacksEngine && tasks.allSatisfy { $0.phase == .preparing || $0.phase.hasEnded }
  }
}
