// Keeps `localVolumes` in step with the services and their tasks. A volume gets its home from its search, or else from
// the first task that writes to it. After that only a move, a restore or an operator changes it.

/// The services that mount one volume.
private struct Users: Hashable {
  /// The services that have to run where the volume's data is.
  var followers: [ServiceName] = []
  var writers: [ServiceName] = []

  var hasPinnedWriter: Bool { writers.contains(where: followers.contains) }
}

extension Storage {
  /// Updates the records after an intent that may have changed services, tasks or nodes.
  mutating func recordVolumes(after intent: Intent, isAccepted: Bool) {
    guard log.level >= .locatesVolumes else { return recordServicePins(after: intent) }
    switch intent {
    case .forget(let node) where !nodes.has(node): localVolumes.updateAll { $0.forget(node: node) }
    case .deploy, .edit, .remove, .scale, .assign, .job, .rollout, .release, .rollBack, .rollBackStack,
      .completeRollouts, .advanceJobs, .volume, .oneOff, .label, .endDeployment, .handOver, .adoption:
      break
    default: return
    }
    locateVolumes()
    if log.level >= .searchesVolumes { recordSearches(beginningFor: isAccepted ? intent.searchedStack : nil) }
  }

  mutating func locateVolumes() {
    let before = localVolumes
    let users = volumeUsers
    for (name, users) in users where !users.writers.isEmpty && !localVolumes.has(name) {
      localVolumes[name] = LocalVolume(name: name)
    }
    guard !localVolumes.isEmpty else { return }
    // A move stops the task that a planned home may follow from.
    let moving = volumeMoves.values.filter(\.stopsServices).flatMap(\.storage).map(\.source)
    localVolumes.updateAll { [log] in
      if !moving.contains($0.name) { $0.homes.removeAll { $0.role == .planned } }
      $0.unusedSince = users.has($0.name) ? nil : $0.unusedSince ?? log.index
      if $0.unusedSince != nil { $0.wasSearched = false }
    }
    let placed = placedTasks
    // The written volumes, by the version of a task. The map is looked up only, never iterated.
    var written: [ServiceRevision: Set<String>] = [:]
    for (name, users) in users where !users.writers.isEmpty {
      for writer in users.writers {
        let writing = (placed[writer] ?? []).filter { task in
          let version = ServiceRevision(service: task.service, number: task.revision)
          let names =
            written[version]
            ?? Set(
              services[task.service]?.template(of: task.revision)?.volumeNames(for: writer, writing: true)
                ?? [])
          written[version] = names
          return names.contains(name) && (!task.isDone || localVolumes[name]?.releasedFrom == nil)
        }
        if users.followers.contains(writer) {
          locate(name, ofPinned: writer, tasks: writing)
        } else {
          locate(name, ofReplicas: writer, tasks: writing)
        }
      }
      if !users.hasPinnedWriter { loosenHomes(of: name, writers: users.writers) }
    }
    // The map is looked up only, never iterated.
    let declared = Dictionary(grouping: volumes.values.map(\.specification), by: \.source)
    for name in users.keys { updateEpochs(of: name, declared: declared[name] ?? []) }
    // A volume that is planned on a node may pass that on, through another service.
    var pinned: [ServiceName: String?] = [:]
    while users.count(where: { planHome(of: $0, for: $1, placed, pinned: &pinned) }) > 0 {}
    trimVolumes()
    // Equal maps that share their storage compare in constant time.
    if localVolumes == before { localVolumes = before }
  }

  private var volumeUsers: SortedMap<String, Users> {
    var users = SortedMap<String, Users>()
    for (name, service) in services where service.hasMounts && service.updatedService == nil {
      let declared = Set(service.volumeNames(for: name, writing: true))
      let written = declared.union(volumesWrittenByTasks(of: name, service))
      for volume in written.union(service.volumeNames(for: name)) {
        var known = users[volume] ?? Users()
        // For a host path, `follows` would look through all mounts of the stack for a writer.
        let follows =
          declared.contains(volume) ? service.followsVolumes : volumeHomes.follows(name, volume: volume)
        if follows { known.followers.append(name) }
        if written.contains(volume) { known.writers.append(name) }
        users[volume] = known
      }
    }
    return users
  }

  /// A lost or crashed task is replaced by one of its own revision, even if later deploys have withdrawn that.
  private func volumesWrittenByTasks(of name: ServiceName, _ service: ServiceState) -> [String] {
    guard log.level >= .locatesWithdrawnVolumes, service.revisions.count > 1 else { return [] }
    let outdated = tasks.values.filter { $0.service == name && $0.revision != service.revision && !$0.isDone }
    return Set(outdated.map(\.revision)).sorted().flatMap {
      service.template(of: $0)?.volumeNames(for: name, writing: true) ?? []
    }
  }

  /// Each service's tasks on known nodes, by slot and then by age. Its update commands and one-off containers follow, in
  /// the entry that places them: its first task must find the data that they write. Looked up only, never iterated.
  private var placedTasks: [ServiceName: [DesiredTask]] {
    let all = (tasks.values + oneOffs.values).filter { nodes.has($0.node) }
    let own = all.filter { !isCommand($0) }.sorted { ($0.slot, $0.id) < ($1.slot, $1.id) }
    let commands = all.filter { isCommand($0) && $0.id.placedAt >= log.index }
    return Dictionary(grouping: own + commands) { services.updatedService(of: $0.service) ?? $0.service }
  }

  private func isCommand(_ task: DesiredTask) -> Bool {
    task.isOneOff || services.updatedService(of: task.service) != nil
  }

  // MARK: Homes

  private mutating func locate(_ name: String, ofPinned writer: ServiceName, tasks: [DesiredTask]) {
    let homes = pins.homeNodes(ofVolume: name, for: writer)
    let hosts = tasks.map(\.node)
    guard
      let node = homes.isEmpty
        ? newHome(of: name, for: writer, hosts: hosts) : hosts.first(where: homes.contains)
    else { return }
    localVolumes.update(name) {
      $0.updateHome(on: node) { $0.role = .sole }
      $0.homes.removeAll { $0.role == .spread }
      // The next task of a single replica gets slot 1, whichever slot survived a scale-down.
      $0.slots[.init(service: writer)] = node
      $0.releasedFrom = nil
    }
  }

  /// The node with the best claim to a pinned service's data; nil if none has any.
  private func newHome(of name: String, for writer: ServiceName, hosts: [String]) -> String? {
    guard let volume = localVolumes[name] else { return nil }
    let former = volume.homes.filter { $0.role == .spread }.map(\.node)
    var candidates = hosts.isEmpty ? volume.slots.filter { $0.0.service == writer }.map(\.1) : hosts
    // Replicas that were split keep the copy on the node that their constraints have chosen.
    if services[writer]?.replicaPlacement == .pinned,
      let chosen = candidates.first(where: { services.fits(writer, on: nodes[$0]) })
    {
      return chosen
    }
    if candidates.isEmpty, volume.releasedFrom == nil, !name.hasPrefix("/") {
      // Replicas of other services have written to it.
      candidates = (former + volume.slots.values).filter { services.fits(writer, on: nodes[$0]) }
    }
    guard Set(candidates).count > 1 else { return candidates.first }
    let preferred = former + [pins.pinnedNode(of: writer)].compactMap(\.self)
    return preferred.first(where: candidates.contains) ?? candidates.first
  }

  private mutating func locate(_ name: String, ofReplicas writer: ServiceName, tasks: [DesiredTask]) {
    guard let service = services[writer]?.specification, service.mode != .global,
      var volume = localVolumes[name],
      let first = tasks.first
    else { return }
    let own = tasks.filter { !isCommand($0) }
    // During a takeover the older task of a slot has the data.
    for task in own.reversed() { volume.slots[.init(service: writer, number: task.slot)] = task.node }
    if !volume.slots.has(.init(service: writer)) || service.isSingle && own.count == 1 {
      volume.slots[.init(service: writer)] = first.node
    }
    if volume.homes.isEmpty, volume.releasedFrom == nil, !service.isMovable,
      volumes.backedUp(source: name) != nil
    {
      volume.updateHome(on: first.node) { $0.role = .spread }
    }
    localVolumes[name] = volume
  }

  /// No pinned service writes to the volume any more. A home stays as it is unless one of the writers has used it.
  private mutating func loosenHomes(of name: String, writers: [ServiceName]) {
    let isShared = services.areMovable(writers)
    localVolumes.update(name) { volume in
      let used = volume.slots.filter { writers.contains($0.0.service) }.map(\.1)
      for home in volume.homes where used.contains(home.node) {
        volume.updateHome(on: home.node) { $0.role = .spread }
      }
      if isShared { volume.homes.removeAll { $0.role == .spread } }
      volume.releasedFrom = nil
    }
  }

  /// Plans a new volume on the node of a service that mounts it, if that fits all of them. Returns whether it did.
  ///
  /// - Parameter pinned: the services' pinned nodes, as far as they are known. Each takes a look at all its volumes.
  private mutating func planHome(
    of name: String, for users: Users, _ placed: [ServiceName: [DesiredTask]],
    pinned: inout [ServiceName: String?]
  ) -> Bool {
    guard users.hasPinnedWriter, localVolumes[name]?.homes.isEmpty == true else { return false }
    let hosts = users.followers.compactMap { placed[$0]?.last { !$0.isDone }?.node }
    for user in users.followers where pinned.index(forKey: user) == nil {
      pinned.updateValue(pins.pinnedNode(of: user), forKey: user)
    }
    let candidates = users.followers.compactMap { pinned[$0] ?? nil } + hosts
    guard
      let node = candidates.first(where: { node in
        users.followers.allSatisfy { services.fits($0, on: nodes[node]) }
      })
    else {
      return false
    }
    localVolumes.update(name) { $0.updateHome(on: node) { $0.role = .planned } }
    // A further volume on a service's pinned node leaves the service there.
    for user in users.followers where pinned[user] != node { pinned.removeValue(forKey: user) }
    return true
  }

  /// Data is checked unless it is disposable, temporary, or named with placeholders. That of replicas is taken for a cache unless it
  /// has backups.
  private mutating func updateEpochs(of name: String, declared: [VolumeSpecification]) {
    let hasBackups = declared.contains { $0.backup != nil }
    let isExempt = !declared.isEmpty && !hasBackups || name.contains("{") || (name + "/").hasPrefix("/tmp/")
    localVolumes.update(name) { [log] volume in
      for (place, home) in volume.homes.enumerated() where home.role != .planned {
        if isExempt || home.role == .spread && !hasBackups {
          volume.homes[place] = .init(node: home.node, role: home.role)
        } else if volume.formerBackups?.awaitsRestore == true {
          // Without its `x-backup` nothing holds its services back, so it expects a mark that no directory has.
          let epoch = volume.issueEpoch(atLeast: log.epochFloor)
          volume.homes[place] = .init(node: home.node, role: home.role, epoch: epoch, confirmedEpoch: epoch)
          volume.formerBackups?.awaitsRestore = false
        } else if home.epoch == 0 {
          volume.homes[place].epoch = volume.issueEpoch(atLeast: log.epochFloor)
        }
      }
    }
  }

  // MARK: Limits

  /// Of removed services, a volume remembers so many slots.
  private static let maximumFormerSlots = 100

  private mutating func trimVolumes() {
    for (name, volume) in localVolumes where volume.slots.count > Self.maximumFormerSlots {
      let former = volume.slots.keys.filter { !services.has($0.service) }
      localVolumes.update(name) {
        for slot in former.dropFirst(Self.maximumFormerSlots) { $0.slots[slot] = nil }
      }
    }
    guard localVolumes.count > LocalVolume.maximumUnused else { return }
    let unused = localVolumes.values.compactMap { volume in volume.unusedSince.map { ($0, volume.name) } }
    for (_, name) in unused.sorted(by: <).dropLast(LocalVolume.maximumUnused) { localVolumes[name] = nil }
  }
}
