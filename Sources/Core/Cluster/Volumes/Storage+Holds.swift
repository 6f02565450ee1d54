// The services that may not run because of work on their volumes.

extension Storage {
  /// Why no task of the service's current version may start; nil if one may. The text does not change while the cause lasts.
  public func volumeHold(on name: ServiceName) -> String? {
    volumeStop(of: name) ?? pins.volumeSplit(of: name)
  }

  /// Why the service's running tasks have to end too, and no version may start.
  public func volumeStop(of name: ServiceName) -> String? {
    if heldStacks.contains(name.stack) { return "its stack is stopped for a restore" }
    guard mayHoldServices, let service = services[name] else { return nil }
    for (moved, move) in volumeMoves
    where move.stopsServices && service.mounts(anyOf: move.storage.map(\.source)) {
      return "the data of \(moved) is moving to node \(move.to)"
    }
    for volume in sharedVolumes.values where volume.stopsServices && service.mounts(anyOf: [volume.source]) {
      return "the files of volume \(volume.source) are moving into its database"
    }
    for volume in volumes.values {
      let source = [volume.specification.source]
      if volume.awaitsRestore, service.mounts(anyOf: source) {
        return "volume \(volume.name) awaits a restore"
      }
      if volume.isBeingReplaced, volume.stack == name.stack || service.mounts(anyOf: source) {
        return "volume \(volume.name) is being restored"
      }
      guard let run = volume.backups.run, run.request.kind == .backup, run.phase != .finishing else {
        continue
      }
      let isStopped = run.phase.keepsServicesStopped && service.mounts(anyOf: source, writing: true)
      if isStopped || excludes(name, from: volume) { return "volume \(volume.name) is being backed up" }
    }
    return nil
  }

  /// Whether the service stays down until its volumes are restored or brought together, or its stack is resumed.
  public func awaitsOperator(_ name: ServiceName) -> Bool {
    heldStacks.contains(name.stack) || pins.volumeSplit(of: name) != nil
      || volumes.values.contains {
        $0.awaitsRestore && services[name]?.mounts(anyOf: [$0.specification.source]) == true
      }
  }

  private var mayHoldServices: Bool {
    volumeMoves.values.contains(where: \.stopsServices)
      || sharedVolumes.values.contains(where: \.stopsServices)
      || volumes.values.contains { $0.awaitsRestore || $0.backups.run != nil }
  }

  /// Packing a ZODB deletes blobs that the copied FileStorage still refers to.
  private func excludes(_ name: ServiceName, from volume: VolumeState) -> Bool {
    guard name.stack == volume.stack, jobs.has(name), let template = services[name]?.specification.template
    else { return false }
    let procedure = volume.specification.procedure
    if procedure.excludedJobs.contains(name.service) { return true }
    guard procedure.profile == .zodb || procedure.database != nil else { return false }
    return ([name.service] + (template.entrypoint ?? []) + (template.command ?? [])).contains { text in
      text.lowercased().split { !$0.isLetter }.contains { $0.hasSuffix("pack") || $0 == "packing" }
    }
  }

  /// The running job that a backup has to wait for; nil if there is none.
  public func runningExcludedJob(of volume: VolumeState) -> ServiceName? {
    tasks.values.first { !$0.isDone && excludes($0.service, from: volume) }?.service
  }

  /// A job's task or a one-off container that uses the storage. A stop waits for its end, and does not interrupt it.
  public func runningCommand(on names: [String], writing: Bool = false) -> ServiceName? {
    let running = tasks.values.filter { !$0.isDone && jobs.has($0.service) } + oneOffs.values
    return running.first { task in
      services[task.service]?.mounts(anyOf: names, writing: writing) == true
    }?
    .service
  }
}
