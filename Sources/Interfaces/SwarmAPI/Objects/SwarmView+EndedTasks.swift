internal import APIDocuments
internal import Cluster

// The state forgets a task that was replaced. Its node remembers how it ended.

extension SwarmView {
  /// The nodes to ask for a list's ended tasks. None for the lists that proxies and progress displays poll.
  func nodesWithEndedTasks(for request: APIRequest) throws(APIError) -> [String] {
    let filters = try Filters(request, allowed: Self.taskFilters)
    guard ["service", "label", "node"].contains(where: { !filters[$0].isEmpty }),
      filters["_up-to-date"].isEmpty, filters.accepts("desired-state", "shutdown"),
      filters.accepts("runtime", "container")
    else { return [] }
    let chosen = try filters["node"].map(node).map(\.name)
    return state.nodes.values.filter { $0.health == .ready && (chosen.isEmpty || chosen.contains($0.name)) }
      .map(\.name)
  }

  func documents(ofEnded tasks: [EndedTask], _ request: APIRequest) throws(APIError) -> [JSON] {
    let filters = try Filters(request, allowed: Self.taskFilters)
    let services = try filters["service"].map(service).map(\.name)
    return listed(tasks).compactMap { task, name -> JSON? in
      guard services.isEmpty || services.contains(name), filters.accepts("id", prefixOf: task.id),
        filters.accepts("name", prefixOf: "\(name.swarmName).\(task.slot).\(task.id)"),
        filters.accepts("label", labels: labels(of: name))
      else { return nil }
      return document(ofEnded: task.withoutOutput, of: name)
    }
  }

  /// None for a task that the state has.
  func nodes(toAskForTask text: String) -> [String] {
    if state.tasks.values.contains(where: { $0.id.description == text || $0.containerName == text }) {
      return []
    }
    return state.nodes.values.filter { $0.health == .ready }.map(\.name)
  }

  /// Finds one by its ID, its name, or a prefix that no current task's ID has.
  func document(ofEnded text: String, among tasks: [EndedTask]) throws(APIError) -> JSON? {
    let isPrefixFree = !state.tasks.keys.contains { $0.description.hasPrefix(text) }
    let matches = listed(tasks).filter { task, service in
      task.id == text || "\(service.swarmName).\(task.slot).\(task.id)" == text
        || isPrefixFree && task.id.hasPrefix(text)
    }
    guard !matches.isEmpty else { return nil }
    let found = try find(text, in: .tasks, matches) { ($0.task.id, text) }
    return document(ofEnded: found.task.withoutOutput, of: found.service)
  }

  private func listed(_ tasks: [EndedTask]) -> [(task: EndedTask, service: ServiceName)] {
    let current = Set(state.tasks.keys.map(\.description))
    return EndedTask.latest(tasks).compactMap { task in
      guard let name = ServiceName(task.service), state.services.has(name),
        state.services.updatedService(of: name) == nil, !current.contains(task.id)
      else { return nil }
      return (task, name)
    }
  }

  private func document(ofEnded task: EndedTask, of service: ServiceName) -> JSON {
    let word = task.state == .completed ? "complete" : task.state == .failed ? "failed" : "shutdown"
    let time = Self.timestamp(milliseconds: task.endedMilliseconds)
    let error: String? = task.state == .failed ? disclose(FailureText(task.summary), of: service) : nil
    // The container is removed.
    let container: JSON = ["ContainerID": "", "PID": 0, "ExitCode": task.exitCode ?? 0]
    let status: JSON = [
      "Timestamp": time, "State": word, "Message": word, "Err": error, "ContainerStatus": container,
    ]
    let slot: Int? = task.isGlobal ? nil : swarmSlot(task.slot, of: service)
    // Clients sort a slot's tasks by the time of creation.
    let created = UInt64(task.id, radix: 36).map { TaskID($0).placedAt } ?? 0
    let template: JSON = ["ContainerSpec": JSON(["Image": task.image]), "Runtime": "container"]
    return metadata(id: task.id, created: created).merging([
      "ServiceID": id(service), "NodeID": task.node, "Labels": JSON([:]), "DesiredState": "shutdown",
      "Slot": slot, "Spec": template, "Status": status,
    ])
  }
}
