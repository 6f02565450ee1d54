import Raft

// Below `FeatureLevel.locatesVolumes` the state records a pin for each service. The entries of released logs must
// replay to the same state, so these rules stay as they are. The entry that raises the level converts the records.

extension PlanningState {
  /// The only node that may run the service, because its data is there; nil if any node may.
  func recordedPin(of name: ServiceName) -> String? {
    guard featureLevel >= .pinsVolumes else {
      // Nothing can be recorded until an upgrade is complete, and managers restart during one.
      return services[name]?.needsPin == true
        ? tasksWithData(of: name, among: tasks.values.filter { $0.service == name }).first?.node : nil
    }
    return volumeRecords[name].flatMap { $0.unusedSince == nil ? $0.pinnedNode : nil }
  }

  /// The tasks on known nodes that mount a local volume, by slot and then by age.
  ///
  /// - Parameter own: the service's tasks.
  fileprivate func tasksWithData(of name: ServiceName, among own: [Task]) -> [Task] {
    let revisions = services[name]?.revisions.filter { $0.template.hasLocalVolumes }.map(\.number) ?? []
    return own.filter { revisions.contains($0.revision) && nodes.has($0.node) }
      .sorted { ($0.slot, $0.id) < ($1.slot, $1.id) }
  }
}

extension State {
  /// How many removed services the state remembers the nodes of; the oldest are forgotten first.
  private static let maximumUnusedVolumeRecords = 1_000

  /// The service and all that share a volume with it on its node, directly or through others, removed ones included.
  /// They are released together.
  func recordedPinGroup(of name: ServiceName) -> [ServiceName] {
    guard let first = volumeRecords[name], let node = first.pinnedNode else { return [name] }
    var others = volumeRecords.values.filter { $0.pinnedNode == node && $0.service != name }
    var (group, volumes) = ([name], first.volumes)
    while let next = others.firstIndex(where: { $0.volumes.sharesVolume(with: volumes) }) {
      let record = others.remove(at: next)
      group.append(record.service)
      volumes += record.volumes.filter { !volumes.contains($0) }
    }
    return group.sorted()
  }
}

// MARK: Applying intents

extension State {
  mutating func recordRelease(of group: [ServiceName], from node: String) {
    for member in group {
      volumeRecords.update(member) { ($0.binding, $0.slots) = (.released(from: node), SortedMap()) }
    }
  }

  /// Makes a node the home of these services' data.
  mutating func pin(_ group: [ServiceName], to node: String) {
    for member in group {
      let needsPin = services[member]?.needsPin ?? true
      volumeRecords.update(member) {
        ($0.binding, $0.slots) = (needsPin ? .pinned(node) : .unbound, SortedMap())
        $0.slots[1] = node
      }
    }
  }

  mutating func movePins(toRestored volume: VolumeState, by run: BackupRun, time: Int64, at index: Index) {
    let (name, group) = (volume.name, group(of: volume))
    let writers = users(of: [volume.specification.source], writing: true)
    let old = dataNodes(ofVolume: volume.specification.source)
    let isShared = writers.allSatisfy { services[$0]?.specification.isMovable == true }
    if !old.contains(run.node) || old.count > 1, nodes.has(run.node) {
      let storage = storage(named: storageNames(of: group, on: nil), of: group)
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
      stopHeldServices(at: index)
    }
  }

  /// Updates the records after an intent that may have changed services, tasks or nodes.
  mutating func recordServicePins(after intent: Intent, at index: Index) {
    guard featureLevel >= .pinsVolumes else { return }
    switch intent {
    case .forget(let node) where !nodes.has(node): forgetVolumes(on: node)
    case .deploy, .edit, .remove, .scale, .assign, .job, .rollout, .release, .raise, .rollBack: break
    default: return
    }
    var users = SortedMap<ServiceName, [Task]>()
    for (name, service) in services where service.hasLocalVolumes { users[name] = [] }
    for (name, record) in volumeRecords where record.unusedSince == nil && !users.has(name) {
      volumeRecords.update(name) { $0.unusedSince = index }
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

  private func currentRecord(of name: ServiceName, _ service: ServiceState, tasks own: [Task]) -> VolumeRecord
  {
    var record = volumeRecords[name] ?? VolumeRecord(service: name)
    (record.volumes, record.unusedSince) = (service.localVolumes, nil)
    let tasks = tasksWithData(of: name, among: own).filter {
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
}
