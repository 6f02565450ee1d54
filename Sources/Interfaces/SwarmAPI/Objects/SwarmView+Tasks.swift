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

  func task(_ text: String) throws(APIError) -> DesiredTask {
    try find(text, in: .tasks, state.tasks.values) { ($0.id.description, $0.containerName) }
  }

  func tasks(_ request: APIRequest) throws(APIError) -> [JSON] {
    let filters = try Filters(request, allowed: Self.taskFilters)
    let services = Set(try filters["service"].map(service).map(\.name))
    let nodes = try filters["node"].map(node).map(\.name)
    guard filters.accepts("runtime", "container") else { return [] }
    var placed: [(id: TaskID, document: JSON)] = []
    var pending: [JSON] = []
    for service in allServices where services.isEmpty || services.contains(service.name) {
      guard filters.accepts("label", labels: labels(of: service.name)) else { continue }
      var specifications: [UInt64: JSON] = [:]
      func specification(of revision: UInt64) -> JSON {
        let found = specifications[revision] ?? taskSpecification(of: service, revision: revision)
        specifications[revision] = found
        return found
      }
      for task in index.tasks(of: service.name) where nodes.isEmpty || nodes.contains(task.node) {
        guard filters["_up-to-date"].isEmpty || service.state.revision == task.revision,
          filters.accepts("id", prefixOf: task.id.description),
          filters.accepts("name", prefixOf: task.containerName),
          filters.accepts("desired-state", desiredState(of: task))
        else { continue }
        placed.append((task.id, document(task, of: service, specification: specification(of: task.revision))))
      }
      for task in pendingTasks(of: service) where nodes.isEmpty || nodes.contains(task.node ?? "") {
        guard filters.accepts("id", prefixOf: task.id), filters.accepts("name", prefixOf: task.name),
          filters.accepts("desired-state", state.isJob(service.name) ? "complete" : "running")
        else { continue }
        pending.append(document(task, of: service, specification: specification(of: service.state.revision)))
      }
    }
    return placed.sorted { $0.id < $1.id }.map(\.document) + pending
  }

  func document(ofTask text: String) throws(APIError) -> JSON {
    // `docker service ps` shows 12 characters of a pending task's ID. Those of placed tasks are shorter.
    for service in allServices where text.count >= 12 {
      guard let task = pendingTasks(of: service).first(where: { $0.id.hasPrefix(text) }) else { continue }
      let specification = taskSpecification(of: service, revision: service.state.revision)
      return document(task, of: service, specification: specification)
    }
    let task = try self.task(text)
    guard let known = state.services[task.service] else {
      preconditionFailure("tasks are removed with their service")
    }
    let service = (name: task.service, state: known)
    return document(task, of: service, specification: taskSpecification(of: service, revision: task.revision))
  }

  /// The service's own `TaskTemplate` for the current revision.
  private func taskSpecification(of service: NamedService, revision: UInt64) -> JSON {
    var result: JSON
    if revision != service.state.revision, let template = service.state.template(of: revision) {
      var earlier = service.state.specification
      earlier.template = template
      result = specification(of: earlier, in: service.name.stack, nil)
    } else {
      result = specification(of: service)
    }
    if !mayWrite(to: service.name.stack) { result["TaskTemplate"]?.mask() }
    return result["TaskTemplate"] ?? [:]
  }

  private func document(_ task: DesiredTask, of service: NamedService, specification: JSON) -> JSON {
    let status = status(of: task)
    let run = state.workloads.run(of: task)
    let ports = service.state.ports(of: task.revision).filter { $0.mode == .host }.map(\.swarmDocument)
    let exitCode = status.error.flatMap { ContainerObservation.exitCode(in: $0.encoded) }
    // Nodes do not report the process.
    let container: JSON = [
      "ContainerID": index.report(of: task)?.container ?? "", "PID": 0,
      "ExitCode": exitCode ?? 0,
    ]
    let slot: Int? =
      service.state.specification.mode == .global ? nil : swarmSlot(task.slot, of: service.name)
    let error = status.error.map { disclose($0, of: service.name) }
    let details: JSON = [
      "Timestamp": run.map(Self.startTime) ?? timestamp(task.id.placedAt), "State": status.state.rawValue,
      "Message": status.state.rawValue, "Err": error, "ContainerStatus": container,
      "PortStatus": JSON(["Ports": ports]),
    ]
    return metadata(id: task.id.description, created: task.id.placedAt).merging([
      "ServiceID": id(task.service), "NodeID": task.node, "Labels": JSON([:]),
      "DesiredState": desiredState(of: task), "JobIteration": run.map { JSON(["Index": $0.number]) },
      "Slot": slot,
      "Spec": specification, "NetworksAttachments": attachments(of: task), "Status": details,
    ])
  }

  /// A `FailureText` as this client may read it.
  func disclose(_ text: FailureText, of service: ServiceName) -> String {
    guard let grant, grant.covers(stack: service.stack) else { return text.summary }
    return text.disclosed(to: grant, in: state)
  }

  private func report(on node: String) -> Report? {
    view.reports.first { $0.report.description.name == node }?.report
  }

  /// Containers outlive their manager, so a task keeps its last reported state, however old, until the log says
  /// that its node is lost.
  func status(of task: DesiredTask) -> (state: TaskState, error: FailureText?) {
    let report = self.report(on: task.node)
    let seen = index.report(of: task)
    switch seen?.phase {
    case .ended(true, _): return (.complete, nil)
    case .ended(false, let message): return (.failed, message.withoutContainerOutput)
    case _ where task.isDone: return (task.hasFailed ? .failed : .complete, nil)
    case _ where state.nodes[task.node]?.health != .ready: return (.orphaned, "node \(task.node) is lost")
    // One of the two managers has just restarted, which must not take routes away.
    case _ where report?.precedesFirstObservation ?? true: return (.running, nil)
    case nil: return (.assigned, nil)
    case .preparing: return (.preparing, nil)
    case .starting: return (.starting, nil)
    case .healthy, .serving: return (.running, nil)
    case .unhealthy where seen?.isLastResort == true: return (.running, nil)
    case .unhealthy: return (.failed, "the health check fails")
    }
  }
}

extension SwarmView {
  fileprivate func desiredState(of task: DesiredTask) -> String {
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
