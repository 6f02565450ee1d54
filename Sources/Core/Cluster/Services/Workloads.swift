import WireFormat

/// The services with their revisions and tasks. Jobs and update commands are services too.
public struct Workloads {
  var services: ServiceMap
  var jobs: JobMap
  var tasks: TaskMap
  let log: LogContext
  let ingresses: IngressMap

  /// Each change through `State.workloads` copies all services, so a stack's services share one.
  mutating func deployServices(of stack: Stack) {
    for service in stack.services {
      deploy(service, as: ServiceName(stack: stack.name, service: service.name))
    }
  }

  mutating func deploy(_ service: Service, as name: ServiceName) {
    let former = services[name]
    defer { deployUpdateCommands(of: name, after: former) }
    guard var state = former else {
      var created = ServiceState(specification: service, revision: log.index)
      if log.level >= .keepsAnonymousVolumes { created.createdAt = log.index }
      services[name] = created
      return
    }
    let isRetry = log.level >= .retriesRollouts && state.rollout?.isPaused == true
    let changed = isRetry || service.replacesTasks(of: state.specification)
    state.specification = service.keepingRestarts(of: state.specification)
    state.isLeaving = false
    if changed {
      state.begin(service.template, at: log.index, level: log.level)
    } else {
      state.recordRoutes()
      if log.level >= .acceptsRollbacks { state.rollout?.acceptRollback() }
    }
    // An unchanged service keeps its storage, and so compares with earlier states in constant time. Only the
    // encodings tell two Unicode spellings of a text apart, and a replay must store the later one.
    if state != former || state.specification.encoded() != former?.specification.encoded() {
      services[name] = state
    }
  }

  mutating func removeService(_ name: ServiceName) { removeServices([name]) }

  /// Removes the services with their tasks and the jobs of their update commands.
  mutating func removeServices(_ names: [ServiceName]) {
    guard !names.isEmpty else { return }
    let commands = names.flatMap { name in UpdateCommands.Stage.allCases.map { $0.job(of: name) } }
    removeServices(commands.filter { services.updatedService(of: $0) != nil })
    let removed = Set(names)
    services.removeAll { name, _ in removed.contains(name) }
    tasks.removeAll { removed.contains($1.service) }
  }

  mutating func finish(_ done: [TaskID], hasFailed: Bool) -> Outcome {
    guard done.allSatisfy({ tasks.has($0) }) else {
      return .refused(reason: "a task that is done is gone already")
    }
    let unfinished = done.filter { tasks[$0]?.isDone == false }
    for task in unfinished {
      tasks.update(task) {
        $0.isDone = true
        $0.hasFailed = hasFailed
      }
    }
    return unfinished.isEmpty ? .unchanged : .accepted
  }

  /// Replaces every task under the update policy, with the same template and image.
  mutating func restart(_ name: ServiceName) -> Outcome {
    guard services.has(name) else { return .refused(reason: "there is no service \(name)") }
    guard !jobs.has(name) else {
      return .refused(reason: "\(name) is a job: start it with `tercet job run \(name)`")
    }
    services.update(name) { $0.begin($0.specification.template, at: log.index, level: log.level) }
    return .accepted
  }

  mutating func forgetUnusedRevisions(oneOffs: TaskMap, keeping returns: [ServiceRevision]) {
    guard services.values.contains(where: { $0.revisions.count > 2 }) else { return }
    let running = (tasks.values + oneOffs.values).map {
      ServiceRevision(service: $0.service, number: $0.revision)
    }
    // The map is looked up only, never iterated.
    let needed = Dictionary(grouping: running + returns, by: \.service)
    for (name, service) in services where service.revisions.count > 2 {
      let used = needed[name, default: []].map(\.number)
      let named = [service.revision, service.previousRevision, service.rollbackRevision]
      let unused = service.revisions.map(\.number).filter { !named.contains($0) && !used.contains($0) }
      guard !unused.isEmpty else { continue }
      services.update(name) { service in service.revisions.removeAll { unused.contains($0.number) } }
    }
  }
}

extension Service {
  /// Whether this service's deploy begins an update of the deployed service.
  public func replacesTasks(of deployed: Service) -> Bool {
    template != deployed.template || routes.changesPorts(of: deployed.routes)
  }
}
