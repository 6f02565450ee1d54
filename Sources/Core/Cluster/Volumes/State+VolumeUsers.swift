import Raft

// MARK: Who uses a volume, and where

extension State {
  /// The services of all stacks that mount one of these volumes or host paths.
  public func users(of names: [String], writing: Bool = false) -> [ServiceName] {
    services.keys.filter { name in services[name]?.mounts(anyOf: names, writing: writing) == true }
  }

  /// The nodes on which the volume's writers have their data, sorted. Jobs count only if nothing else writes.
  public func dataNodes(ofVolume source: String) -> [String] {
    let writers = users(of: [source], writing: true)
    let steady = writers.filter { !isJob($0) }
    var found: Set<String> = []
    for name in steady.isEmpty ? writers : steady {
      if let pinned = pinnedNode(of: name) {
        let homes = homeNodes(ofVolume: source, for: name)
        found.insert(homes.contains(pinned) ? pinned : homes.first ?? pinned)
        continue
      }
      let hosts = tasks(of: name).filter { !$0.isDone }.map(\.node)
      found.formUnion(hosts.isEmpty ? [previousNode(of: name, slot: 1)].compactMap(\.self) : hosts)
    }
    return found.sorted()
  }

  /// The declaration with `x-backup` for a volume's name in Docker.
  public func backedUpVolume(source: String) -> VolumeState? {
    volumes.values.first { $0.specification.source == source && $0.specification.backup != nil }
  }

  func isMoving(volume source: String) -> Bool {
    volumeMoves.values.contains { $0.isTransferring && $0.storage.contains { $0.source == source } }
  }

  /// The node that backs the volume up; nil if no node has its data, or several have copies of their own.
  public func holder(of volume: VolumeState) -> String? {
    let found = dataNodes(ofVolume: volume.specification.source)
    guard found.count > 1 else { return found.first }
    // The label says that all nodes see the same files.
    let writers = users(of: [volume.specification.source], writing: true)
    guard writers.allSatisfy({ services[$0]?.specification.isMovable == true }) else { return nil }
    return found.first { nodes[$0]?.health == .ready } ?? found.first
  }

  /// Why the volume gets no backup until an operator acts; nil if nothing but a lost node keeps it from one.
  public func backupObstacle(of volume: VolumeState) -> String? {
    let source = volume.specification.source
    guard !users(of: [source], writing: true).isEmpty else { return "no service writes to it" }
    if let node = holder(of: volume) {
      return nodes[node]?.health == .ready ? obstacle(toStoppingWritersOf: volume, on: node) : nil
    }
    let found = dataNodes(ofVolume: source)
    guard found.count > 1 else { return nil }
    return
      "the nodes \(found.joined(separator: ", ")) each have their own copy; keep its services on one node, "
      + "or label them `\(Service.movableLabel)` if the directory is shared"
  }

  /// The best node for the data of these services, besides the one that has it now; nil if none fits them all.
  public func newNode(for group: [ServiceName], besides old: String?) -> String? {
    let fitting = nodes.values.filter {
      $0.name != old && evacuation(of: $0.name) == nil && misfit(of: $0.name, for: group) == nil
    }
    // During a recovery no service has a task yet.
    let waiting = services.keys.filter { tasks(of: $0).isEmpty }.compactMap { pinnedNode(of: $0) }
    func load(_ node: String) -> Int { tasks(on: node).count + waiting.count { $0 == node } }
    return fitting.map { (load($0.name), $0.name) }.min { $0 < $1 }?.1
  }

  /// The services that have to be on the volume's node.
  public func group(of volume: VolumeState) -> [ServiceName] {
    Set(users(of: [volume.specification.source], writing: true).flatMap { pinGroup(of: $0) }).sorted()
  }

  /// Why the writers could not start again after a backup's stop; nil if they could, or the backup has none.
  public func obstacle(toStoppingWritersOf volume: VolumeState, on node: String) -> String? {
    guard volume.specification.procedure.stops else { return nil }
    return misfit(of: node, for: group(of: volume)).map {
      "its services could not start again after the stop: \($0)"
    }
  }

  /// Why a node cannot become the home of these services; nil if it can.
  ///
  /// - Parameter isReturn: they were stopped there, so a drain is no obstacle.
  func misfit(of name: String, for group: [ServiceName], isReturn: Bool = false) -> String? {
    guard let node = nodes[name] else { return "there is no node \(name)" }
    guard node.takesTasks || isReturn && group.contains(where: { takesTask(of: $0, on: name) }) else {
      return "node \(name) is lost, is drained or runs no containers"
    }
    for member in group {
      let constraints = services[member]?.specification.placement.constraints ?? []
      guard let constraint = constraints.first(where: { !node.satisfies([$0]) }) else { continue }
      return "node \(name) does not fit \(constraint) of \(member); deploy another constraint first"
    }
    let written = featureLevel >= .locatesVolumes ? group.flatMap { services[$0]?.localVolumes ?? [] } : []
    guard hasStaleCopy(on: name, of: storageNames(of: group, on: nil) + written) else { return nil }
    return "node \(name) has not set its old data aside yet; see `tercet status`"
  }

  /// The storage as the services define it.
  func storage(named names: [String], of group: [ServiceName]) -> [Mount] {
    let templates = group.compactMap { services[$0] }.flatMap {
      [$0.specification.template] + $0.revisions.reversed().map(\.template)
    }
    let mounts = templates.flatMap(\.mounts).filter { $0.kind != .temporary }
    return names.map { name in
      mounts.first { $0.storageName == name }?.storage
        ?? Mount(storageNamed: name)
    }
  }

  func storage(of volume: VolumeState) -> Mount {
    let source = volume.specification.source
    let mounts = users(of: [source], writing: true).flatMap {
      services[$0]?.specification.template.mounts ?? []
    }
    return mounts.first { $0.kind != .temporary && $0.source == source }?.storage
      ?? Mount(kind: .volume(driverOptions: []), source: source, target: "")
  }

  /// The service in which the volume's commands run.
  func commandService(of volume: VolumeState) -> ServiceName? {
    if let named = volume.specification.procedure.service {
      let name = ServiceName(stack: volume.stack, service: named)
      return services.has(name) ? name : nil
    }
    return users(of: [volume.specification.source], writing: true).first {
      $0.stack == volume.stack && !isJob($0)
    }
  }

  public func hasStaleCopy(on node: String, of names: [String]) -> Bool {
    staleCopies.values.contains { $0.node == node && $0.storage.contains { names.contains($0.source) } }
  }

  /// Whether a task would mount data that its node has yet to set aside.
  public func mountsStaleCopy(_ template: TaskTemplate, on node: String) -> Bool {
    !staleCopies.isEmpty && hasStaleCopy(on: node, of: template.mounts.map(\.storageName))
  }
}

// MARK: Services that may not run

extension State {
  /// Why no task of the service's current version may start; nil if one may. The text does not change while the cause lasts.
  public func volumeHold(on name: ServiceName) -> String? { volumeStop(of: name) ?? volumeSplit(of: name) }

  /// Why the service's running tasks have to end too, and no version may start.
  public func volumeStop(of name: ServiceName) -> String? {
    if heldStacks.contains(name.stack) { return "its stack is stopped for a restore" }
    guard mayHoldServices, let service = services[name] else { return nil }
    for (moved, move) in volumeMoves
    where move.stopsServices && service.mounts(anyOf: move.storage.map(\.source)) {
      return "the data of \(moved) is moving to node \(move.to)"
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
      let isStopped =
        run.phase.keepsServicesStopped && service.mounts(anyOf: source, writing: true)
      if isStopped || excludes(name, from: volume) { return "volume \(volume.name) is being backed up" }
    }
    return nil
  }

  /// Whether the service stays down until its volumes are restored or brought together, or its stack is resumed.
  public func awaitsOperator(_ name: ServiceName) -> Bool {
    heldStacks.contains(name.stack) || volumeSplit(of: name) != nil
      || volumes.values.contains {
        $0.awaitsRestore && services[name]?.mounts(anyOf: [$0.specification.source]) == true
      }
  }

  private var mayHoldServices: Bool {
    volumeMoves.values.contains(where: \.stopsServices)
      || volumes.values.contains { $0.awaitsRestore || $0.backups.run != nil }
  }

  /// Packing a ZODB deletes blobs that the copied FileStorage still refers to.
  private func excludes(_ name: ServiceName, from volume: VolumeState) -> Bool {
    guard name.stack == volume.stack, isJob(name), let template = services[name]?.specification.template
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
    let running = tasks.values.filter { !$0.isDone && isJob($0.service) } + oneOffs.values
    return running.first { task in
      services[task.service]?.mounts(anyOf: names, writing: writing) == true
    }?
    .service
  }

  /// Ends the tasks of the services that are held.
  mutating func stopHeldServices(at index: Index) {
    for name in services.keys where !isJob(name) && volumeStop(of: name) != nil {
      stopService(name, at: index)
    }
    setServiceCaches(at: index)
  }

  /// Its containers do not serve on as orphans either.
  mutating func stopService(_ name: ServiceName, at index: Index) {
    vacate { $0.service == name }
    services.update(name) { $0.stoppedAt = index }
  }

  mutating func addStaleCopy(of storage: [Mount], on node: String, token: String) {
    let copy = StaleCopy(token: token, node: node, storage: storage)
    if staleCopies.count >= StaleCopy.maximumCount,
      let forgotten = staleCopies.values.first(where: { !nodes.has($0.node) })
    {
      staleCopies[forgotten.stepID] = nil
    }
    staleCopies[copy.stepID] = copy
  }
}

extension ServiceState {
  /// During an update, tasks of the previous revision count too.
  func mounts(anyOf names: [String], writing: Bool = false) -> Bool {
    if specification.template.mounts(anyOf: names, writing: writing) { return true }
    guard let rollout, rollout.isMoving || rollout.isPaused else { return false }
    return template(of: rollout.from)?.mounts(anyOf: names, writing: writing) == true
  }
}
