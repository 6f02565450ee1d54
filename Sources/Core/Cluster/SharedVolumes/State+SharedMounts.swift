// Which mounts of the services are shared, and what the nodes need for them.

extension SharedVolumeMap {
  /// The template with `Mount.isShared` set on exactly the mounts of the volumes that are in force.
  func marking(_ template: TaskTemplate) -> TaskTemplate {
    var marked = template
    for (place, mount) in template.mounts.enumerated() {
      guard case .volume = mount.kind else { continue }
      let isShared = self[mount.source]?.isInForce ?? false
      if mount.isShared != isShared { marked.mounts[place].isShared = isShared }
    }
    return marked
  }

  func marking(_ service: Service) -> Service {
    var marked = service
    marked.template = marking(service.template)
    return marked
  }

  /// The volumes whose files are in a database.
  public func inDatabase(_ name: String) -> [SharedVolume] {
    values.filter { $0.specification.database == name }
  }
}

extension TaskTemplate {
  /// The sources of the template's shared volumes.
  public var sharedSources: [String] { mounts.filter(\.isShared).map(\.source) }
}

extension Service {
  /// Whether the two services are equal but for `Mount.isShared` and `replicaOrigin`, which no operator has
  /// written.
  func isDeclared(like other: Service?) -> Bool {
    guard let other else { return false }
    let unshared = SharedVolumeMap()
    var own = self
    own.replicaOrigin = other.replicaOrigin
    return own == other || unshared.marking(own) == unshared.marking(other)
  }
}

extension State {
  /// Sharing belongs to the volume, so every revision follows it. A rollback cannot return to the local copy.
  mutating func markSharedMounts(of source: String) {
    let shared = sharedVolumes
    for (name, service) in services
    where service.revisions.contains(where: { $0.template.mounts(anyOf: [source]) }) {
      services.update(name) {
        $0.specification = shared.marking($0.specification)
        for place in $0.revisions.indices {
          $0.revisions[place].template = shared.marking($0.revisions[place].template)
        }
      }
    }
  }

  /// The volume's mount, or nil until the volume's database has an address.
  public func sharedMount(of source: String) -> SharedMount? {
    guard let volume = sharedVolumes[source], !volume.isDeleted, let network, network.isActive,
      let service = databases[volume.specification.database]?.specification.service,
      let address = network.serviceAddresses[ServiceName(stack: volume.stack, service: service.name)]
    else { return nil }
    return SharedMount(id: volume.mountID, address: address.description, store: volume.store)
  }

  /// The sources of the volumes that a node has to mount for its tasks, one-off containers and fills; sorted.
  public func sharedSources(on node: String) -> [String] {
    guard !sharedVolumes.isEmpty else { return [] }
    let own = (tasks.values + oneOffs.values).filter { $0.node == node && !$0.isDone }
    let mounted = own.flatMap { services[$0.service]?.template(of: $0.revision)?.sharedSources ?? [] }
    let filled = sharedVolumes.values.filter { $0.fill?.attempt?.node == node }.map(\.source)
    return Set(mounted + filled).sorted()
  }
}

// MARK: The pass

extension State {
  /// Lets the volumes follow their databases' data, and the databases follow their volumes.
  mutating func followSharedVolumes(isRecovery: Bool) {
    endBrokenFills(isRecovery: isRecovery)
    for volume in sharedVolumes.values {
      guard let database = databases[volume.specification.database] else { continue }
      let data = database.systemIdentifier.map {
        SharedVolume.DataIdentity(systemIdentifier: $0, since: database.lineage.since)
      }
      guard data != volume.data else { continue }
      sharedVolumes.update(volume.source) { $0.data = data }
      if let former = volume.data, !database.continues(former, as: data) { beginGeneration(of: volume) }
    }
    for (name, database) in databases {
      let stores = sharedVolumes.inDatabase(name).map(\.store)
      guard stores != database.specification.fileStores ?? [] else { continue }
      databases.update(name) { $0.specification.fileStores = stores.isEmpty ? nil : stores }
    }
  }

  /// A container cannot change to another mount, so the services of every stack start again.
  private mutating func beginGeneration(of volume: SharedVolume) {
    sharedVolumes.update(volume.source) { [log] in $0.generation = max($0.generation + 1, log.epochFloor) }
    failAttempt(of: volume.source, "the data of its database was replaced meanwhile")
    guard volume.isInForce else { return }
    for name in servicesWithTasks(mounting: volume.source) { stopService(name) }
    setServiceCaches()
  }

  /// Jobs are left out, because a stop does not interrupt them.
  func servicesWithTasks(mounting source: String) -> [ServiceName] {
    let mounting = tasks.values.filter { task in
      guard !task.isDone, !isJob(task.service),
        let template = services[task.service]?.template(of: task.revision)
      else { return false }
      return template.mounts(anyOf: [source])
    }
    return Set(mounting.map(\.service)).sorted()
  }
}

extension Database {
  /// Whether new data has every commit of the former. Only an upgrade changes the data's identity and keeps them all.
  fileprivate func continues(_ former: SharedVolume.DataIdentity, as new: SharedVolume.DataIdentity?) -> Bool
  {
    guard let new, let upgrade else { return false }
    return new.systemIdentifier != former.systemIdentifier && upgrade.phase != .rolledBack
  }
}
