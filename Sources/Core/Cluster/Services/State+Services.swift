public import Raft

// MARK: Stacks and services

extension State {
  /// Updates the stack's services and databases to match the file. A service whose template changed gets a
  /// new revision and a rollout. A service that is no longer in the file is removed with its tasks. A
  /// database that is no longer in the file stays, to protect its data.
  mutating func deploy(_ stack: Stack, at index: Index) -> Outcome {
    guard var stack = assigningPorts(in: assigningDatabasePorts(in: stack)) else {
      return .refused(reason: "too few ports from 30000 to 32767 are free; name the published ports")
    }
    if featureLevel >= .balancesUDP, network?.isActive != true { stack = stack.withUDPOnHosts }
    if let reason = refusal(of: stack) { return .refused(reason: reason) }
    if let reason = imageRefusal(of: stack) { return .refused(reason: reason) }
    if let reason = ingressRefusal(of: stack) { return .refused(reason: reason) }
    if let reason = volumeRefusal(of: stack) { return .refused(reason: reason) }
    let changesVolumes = declareVolumes(of: stack)
    let logins = registryLogins
    stack = takeImages(of: stack)
    let before = (services, databases, stacks, purgers, jobs)
    if !stacks.contains(stack.name) {
      stacks.append(stack.name)
      stacks.sort()
    }
    let desired = Set(stack.services.map(\.name))
    let gone = services.keys.filter { $0.stack == stack.name && !desired.contains($0.service) }
    for name in gone where updatedService(of: name) == nil { removeService(name) }
    for service in stack.services {
      deploy(service, as: ServiceName(stack: stack.name, service: service.name), at: index)
    }
    holdDependents(among: desired, of: stack.name, after: before.0)
    for specification in stack.databases {
      deploy(specification, of: stack.name, at: index)
    }
    purgers[stack.name] = stack.purger
    allocateAddresses()
    if deployIngress(of: stack) { return .accepted }
    guard registryLogins == logins, !changesVolumes else { return .accepted }
    return (services, databases, stacks, purgers, jobs) == before ? .unchanged : .accepted
  }

  /// - Parameter isWhole: false while the stack arrives service by service, and one may name a later one.
  func refusal(of stack: Stack, isWhole: Bool = true) -> String? {
    guard isValidName(stack.name) else { return "\(stack.name) is not a valid name for a stack" }
    for (first, second) in zip(stack.services, stack.services.dropFirst()) where first.name == second.name {
      return "service \(first.name) appears twice in stack \(stack.name)"
    }
    for service in stack.services {
      guard isValidName(service.name) else { return "\(service.name) is not a valid name for a service" }
      if case .replicated(let count) = service.mode, !(0...Service.maximumReplicas).contains(count) {
        return "service \(service.name): replicas must be from 0 to \(Service.maximumReplicas), not \(count)"
      }
      if let reason = service.rangeError { return reason }
      if let reason = updateCommandRefusal(of: service, in: stack) { return reason }
      if let reason = placeholderRefusal(of: service) { return reason }
      if let reason = volumeNameRefusal(of: service, inStack: stack.name) { return reason }
      if let reason = portConflict(of: service, in: stack) { return reason }
    }
    if isWhole, let reason = stack.jobRefusal { return reason }
    for specification in stack.databases {
      if let reason = refusal(of: specification, of: stack.name) { return reason }
    }
    return databaseConflict(in: stack) ?? networkRefusal(of: stack) ?? nameRefusal(of: stack)
  }

  /// A published port belongs to one service in the cluster, unless all have it as a host port.
  private func portConflict(of service: Service, in stack: Stack) -> String? {
    func conflict(_ port: Port, _ other: TaskTemplate) -> Bool {
      other.ports.contains { conflicts(port, with: $0) }
    }
    var published: [(number: Int, transport: Port.Transport)] = []
    for port in service.template.ports {
      if port.transport == .tcp, let holder = holder(ofPort: port.published, in: stack) {
        return "port \(port.published) of \(stack.name)/\(service.name) is used by \(holder)"
      }
      if published.contains(where: { $0 == (port.published, port.transport) }) {
        return "port \(port.published) is published twice by \(stack.name)/\(service.name)"
      }
      published.append((port.published, port.transport))
      let here = stack.services.first { $0.name != service.name && conflict(port, $0.template) }
      let elsewhere = services.first {
        $0.0.stack != stack.name && conflict(port, $0.1.specification.template)
      }
      if let holder = here.map({ "\(stack.name)/\($0.name)" }) ?? elsewhere?.0.description {
        return "port \(port.published) of \(stack.name)/\(service.name) is published by \(holder)"
      }
    }
    return nil
  }

  /// Describes a conflict over a port that an earlier revision of a service published and that is now taken;
  /// nil if there is none.
  public func holder(ofPortsOf revision: UInt64, of name: ServiceName) -> String? {
    for port in services[name]?.template(of: revision)?.ports ?? [] {
      if port.isNeededByRoutes,
        let other = services.first(where: { $0.0 != name && !$0.1.specification.routes.isEmpty })
      {
        return "port \(port.published) is used by the routes of \(other.0)"
      }
      let service = services.first { other, service in
        other != name && service.specification.template.ports.contains { conflicts(port, with: $0) }
      }
      let database = databases.values.first {
        port.transport == .tcp && $0.specification.port == port.published
      }
      if let holder = service?.0.description ?? database.map({ "database \($0.specification.name)" }) {
        return "port \(port.published) is used by \(holder)"
      }
    }
    return nil
  }

  /// The managers or the database that listen on a port. A single failed bind would block every change to the
  /// load balancer.
  private func holder(ofPort port: Int, in stack: Stack) -> String? {
    if Self.managerPorts.contains(port) { return "the managers" }
    let all = stack.databases + databases.values.map(\.specification)
    return all.first { $0.port == port }.map { "database \($0.name)" }
  }

  /// The service that publishes a port and is no part of the stack.
  func publisher(ofPort port: Int, besides stack: String) -> ServiceName? {
    services.first { name, service in
      name.stack != stack
        && service.specification.template.ports.contains { $0.published == port && $0.transport == .tcp }
    }?.0
  }

  mutating func deploy(_ service: Service, as name: ServiceName, at index: Index) {
    let former = services[name]
    defer { deployUpdateCommands(of: name, after: former, at: index) }
    guard var state = former else {
      services[name] = ServiceState(specification: service, revision: index)
      return
    }
    let isRetry = featureLevel >= .retriesRollouts && state.rollout?.isPaused == true
    let changed =
      isRetry || state.specification.template != service.template
      || service.routes.changesPorts(of: state.specification.routes)
    state.specification = service
    if changed { state.begin(service.template, at: index) } else { state.recordRoutes() }
    services[name] = state
  }

  mutating func remove(stack: String) -> Outcome {
    guard stacks.contains(stack) else { return .refused(reason: "there is no stack \(stack)") }
    if let database = databases.values.first(where: { $0.stack == stack }) {
      return .refused(
        reason:
          "stack \(stack) holds the database \(database.specification.name); Tercet does not delete data. "
          + "Run `tercet db remove \(database.specification.name)` first")
    }
    if let reason = refusal(ofReplacingVolumesOf: stack, by: []) { return .refused(reason: reason) }
    if let reason = removeCertificates(of: stack) { return .refused(reason: reason) }
    certificates.removeAll { $1.stack == stack }
    removeVolumes(ofStack: stack)
    heldStacks.removeAll { $0 == stack }
    holdOwners[stack] = nil
    for name in services.keys where name.stack == stack { removeService(name) }
    stacks.removeAll { $0 == stack }
    purgers[stack] = nil
    ingresses[stack] = nil
    releaseSecrets(of: stack)
    registryLogins[stack] = nil
    allocateAddresses()
    return .accepted
  }

  mutating func removeService(_ name: ServiceName) {
    for job in UpdateCommands.Stage.allCases.map({ $0.job(of: name) }) where updatedService(of: job) != nil {
      removeService(job)
    }
    services[name] = nil
    tasks.removeAll { $1.service == name }
  }

  mutating func scale(_ name: ServiceName, to replicas: Int) -> Outcome {
    guard let service = services[name] else { return .refused(reason: "there is no service \(name)") }
    guard (0...Service.maximumReplicas).contains(replicas) else {
      return .refused(reason: "replicas must be from 0 to \(Service.maximumReplicas), not \(replicas)")
    }
    guard service.specification.job == nil else {
      return .refused(reason: "\(name) is a job: start it with `tercet job run \(name)`")
    }
    switch service.specification.mode {
    case .global: return .refused(reason: "\(name) is global: it runs once on every node that fits")
    case .replicated(replicas): return .unchanged
    case .replicated:
      services.update(name) { $0.specification.mode = .replicated(replicas) }
      return .accepted
    }
  }
}

extension Service {
  /// The most tasks that a service may have. A larger number is probably a typing error.
  public static let maximumReplicas = 1_000
  /// The most ports that a service may publish. A larger number is probably a typing error.
  public static let maximumPorts = 1_000
  /// The limit for every duration in a service's settings.
  public static let maximumDuration = Duration.seconds(366 * 86_400)

  /// Describes a number that is out of range; nil if all are valid. A client may send any value, and values
  /// in the log are used in calculations indefinitely.
  fileprivate var rangeError: String? {
    let policies = [update, rollback]
    let resources = template.resources
    let limits = [
      resources.limitNanoCPUs, resources.limitMemoryBytes, resources.limitProcesses,
      resources.reservedNanoCPUs,
      resources.reservedMemoryBytes,
    ]
    let durations =
      policies.flatMap { [$0.delay, $0.monitor] } + [restart.delay, restart.window, template.stopGracePeriod]
      + (template.healthcheck.map { [$0.interval, $0.timeout, $0.startPeriod] } ?? [])
    func refuse(_ what: String) -> String { "service \(name): \(what)" }
    if let job, job.startDeadline < .seconds(1) || job.startDeadline > Self.maximumDuration {
      return refuse("the start deadline is not from one second to a year")
    }
    if template.ports.count > Self.maximumPorts {
      return refuse("it publishes more than \(Self.maximumPorts) ports")
    }
    if template.ports.contains(where: {
      !(1...65_535).contains($0.target) || !(1...65_535).contains($0.published)
    }) {
      return refuse("a port is not from 1 to 65535")
    }
    if policies.contains(where: { !(0...1_000).contains($0.maximumFailurePermille) }) {
      return refuse("a failure ratio is not from 0 to 1")
    }
    if policies.contains(where: { $0.parallelism < 0 }) { return refuse("a parallelism is negative") }
    if restart.maximumAttempts < 0 || placement.maximumPerNode < 0 { return refuse("a limit is negative") }
    if limits.contains(where: { !(0...1 << 56).contains($0) }) {
      return refuse("a resource limit is out of range")
    }
    if durations.contains(where: { $0 < .zero || $0 > Self.maximumDuration }) {
      return refuse("a duration is negative or longer than a year")
    }
    return nil
  }
}

extension ServiceState {
  /// Starts the rollout of a new template. If the current revision has not finished rolling out, the older
  /// one, which is known to work, stays the rollback target.
  mutating func begin(_ template: TaskTemplate, at index: Index) {
    let settled =
      switch rollout?.phase {
      case .completed?, .rolledBack?, nil: wait == nil
      case .updating?, .paused?, .rollingBack?: false
      }
    let from = settled ? revision : (previousRevision ?? revision)
    if template != self.template(of: revision) || specification.routes.changesPorts(of: routes(of: revision))
    {
      rollbackRevision = nil
    } else if settled {
      rollbackRevision = rollbackTarget
    }
    previousRevision = from
    revision = index
    revisions.append(Revision(number: index, template: template))
    recordRoutes()
    rollout = Rollout(from: from, to: index)
  }
}

// MARK: Tasks and rollouts

extension State {
  /// Replaces tasks atomically. A decision based on an outdated state is refused, and the controller decides
  /// again.
  mutating func assign(remove: [TaskID], add: [Assignment], at index: Index) -> Outcome {
    guard remove.allSatisfy({ tasks.has($0) }) else {
      return .refused(reason: "a task to be removed is gone already")
    }
    for assignment in add {
      guard let service = services[assignment.service], service.keeps(assignment.revision)
      else {
        return .refused(reason: "\(assignment.service) has no revision \(assignment.revision) any more")
      }
      guard service.gate == .open || assignment.revision != service.revision else {
        return .refused(reason: "\(assignment.service) waits for its command before the update")
      }
      guard takesTask(of: assignment.service, on: assignment.node) else {
        return .refused(reason: "node \(assignment.node) takes no tasks")
      }
      if let reason = pinConflict(of: assignment) { return .refused(reason: reason) }
      if let reason = volumeStop(of: assignment.service) {
        return .refused(reason: "\(assignment.service) cannot start: \(reason)")
      }
      if let shortage = addressShortage(on: assignment.node, adding: add.count { $0.node == assignment.node })
      {
        return .refused(reason: "node \(assignment.node) \(shortage)")
      }
    }
    let removed = remove.compactMap { tasks[$0] }
    for task in remove { tasks[task] = nil }
    for (ordinal, assignment) in add.enumerated() {
      let id = TaskID(placedAt: index, recoveries: recoveries, ordinal: ordinal)
      tasks[id] = Task(
        id: id, service: assignment.service, slot: assignment.slot, node: assignment.node,
        revision: assignment.revision, attempt: assignment.attempt)
      attach(id)
    }
    recordVacancies(removed: removed, added: add)
    forgetUnusedRevisions()
    return .accepted
  }

  mutating func finish(_ done: [TaskID], hasFailed: Bool) -> Outcome {
    guard done.allSatisfy({ tasks.has($0) }) else {
      return .refused(reason: "a task that is done is gone already")
    }
    let unfinished = done.filter { tasks[$0]?.isDone == false }
    for task in unfinished { tasks.update(task) { ($0.isDone, $0.hasFailed) = (true, hasFailed) } }
    return unfinished.isEmpty ? .unchanged : .accepted
  }

  private mutating func forgetUnusedRevisions() {
    for (name, service) in services where service.revisions.count > 2 {
      let used = (tasks.values + oneOffs.values).filter { $0.service == name }.map(\.revision)
      let named = [service.revision, service.previousRevision, service.rollbackRevision]
      let unused = service.revisions.map(\.number).filter { !named.contains($0) && !used.contains($0) }
      guard !unused.isEmpty else { continue }
      services.update(name) { service in service.revisions.removeAll { unused.contains($0.number) } }
    }
  }

  mutating func advance(_ name: ServiceName, revision: UInt64, _ event: RolloutEvent) -> Outcome {
    guard var service = services[name], var rollout = service.rollout, service.revision == revision else {
      return .refused(reason: "\(name) has moved on from revision \(revision)")
    }
    switch (event, rollout.phase) {
    case (.failed(let count), .updating), (.failed(let count), .rollingBack):
      guard (1...Service.maximumReplicas).contains(count) else {
        return .refused(reason: "the number of failures, \(count), is out of range")
      }
      rollout.failures += count
    case (.completed, .updating), (.completed, .rollingBack(.requested)):
      rollout.phase = .completed
    case (.completed, .rollingBack(.failure(let reason))):
      rollout.phase = .rolledBack(reason: reason)
    case (.paused(let reason), .updating), (.paused(let reason), .rollingBack):
      rollout.phase = .paused(reason: reason)
    case (.rollBack(let reason), .updating):
      guard let template = service.template(of: rollout.from) else {
        return .refused(reason: "\(name) has no revision to roll back to")
      }
      if featureLevel >= .checksPortsOnRollback, let holder = holder(ofPortsOf: rollout.from, of: name) {
        return .refused(reason: holder)
      }
      service.restore(rollout.from, template)
      rollout = Rollout(from: rollout.to, to: rollout.from, phase: .rollingBack(.restoring(reason)))
    default:
      return .refused(reason: "the rollout of \(name) is not in a phase for this")
    }
    service.rollout = rollout
    services[name] = service
    if case .rollBack = event { retireUnusedCertificates() }
    return .accepted
  }
}
