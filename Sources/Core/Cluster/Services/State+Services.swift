public import Raft

// MARK: Stacks and services

extension State {
  /// Updates the stack's services and databases to match the file. A service whose template changed gets a
  /// new revision and a rollout. A service that is no longer in the file is removed with its tasks. A
  /// database that is no longer in the file stays, to protect its data.
  mutating func deploy(_ stack: Stack) -> Outcome {
    guard var stack = ports.assigningPorts(in: ports.assigningDatabasePorts(in: stack)) else {
      return .refused(reason: "too few ports from 30000 to 32767 are free; name the published ports")
    }
    let hasActiveNetwork = network?.isActive ?? false
    if featureLevel >= .balancesUDP, !hasActiveNetwork { stack = stack.withUDPOnHosts }
    if !hasActiveNetwork { stack = stack.withoutClientScopes }
    stack = services.keepingReplicas(in: keepingBackupsUntilShared(in: stack))
    if let reason = refusal(of: stack) ?? imageRefusal(of: stack) { return .refused(reason: reason) }
    if let reason = ingresses.refusal(of: stack, nodes: nodes, range: network?.range) {
      return .refused(reason: reason)
    }
    if let reason = volumes.refusal(of: stack) { return .refused(reason: reason) }
    if let refusal = sharingRefusal(of: stack) { return refusal.outcome }
    let changesVolumes = [storage.declareVolumes(of: stack), declareSharedVolumes(of: stack)].contains(true)
    stack.services = stack.services.map(sharedVolumes.marking)
    let images = (registryLogins, stackBuilds)
    stack = takeImages(of: stack)
    workloads.takeReplicaOrigins(of: stack)
    let before = (services, databases, stacks, purgers, jobs)
    stacks.insertSorted(stack.name)
    let desired = Set(stack.services.map(\.name))
    let gone = services.keys.filter { $0.stack == stack.name && !desired.contains($0.service) }
    workloads.removeServices(gone.filter { services.updatedService(of: $0) == nil })
    workloads.deployServices(of: stack)
    workloads.keepJobsRollbackTargets(ofStack: stack.name, after: before.0)
    workloads.repeatAwaitedJobs(of: stack, after: before.0)
    workloads.holdDependents(among: desired, of: stack.name, after: before.0)
    for specification in stack.databases {
      let epoch = (removedDatabases[specification.name]?.epoch ?? 0) + 1
      databases.deploy(specification, of: stack.name, firstEpoch: epoch, in: log)
    }
    purgers[stack.name] = stack.purger
    allocateAddresses()
    if ingresses.deploy(stack, at: featureLevel) { return .accepted }
    guard (registryLogins, stackBuilds) == images, !changesVolumes else { return .accepted }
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
      if let reason = workloads.updateCommandRefusal(of: service, in: stack) { return reason }
      if let reason = service.placeholderRefusal(at: featureLevel) { return reason }
      if featureLevel >= .recordsStackVolumes, let reason = service.volumeNameRefusal(inStack: stack.name) {
        return reason
      }
      if let reason = ports.conflict(of: service, in: stack) { return reason }
    }
    if isWhole, let reason = stack.jobRefusal { return reason }
    for specification in stack.databases {
      if let reason = databases.refusal(of: specification, of: stack.name, beside: services, at: featureLevel)
      {
        return reason
      }
    }
    return stack.databaseConflict ?? networkRefusal(of: stack) ?? nameRefusal(of: stack)
  }

  mutating func remove(stack: String) -> Outcome {
    guard stacks.contains(stack) else { return .refused(reason: "there is no stack \(stack)") }
    if let database = databases.values.first(where: { $0.stack == stack }) {
      return .refused(
        reason:
          "stack \(stack) holds the database \(database.specification.name); Tercet does not delete data. "
          + "Run `tercet db remove \(database.specification.name)` first")
    }
    if let reason = volumes.refusal(ofReplacingVolumesOf: stack, by: []) { return .refused(reason: reason) }
    if let reason = tls.removeCertificates(of: stack) { return .refused(reason: reason) }
    certificates.removeAll { $1.stack == stack }
    storage.removeVolumes(ofStack: stack)
    heldStacks.removeAll { $0 == stack }
    holdOwners[stack] = nil
    workloads.removeServices(services.keys.filter { $0.stack == stack })
    stacks.removeAll { $0 == stack }
    purgers[stack] = nil
    lastUpdates.removeAll { $0.service.stack == stack }
    ingresses[stack] = nil
    releaseSecrets(of: stack)
    registryLogins[stack] = nil
    stackBuilds[stack] = nil
    allocateAddresses()
    return .accepted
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
    for port in template.ports {
      guard let text = port.address else { continue }
      guard let address = IPAddress(text), !(port.isForwarded && address.isIPv6) else {
        return refuse("port \(port.published) cannot be published on its address")
      }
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
  mutating func begin(_ template: TaskTemplate, at index: Index, level: FeatureLevel) {
    let settled =
      switch rollout?.phase {
      case .completed?, .rolledBack?, nil: wait == nil
      case .updating?, .paused?, .rollingBack?: false
      }
    let from = settled ? revision : (activeFallback ?? previousRevision ?? revision)
    if settled, level >= .restartsFormerVersions {
      fallback = Fallback(revision: from)
      fallback?.isUnproven = previousRevision == nil
    } else {
      fallback?.revision = from
    }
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
  mutating func assign(remove: [TaskID], add: [Assignment]) -> Outcome {
    guard remove.allSatisfy({ tasks.has($0) }) else {
      return .refused(reason: "a task to be removed is gone already")
    }
    for assignment in add {
      guard let service = services[assignment.service], service.keeps(assignment.revision) else {
        return .refused(reason: "\(assignment.service) has no revision \(assignment.revision) any more")
      }
      guard service.gate == .open || assignment.revision != service.revision else {
        return .refused(reason: "\(assignment.service) waits for its command before the update")
      }
      guard takesTask(of: assignment.service, on: assignment.node) else {
        return .refused(reason: "node \(assignment.node) takes no tasks")
      }
      if let reason = pins.pinConflict(of: assignment) { return .refused(reason: reason) }
      if let reason = storage.volumeStop(of: assignment.service) {
        return .refused(reason: "\(assignment.service) cannot start: \(reason)")
      }
      if let shortage = network?.addressShortage(
        on: assignment.node, adding: add.count { $0.node == assignment.node })
      {
        return .refused(reason: "node \(assignment.node) \(shortage)")
      }
    }
    let removed = remove.compactMap { tasks[$0] }
    for task in remove { tasks[task] = nil }
    for (ordinal, assignment) in add.enumerated() {
      let id = log.taskID(ordinal)
      var task = DesiredTask(
        id: id, service: assignment.service, slot: assignment.slot, node: assignment.node,
        revision: assignment.revision, attempt: assignment.attempt)
      if featureLevel >= .recordsUncountedFailures {
        task.followsUncountedFailure = assignment.followsUncountedFailure
      }
      tasks[id] = task
      attach(task, to: networks(of: task))
    }
    recordVacancies(removed: removed, added: add)
    workloads.forgetUnusedRevisions(oneOffs: oneOffs, keeping: passwordGroups.flatMap(\.members))
    return .accepted
  }

  /// Completes all of the rollouts or none.
  mutating func completeRollouts(to revisions: [ServiceRevision]) -> Outcome {
    performAtomically(revisions) { $0.advance($1.service, revision: $1.number, .completed) }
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
    case (.completed, .updating) where groups.contains { $0.has(name) }:
      rollout.isFinished = true
    case (.completed, .updating), (.completed, .rollingBack(.requested)):
      rollout.phase = .completed
    case (.completed, .rollingBack(.failure(let reason))):
      rollout.phase = .rolledBack(reason: reason)
    case (.paused(let reason), .updating), (.paused(let reason), .rollingBack):
      rollout.phase = .paused(reason: reason)
      rollout.isFinished = false
    case (.formerVersionFails, .updating):
      service.fallback = nil
    case (.rollBack(let reason), .updating):
      guard let template = service.template(of: rollout.from) else {
        return .refused(reason: "\(name) has no revision to roll back to")
      }
      if featureLevel >= .checksPortsOnRollback,
        let obstacle = obstacle(toReturning: name, to: rollout.from)
      {
        return .refused(reason: obstacle)
      }
      service.fallback?.predatesMigration = false
      service.restore(rollout.from, template)
      rollout = Rollout(from: rollout.to, to: rollout.from, phase: .rollingBack(.restoring(reason)))
    default:
      return .refused(reason: "the rollout of \(name) is not in a phase for this")
    }
    service.rollout = rollout
    services[name] = service
    if case .rollBack = event {
      takeBackJobs(sharingChangeWith: name, rejected: revision)
      tls.retireUnusedCertificates()
    }
    return .accepted
  }
}
