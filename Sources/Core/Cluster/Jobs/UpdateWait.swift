public import Timing

/// The reasons besides its own command for which a service's new version stays behind its `UpdateGate`.
///
/// Tasks wait for commands, and never for other tasks, so services that name each other cannot block each other.
public struct UpdateWait: Hashable, Sendable {
  /// The services of its stack whose `tercet.before-update` has to succeed first, and its awaited jobs; sorted.
  public var services: [String] = []
  /// An `Edit.deployment` that may still bring such a service. Docker's client writes them in a random order.
  public var deployment: UInt64?

  /// A deployment that writes nothing for this long is taken to have ended.
  public static let deploymentSilence = Duration.seconds(30)

  var isOver: Bool { services.isEmpty && deployment == nil }
}

// MARK: Reading

extension Workloads {
  /// Describes a service's wait; nil if it has none. One that is stuck needs an operator.
  public func updateWait(of name: ServiceName) -> (reason: FailureText, isStuck: Bool)? {
    guard let wait = services[name]?.wait else { return nil }
    guard wait.deployment == nil else { return ("it waits for the stack's other services", false) }
    let stage = UpdateCommands.Stage.before
    let awaited = wait.services.map(name.sibling)
    for other in awaited {
      guard holdsDependents(other), follows(name, other) else {
        return (
          "it waits for an update of \(other) that has not come or was taken back; deploy both, or roll back",
          true
        )
      }
      if let run = awaitedRun(of: other), run.hasFailed {
        return ("job \(other) did not succeed; see `tercet job logs \(other)`", true)
      }
      if latestRun(stage, of: other)?.hasFailed == true {
        var reason: FailureText =
          "`\(stage.label)` of \(other) did not succeed; see `tercet job logs \(stage.job(of: other))`"
        if services[name]?.gate == .beforeFirstVersion, !depends(name, on: other) {
          reason +=
            ". If it needs \(name.service), name that in `depends_on` or in a variable of \(other.service)"
        }
        return (reason, true)
      }
    }
    let awaitedJobs = awaited.filter { awaitedRun(of: $0) != nil }
    guard awaitedJobs.isEmpty else {
      return ("it waits for \(awaitedJobs.list(\.description)) to complete", false)
    }
    return ("it waits for `\(stage.label)` of \(awaited.list(\.description))", false)
  }

  /// Whether a service's own command has to wait: commands run in the order of `depends_on`, except in a cycle.
  public func awaitsEarlierCommand(_ name: ServiceName) -> Bool {
    guard let wait = services[name]?.wait, services[name]?.specification.dependencies != nil else {
      return false
    }
    return wait.deployment != nil
      || wait.services.map(name.sibling).contains { depends(name, on: $0) && !depends($0, on: name) }
  }

  /// Whether any service waits for the end of a run of `docker stack deploy`.
  public func awaits(deployment: UInt64, of stack: String) -> Bool {
    services.contains { $0.stack == stack && $1.wait?.deployment == deployment }
  }

  private func owesCommand(_ name: ServiceName) -> Bool {
    services[name]?.gate != .open
      && latestRun(.before, of: name).map { $0.phase.isActive || $0.hasFailed } == true
  }

  private func holdsDependents(_ name: ServiceName) -> Bool { owesCommand(name) || owesAwaitedRun(name) }

  /// The awaited jobs and the services with update commands. No other service holds dependents.
  private var possibleHolders: [ServiceName] {
    let commandJobs = services.keys { $1.updatedService != nil }
    return Set(services.keys { $1.isAwaitedJob } + commandJobs.compactMap(services.updatedService)).sorted()
  }

  /// Whether the other's command or run, as it is deployed now, prepares this service's version.
  private func follows(_ name: ServiceName, _ other: ServiceName) -> Bool {
    guard let service = services[name], let awaited = services[other] else { return depends(name, on: other) }
    // An awaited job waits and is waited for, so it must not close a cycle.
    if depends(name, on: other) { return !service.isAwaitedJob || !depends(other, on: name) }
    if awaited.isAwaitedJob || service.isAwaitedJob && dependsOnAwaitedJob(other) { return false }
    return service.imageName == awaited.imageName && !isPrerequisite(name, ofJobsOf: other)
  }

  /// Whether a service's command may connect to the other. Docker's client and older stacks have no `depends_on`, so a
  /// host name in a variable or an argument counts too.
  private func mayUse(_ name: ServiceName, _ other: ServiceName) -> Bool {
    guard !depends(name, on: other), let service = services[name]?.specification else { return true }
    let hosts = [other.service, "\(other.stack)_\(other.service)"]
    return (service.template.environment.map(\.value) + (service.updateCommands?.before ?? [])).contains {
      text in
      text.utf8.split(whereSeparator: " \"',/:;=@".utf8.contains).contains { word in
        hosts.contains { $0.utf8.elementsEqual(word) }
      }
    }
  }

  /// Directly, or through other services.
  func depends(_ name: ServiceName, on other: ServiceName) -> Bool {
    dependencies(of: name).contains(other.service)
  }

  func dependencies(of name: ServiceName) -> Set<String> {
    Service.allDependencies(of: name.service) { services[name.sibling($0)]?.specification.dependencies }
  }
}

// MARK: Applying intents

extension Workloads {
  /// Closes the gates of the services that have to wait for others, after some of a stack have been deployed.
  ///
  /// - Parameter former: the services before this entry.
  mutating func holdDependents(
    among deployed: Set<String>, of stack: String, after former: ServiceMap,
    in deployment: UInt64? = nil
  ) {
    guard log.level >= .holdsDependents else { return }
    // Any other service neither waits nor is waited for.
    let changed = Set(services.changes(since: former).map(\.key))
    let names = services.keys { name, service in
      name.stack == stack && service.updatedService == nil
        && (service.gate != .open || service.isAwaitedJob || changed.contains(name))
    }
    let owing = possibleHolders.filter { names.contains($0) && holdsDependents($0) }
    // A service that this entry has not touched can only gain something to wait for.
    for name in names where !owing.isEmpty || changed.contains(name) || deployed.contains(name.service) {
      guard var service = services[name] else { continue }
      let old = former[name]
      guard
        old?.gate != .open || old?.specification.template != service.specification.template
          || getsAwaitedRun(name)
      else { continue }
      let isFirst = old?.isJob != service.isJob || old?.gate == .beforeFirstVersion
      var wait = service.wait ?? UpdateWait()
      if deployed.contains(name.service) {
        wait = UpdateWait(deployment: isFirst || mayFollow(name, in: former) ? deployment : nil)
      }
      let awaited = owing.filter { other in
        guard other != name, follows(name, other) else { return false }
        if depends(name, on: other) { return true }
        // No earlier version would serve the command.
        return isFirst ? !mayUse(other, name) : service.hasNewImage
      }
      wait.services = Set(wait.services + awaited.map(\.service)).sorted()
      // `recordUpdateWaits` ends a wait that is over.
      guard !wait.isOver || service.wait != nil else { continue }
      service.wait = wait
      service.gate = isFirst ? .beforeFirstVersion : .beforeUpdate
      services[name] = service
    }
  }

  /// Whether a later service of a deployment may bring a command for this one's update. The label may be new.
  private func mayFollow(_ name: ServiceName, in former: ServiceMap) -> Bool {
    let imageName = former[name]?.imageName
    return services.contains { other, service in
      guard other.stack == name.stack, other != name, service.updatedService == nil else { return false }
      return former[other]?.specification.updateCommands?.before != nil
        || former[other]?.imageName == imageName
    }
  }

  /// A run that was refused or cancelled halfway may not have reached a service with a command. Another version of that
  /// service's image then goes on waiting.
  mutating func end(deployment: UInt64, of stack: String, records: ObjectRecordMap) -> Outcome {
    let waiting = services.keys.filter { $0.stack == stack && services[$0]?.wait?.deployment == deployment }
    let unwritten = services.declared(inStack: stack).filter {
      let record = records[ObjectName.service(ServiceName(stack: stack, service: $0.name)).key]
      return $0.updateCommands?.before != nil
        && (record?.version ?? 0 <= deployment || record?.awaitsWrite == true)
    }
    for name in waiting {
      services.update(name) { service in
        let own = service.specification.template
        let isNew = service.gate == .beforeFirstVersion || service.hasNewImage
        let missed = unwritten.filter {
          isNew && $0.template.imageKey != own.imageKey
            && ImageName($0.template.image).repository == ImageName(own.image).repository
        }
        service.wait = UpdateWait(services: Set((service.wait?.services ?? []) + missed.map(\.name)).sorted())
      }
    }
    return waiting.isEmpty ? .unchanged : .accepted
  }

  /// Opens gates and pauses rollouts by the results of the awaited commands, whichever intent ended those.
  ///
  /// - Parameter gated: the services before their own commands have opened any gate.
  mutating func recordUpdateWaits(since gated: ServiceMap) {
    for name in services.keys(where: { $1.wait != nil && !$1.awaitsOnlyDeployment }) {
      guard var wait = services[name]?.wait else { continue }
      var isMigrated = false
      wait.services.removeAll {
        let other = name.sibling($0)
        guard let awaited = gated[other], follows(name, other) else { return false }
        guard awaited.isAwaitedJob || awaited.specification.updateCommands?.before != nil else { return true }
        // Behind an open gate, a command's success is that of an earlier update.
        let command = awaited.gate == .open ? nil : latestRun(.before, of: other)
        guard (awaitedRun(of: other) ?? command)?.phase == .succeeded else { return false }
        isMigrated = true
        return true
      }
      services.update(name) {
        $0.wait = wait.isOver ? nil : wait
        if isMigrated { $0.noteMigration() }
      }
      // The failure of its own command has paused it.
      guard latestRun(.before, of: name)?.hasFailed != true else { continue }
      let standing = updateWait(of: name)
      let owesOwn = owesCommand(name)
      services.update(name) { service in
        // As with a command of its own, a first version shows a failure as a paused rollout.
        if service.rollout == nil, !service.isJob, !wait.services.isEmpty {
          service.rollout = Rollout(from: service.revision, to: service.revision)
        }
        service.rollout?.phase =
          standing.flatMap { $0.isStuck ? .paused(reason: $0.reason) : nil } ?? .updating
        if !owesOwn { service.openGate() }
      }
    }
  }
}

extension ServiceName {
  func sibling(_ service: String) -> ServiceName { ServiceName(stack: stack, service: service) }
}

extension ServiceState {
  var hasNewImage: Bool {
    guard let former = previousRevision.flatMap(place(of:)) else { return true }
    return revisions[former].template.imageKey != specification.template.imageKey
  }

  /// Whether nothing but the end of a deployment can change the service's wait or its rollout's phase.
  fileprivate var awaitsOnlyDeployment: Bool {
    guard let wait, wait.deployment != nil, wait.services.isEmpty else { return false }
    return rollout?.phase ?? .updating == .updating
  }

  fileprivate var imageName: String { ImageName(specification.template.image).canonical }
}
