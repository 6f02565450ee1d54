import Cluster
import Timing

// MARK: Commands around an update

extension Controllers {
  /// Ends a run of `docker stack deploy` whose manager has not: it may have died.
  mutating func endSilentDeployments(_ input: ControllerInput, _ pass: inout ControllerPass) {
    let services = input.state.services
    var seen: [Intent] = []
    for place in services.values.indices {
      guard let deployment = services.values[place].wait?.deployment else { continue }
      let stack = services.keys[place].stack
      let end = Intent.endDeployment(deployment, stack: stack)
      guard !seen.contains(end) else { continue }
      seen.append(end)
      let written = services.keys.filter { $0.stack == stack }.compactMap(input.state.version(ofService:))
        .max()
      if timers.hasHeld(
        .deploymentSilent(deployment, since: written ?? 0), for: UpdateWait.deploymentSilence, &pass)
      {
        pass.propose(end)
      }
    }
  }
}

extension ControllerInput {
  /// A job's service, in the version that may run. An update command is confined to the node that has its service's data.
  func service(ofJob name: ServiceName) -> ServiceState? {
    var service = state.services[name].map { $0.admitted ?? $0 }
    if let owner = state.services.updatedService(of: name), let node = state.pins.pinnedNode(of: owner) {
      service?.specification.placement.constraints.append(
        Constraint(attribute: .id, isEqual: true, value: node))
    }
    return service
  }
}

extension JobPlan {
  /// Why a run must wait for an update, or an update command for anything else; nil if it need not.
  func updateHold(of run: JobRun) -> JobRun.Reason? {
    guard let owner = input.state.services.updatedService(of: name) else {
      if service.isAwaitedJob { return awaitedJobHold }
      // Other runs take the previous version meanwhile.
      guard run.trigger == .deploy || service.gate == .beforeFirstVersion else { return nil }
      return input.state.workloads.updateWait(of: name).map { .other($0.reason) }
    }
    if name == UpdateCommands.Stage.before.job(of: owner), input.state.workloads.awaitsEarlierCommand(owner) {
      return input.state.workloads.updateWait(of: owner).map { .other($0.reason) }
    }
    if run.trigger == .deploy, name == UpdateCommands.Stage.after.job(of: owner), !isRolledOut(owner) {
      return .awaitsRollout
    }
    if let restoreHold { return restoreHold }
    // Both commands of a service may change the same data.
    for other in UpdateCommands.Stage.allCases.map({ $0.job(of: owner) })
    where other != name && input.state.services.updatedService(of: other) != nil {
      if isRunning(other) || input.hasOrphan(of: other, slot: 1) { return "it waits for job \(other)" }
    }
    return databaseHold
  }

  /// The first attempt of an awaited job may be its only one, so it starts when everything that it needs is ready.
  private var awaitedJobHold: JobRun.Reason? {
    let workloads = input.state.workloads
    if let wait = workloads.updateWait(of: name) { return .other(wait.reason) }
    if let hold = restoreHold ?? databaseHold { return hold }
    guard let other = workloads.prerequisites(ofAwaitedJob: name).first(where: { !isReady($0) }) else {
      return nil
    }
    return "it waits for service \(other) to be ready"
  }

  /// Whether a task of the service is ready by its own check, and no update is about to replace that task.
  private func isReady(_ other: ServiceName) -> Bool {
    guard let service = input.state.services[other], input.state.desiredTasks(of: service) > 0 else {
      return true
    }
    if let rollout = service.rollout, rollout.isMoving, !service.isUnderWatch { return false }
    return input.index.tasks(of: other).contains {
      $0.isDone || input.isProven($0, in: service)
    }
  }

  /// A restore would stop a migration, or undo its work.
  private var restoreHold: JobRun.Reason? {
    input.state.isRestoringInPlace(stack: name.stack) ? "it waits for a restore in its stack" : nil
  }

  private var databaseHold: JobRun.Reason? {
    let stack = name.stack
    for (name, database) in input.state.databases where database.stack == stack {
      guard let seen = database.primary.flatMap({ input.database(name, on: $0) }), seen.primary != nil else {
        return "it waits for database \(name)"
      }
      // A migration may need an extension of the same deploy.
      if !seen.isSetUp(for: database.specification), !database.isPaused {
        return "it waits for the extensions and roles of database \(name); see `tercet status`"
      }
    }
    return nil
  }

  private func isRunning(_ job: ServiceName) -> Bool {
    guard let runs = input.state.jobs[job]?.runs else { return false }
    return runs.contains { $0.phase == .running }
  }

  /// Whether this is an update command or an awaited job before any service has run on the volume. A backup's commands would need one.
  func precedesFirstVersion(writing volume: VolumeState) -> Bool {
    let state = input.state
    let source = [volume.specification.source]
    let writers = state.services.users(of: source, writing: true).filter { !state.isJob($0) }
    guard volume.backups.lastGoodBackup == nil else { return false }
    let updated = state.services.updatedService(of: name)
    return writers.contains {
      $0 == updated || state.services[$0]?.wait?.services.contains(name.service) ?? false
    }
      && writers.allSatisfy { state.services[$0]?.gate == .beforeFirstVersion }
  }

  /// Whether this is an update command or an awaited job that has waited for a recovery's data. It has run on that data
  /// before, and this cluster makes no backup until an operator asks, while the service cannot start.
  func followsRecovery(_ run: JobRun, of backups: Backups) -> Bool {
    (input.state.services.updatedService(of: name) != nil || service.isAwaitedJob) && run.trigger == .deploy
      && (backups.isGuest || input.state.isRehearsal) && max(backups.stoppedAt, backups.adoptedAt) > run.index
  }

  /// Whether the new version serves, and no container of an earlier one runs.
  private func isRolledOut(_ owner: ServiceName) -> Bool {
    guard let service = input.state.services[owner], service.gate == .open else { return false }
    let tasks = input.index.tasks(of: owner)
    guard !tasks.contains(where: { input.hasOrphan(of: owner, slot: $0.slot) }) else { return false }
    guard let rollout = service.rollout else {
      return tasks.count { input.isProven($0, in: service) }
        >= input.state.desiredTasks(of: service)
    }
    return !rollout.isMoving && !rollout.isPaused
  }
}
