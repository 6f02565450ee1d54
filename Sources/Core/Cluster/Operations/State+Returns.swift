import WireFormat

// A drain leaves a task running that no other node takes. If an operation has stopped that task at the time, it must not
// fare worse: it may start once more on the drained node.

extension State {
  /// The nodes to which the service's stopped tasks may return even if they are drained; empty if none is stopped.
  public func returnNodes(of name: ServiceName) -> [String] { vacatedNodes.returnNodes(of: name, pins) }

  public func servicesReturning(to node: String) -> [ServiceName] {
    vacatedNodes.keys.filter { returnNodes(of: $0).contains(node) }
  }

  /// Whether a new task of the service may be placed on the node.
  public func takesTask(of name: ServiceName, on node: String) -> Bool {
    guard let host = nodes[node], host.isUp else { return false }
    return host.availability == .active || returnNodes(of: name).contains(node)
  }

  /// Ends tasks that are to start again later.
  mutating func vacate(where isStopped: (DesiredTask) -> Bool) {
    for task in tasks.values where !task.isDone && isStopped(task) {
      tasks[task.id] = nil
      recordVacancy(of: task)
    }
  }

  /// Each new task uses up one return, and a stop-first rollout earns one with each slot that it empties.
  mutating func recordVacancies(removed: [DesiredTask], added: [Assignment]) {
    for task in added {
      vacatedNodes.update(task.service) {
        if !$0.nodes.isEmpty { $0.nodes.remove(at: $0.nodes.firstIndex(of: task.node) ?? 0) }
      }
    }
    for task in removed {
      guard let service = services[task.service], task.revision != service.revision,
        service.declaredReplacement.order == .stopFirst,
        !tasks.values.contains(where: { $0.service == task.service && $0.slot == task.slot })
      else { continue }
      recordVacancy(of: task)
    }
  }

  /// A drain ends the tasks of a global service, and waits for those of a job.
  private mutating func recordVacancy(of task: DesiredTask) {
    guard featureLevel >= .listsOperations, let service = services[task.service], !service.isJob,
      service.specification.mode != .global
    else { return }
    vacatedNodes[task.service] = Vacancies(nodes: (vacatedNodes[task.service]?.nodes ?? []) + [task.node])
  }

  mutating func forgetFilledVacancies() {
    for (name, vacated) in vacatedNodes {
      let desired = services[name].map { $0.specification.mode == .global ? 0 : desiredTasks(of: $0) } ?? 0
      if vacated.nodes.isEmpty || Set(tasks(of: name).map(\.slot)).count >= desired {
        vacatedNodes[name] = nil
      }
    }
  }
}

extension SortedMap<ServiceName, Vacancies> {
  func returnNodes(of name: ServiceName, _ pins: @autoclosure () -> any VolumePins) -> [String] {
    guard let vacated = self[name] else { return [] }
    // A move or a restore may have taken its data to another node.
    let pins = pins()
    return pins.pinnedNode(of: name, revision: pins.services[name]?.admitted?.revision).map { [$0] }
      ?? vacated.nodes
  }
}

struct Vacancies: WireRecord, Hashable, Sendable {
  static let blank = Self(nodes: [])
  var nodes: [String]

  mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &nodes)
  }
}
