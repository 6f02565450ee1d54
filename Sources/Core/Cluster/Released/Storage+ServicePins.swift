// The rules that kept the records of `ServicePins`. The raise to `FeatureLevel.locatesVolumes` converts them.

extension Storage {
  /// How many removed services the state remembers the nodes of; the oldest are forgotten first.
  private static let maximumUnusedVolumeRecords = 1_000

  private var servicePins: ServicePins {
    ServicePins(
      nodes: nodes, services: services, tasks: tasks, volumeRecords: volumeRecords, isEnforced: true)
  }

  /// The service's first task must find the data that a command writes on this node.
  mutating func recordCommand(of name: ServiceName, on node: String) {
    volumeRecords.update(name) { if $0.slots.isEmpty { $0.slots[1] = node } }
  }

  /// Calls `recordCommand` for each running `tercet.before-update`.
  private mutating func recordUpdateCommands() {
    for name in volumeRecords.keys where services[name]?.gate != .open {
      let job = UpdateCommands.Stage.before.job(of: name)
      guard services.updatedService(of: job) == name, let run = jobs[job]?.runs.last, run.phase == .running,
        let node = run.tasks.first?.node, servicePins.releasedNode(of: name) != node
      else { continue }
      recordCommand(of: name, on: node)
    }
  }

  mutating func recordRelease(of group: [ServiceName], from node: String) {
    for member in group {
      volumeRecords.update(member) {
        $0.binding = .released(from: node)
        $0.slots = SortedMap()
      }
    }
  }

  /// Makes a node the home of these services' data.
  mutating func pin(_ group: [ServiceName], to node: String) {
    for member in group {
      let needsPin = services[member]?.needsPin ?? true
      volumeRecords.update(member) {
        $0.binding = needsPin ? .pinned(node) : .unbound
        $0.slots = SortedMap()
        $0.slots[1] = node
      }
    }
  }

  /// Returns whether the services have a new node.
  mutating func movePins(toRestored volume: VolumeState, by run: BackupRun, time: Int64) -> Bool {
    let name = volume.name
    let group = group(of: volume)
    let writers = services.users(of: [volume.specification.source], writing: true)
    let old = dataNodes(ofVolume: volume.specification.source)
    let isShared = services.areMovable(writers)
    guard !old.contains(run.node) || old.count > 1, nodes.has(run.node) else { return false }
    let storage = mounts(named: pins.storageNames(of: group, on: nil), of: group)
    for node in old where node != run.node && !isShared {
      addStaleCopy(of: storage, on: node, token: run.token)
    }
    pin(group, to: run.node)
    for other in volumes.values
    where !old.isEmpty && !isShared && other.name != name && other.specification.backup != nil
      && storage.contains(where: { $0.source == other.specification.source })
    {
      volumes.update(other.name) {
        $0.backups.end(BackupOutcome(.failed, "its services left the node meanwhile"), time: time)
        $0.awaitsRestore = true
      }
    }
    return true
  }

  /// Updates the records after an intent that may have changed services, tasks or nodes.
  mutating func recordServicePins(after intent: Intent) {
    guard log.level >= .pinsVolumes else { return }
    recordUpdateCommands()
    switch intent {
    case .forget(let node) where !nodes.has(node): forgetVolumes(on: node)
    case .deploy, .edit, .remove, .scale, .assign, .job, .rollout, .release, .rollBack: break
    default: return
    }
    recordServicePins()
  }

  /// Brings the records in line with the services and their tasks.
  mutating func recordServicePins() {
    var users = SortedMap<ServiceName, [DesiredTask]>()
    for (name, service) in services where service.hasLocalVolumes { users[name] = [] }
    for (name, record) in volumeRecords where record.unusedSince == nil && !users.has(name) {
      volumeRecords.update(name) { $0.unusedSince = log.index }
    }
    if !users.isEmpty { for task in tasks.values { users.update(task.service) { $0.append(task) } } }
    for (name, own) in users {
      guard let service = services[name] else { continue }
      let record = currentRecord(of: name, service, tasks: own)
      if volumeRecords[name] != record { volumeRecords[name] = record }
    }
    // A service that inherits a node may pass it on through another of its volumes.
    while users.keys.contains(where: { inheritPin($0) }) {}
    trimVolumeRecords()
  }

  private func currentRecord(of name: ServiceName, _ service: ServiceState, tasks own: [DesiredTask])
    -> VolumeRecord
  {
    var record = volumeRecords[name] ?? VolumeRecord(service: name)
    record.volumes = service.localVolumes
    record.unusedSince = nil
    let tasks = servicePins.tasksWithData(of: name, among: own).filter {
      !$0.isDone || record.binding != .released(from: $0.node)
    }
    // During a takeover the older task of a slot has the data.
    for task in tasks.reversed() { record.slots[task.slot] = task.node }
    // The next task of a single replica gets slot 1, whichever slot survived a scale-down.
    if service.specification.isSingle, tasks.count == 1, record.pinnedNode != nil || !service.needsPin {
      record.slots[1] = tasks[0].node
    }
    let candidates = tasks.map(\.node) + record.slots.values.prefix(1)
    record.binding = Self.binding(after: record.binding, of: service.specification, candidates: candidates)
    return record
  }

  /// - Parameter candidates: the nodes that have recent data of the service, the best first.
  private static func binding(
    after old: VolumeRecord.Binding, of service: Service, candidates: [String]
  ) -> VolumeRecord.Binding {
    guard !service.isMovable else { return .unbound }
    switch (old, service.isSingle) {
    case (.pinned, true): return old
    case (.scaledOut(let node), true) where candidates.isEmpty || candidates.contains(node):
      return .pinned(node)
    case (_, true): return candidates.first.map { .pinned($0) } ?? old
    case (.pinned(let node), false), (.scaledOut(let node), false): return .scaledOut(from: node)
    case (_, false): return .unbound
    }
  }

  /// Pins a service without data of its own to the node where another service has written one of its volumes.
  /// Constraints that exclude that node ask for a separate copy. Returns whether it pinned the service.
  private mutating func inheritPin(_ name: ServiceName) -> Bool {
    guard let own = volumeRecords[name], own.pinnedNode == nil, let service = services[name], service.needsPin
    else { return false }
    let holders = volumeRecords.values.filter { other in
      guard let node = other.pinnedNode, other.volumes.sharesVolume(with: own.volumes) else { return false }
      return nodes[node]?.satisfies(service.specification.placement.constraints) == true
    }
    guard let latest = holders.max(by: { ($0.unusedSince ?? .max) < ($1.unusedSince ?? .max) }) else {
      return false
    }
    volumeRecords.update(name) { $0.binding = latest.binding }
    return true
  }

  private mutating func forgetVolumes(on node: String) {
    volumeRecords.updateAll { record in
      if record.binding.node == node { record.binding = .unbound }
      record.slots.removeAll { $1 == node }
    }
  }

  private mutating func trimVolumeRecords() {
    guard volumeRecords.count > Self.maximumUnusedVolumeRecords else { return }
    let unused = volumeRecords.values.compactMap { record in record.unusedSince.map { ($0, record.service) } }
    for (_, name) in unused.sorted(by: <).dropLast(Self.maximumUnusedVolumeRecords) {
      volumeRecords[name] = nil
    }
  }

  /// Converts the services' records into those of their volumes, so that every running service stays where it is.
  mutating func adoptServicePins() {
    recordUpdateCommands()
    let used = volumeRecords.values.filter {
      $0.unusedSince == nil && services.updatedService(of: $0.service) == nil
    }
    let unused = volumeRecords.values.filter { $0.unusedSince != nil }
    let newestFirst = unused.sorted { ($0.unusedSince ?? 0, $0.service) > ($1.unusedSince ?? 0, $1.service) }
    for record in used.filter({ !jobs.has($0.service) }) + used.filter({ jobs.has($0.service) }) + newestFirst
    {
      for source in record.volumes { adopt(Mount.volumeName(of: source, for: record.service), from: record) }
    }
    volumeRecords = SortedMap()
  }

  private mutating func adopt(_ name: String, from record: VolumeRecord) {
    var volume = localVolumes[name] ?? LocalVolume(name: name)
    if !localVolumes.has(name) { volume.unusedSince = record.unusedSince }
    // A job or a removed service on another node than the volume's services has not seen their data.
    let hasOwnData =
      record.unusedSince == nil
      ? !jobs.has(record.service) || volumeHomes.homeNodes(ofVolume: name, for: record.service).isEmpty
      : volume.homes.isEmpty
    for (number, node) in record.slots { volume.slots[.init(service: record.service, number: number)] = node }
    switch record.binding {
    case .pinned(let node) where hasOwnData:
      let epoch = name.contains("{") ? 0 : volume.issueEpoch(atLeast: log.epochFloor)
      volume.updateHome(on: node) {
        $0.role = .sole
        $0.epoch = epoch
      }
      volume.slots[.init(service: record.service)] = node
    case .scaledOut(let node) where volume.homes.isEmpty: volume.updateHome(on: node) { $0.role = .spread }
    case .released(let node) where volume.homes.isEmpty: volume.releasedFrom = node
    case .pinned, .scaledOut, .released, .unbound: break
    }
    localVolumes[name] = volume
  }
}
