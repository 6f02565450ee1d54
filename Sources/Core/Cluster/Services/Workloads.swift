/// The services with their revisions and tasks. Jobs and update commands are services too.
public struct Workloads {
  var services: ServiceMap
  var jobs: JobMap
  var tasks: TaskMap
  let log: LogContext
  let ingresses: IngressMap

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
    services[name] = state
  }

  mutating func removeService(_ name: ServiceName) {
    for job in UpdateCommands.Stage.allCases.map({ $0.job(of: name) })
    where services.updatedService(of: job) != nil {
      removeService(job)
    }
    services[name] = nil
    tasks.removeAll { $1.service == name }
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
    for (name, service) in services where service.revisions.count > 2 {
      let used =
        (tasks.values + oneOffs.values).filter { $0.service == name }.map(\.revision)
        + returns.filter { $0.service == name }.map(\.number)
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
