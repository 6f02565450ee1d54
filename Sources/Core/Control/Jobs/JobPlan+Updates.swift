import Cluster

// MARK: Commands around an update

extension ControllerInput {
  /// A job's service. An update command is confined to the node that has its service's data.
  func service(ofJob name: ServiceName) -> ServiceState? {
    var service = state.services[name]
    if let owner = state.updatedService(of: name), let node = state.pinnedNode(of: owner) {
      service?.specification.placement.constraints.append(
        Constraint(attribute: .id, isEqual: true, value: node))
    }
    return service
  }
}

extension JobPlan {
  /// Why the run of an update command must wait; nil if it need not, and for any other job.
  func updateHold(of run: JobRun) -> JobRun.Reason? {
    guard let owner = input.state.updatedService(of: name) else { return nil }
    if run.trigger == .deploy, name == UpdateCommands.Stage.after.job(of: owner), !isRolledOut(owner) {
      return .awaitsRollout
    }
    // Both commands of a service may change the same data.
    for other in UpdateCommands.Stage.allCases.map({ $0.job(of: owner) })
    where other != name && input.state.updatedService(of: other) != nil {
      let isRunning = input.state.jobs[other]?.runs.contains { $0.phase == .running } == true
      if isRunning || input.hasOrphan(of: other, slot: 1) { return "it waits for job \(other)" }
    }
    let unready = input.state.databases.values.first { database in
      guard database.stack == owner.stack else { return false }
      let seen = database.primary.flatMap { input.database(database.specification.name, on: $0) }
      // A migration may need an extension of the same deploy.
      return seen?.primary == nil || seen?.isSetUp(for: database.specification) != true && !database.isPaused
    }
    return unready.map { "it waits for database \($0.specification.name)" }
  }

  /// Whether this is an update command before any service has run on the volume. A backup's commands would need one.
  func precedesFirstVersion(writing volume: VolumeState) -> Bool {
    let (state, source) = (input.state, [volume.specification.source])
    let writers = state.users(of: source, writing: true).filter { !state.isJob($0) }
    return volume.backups.lastGoodBackup == nil
      && state.updatedService(of: name).map(writers.contains) == true
      && writers.allSatisfy { state.services[$0]?.gate == .beforeFirstVersion }
  }

  /// Whether this is an update command that has waited for a restore from another cluster's backups. Those still hold
  /// the data, and this cluster makes none until an operator asks, while the service cannot start.
  func followsRecovery(_ run: JobRun, of backups: Backups) -> Bool {
    input.state.updatedService(of: name) != nil && run.trigger == .deploy && backups.isGuest
      && backups.stoppedAt > run.index
  }

  /// Whether the new version serves, and no container of an earlier one runs.
  private func isRolledOut(_ owner: ServiceName) -> Bool {
    guard let service = input.state.services[owner], service.gate == .open else { return false }
    let tasks = input.index.tasks(of: owner)
    guard !tasks.contains(where: { input.hasOrphan(of: owner, slot: $0.slot) }) else { return false }
    guard let rollout = service.rollout else {
      return tasks.count { input.standing(of: $0, in: service).isServing }
        >= input.state.desiredTasks(of: service)
    }
    return !rollout.isMoving && !rollout.isPaused
  }
}
