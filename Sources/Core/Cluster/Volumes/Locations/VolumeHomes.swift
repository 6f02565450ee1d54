/// A pin is not stored. It follows from the homes of the volumes that a service mounts.
struct VolumeHomes: VolumePins {
  let nodes: NodeMap
  let services: ServiceMap
  let tasks: TaskMap
  let localVolumes: LocalVolumeMap
  var isEnforced: Bool { true }

  func pinnedNode(of name: ServiceName, revision: UInt64?) -> String? {
    guard let service = services[name] else { return nil }
    let homes = homeNodes(for: name, running: service.template(of: revision ?? service.revision))
    guard let first = homes.first else { return nil }
    let common = first.filter { node in homes.allSatisfy { $0.contains(node) } }
    guard common.count > 1 else { return common.first ?? first.first }
    return tasks.values.last { $0.service == name && common.contains($0.node) }?.node ?? common[0]
  }

  /// For each volume of the template that has a home, the nodes on which the service finds it. A single replica's version
  /// without any stays with the other version of its rollout, so that the new volumes join the old ones.
  private func homeNodes(for name: ServiceName, running template: TaskTemplate?) -> [[String]] {
    guard !localVolumes.isEmpty, let service = services[name], service.followsVolumes else {
      return []
    }
    let others = service.specification.isSingle ? service.liveTemplates : []
    for template in [template].compactMap(\.self) + others {
      let homes = template.volumeNames(for: name).map { homeNodes(ofVolume: $0, for: name) }.filter {
        !$0.isEmpty
      }
      if !homes.isEmpty { return homes }
    }
    return []
  }

  func homeNodes(ofVolume name: String, for user: ServiceName) -> [String] {
    guard let volume = localVolumes[name], !volume.homes.isEmpty, follows(user, volume: name) else {
      return []
    }
    let homes = volume.homes.filter { $0.role != .spread }.map(\.node)
    if let own = volume.slots[.init(service: user)], homes.contains(own) { return [own] }
    let fitting = homes.filter { services.fits(user, on: nodes[$0]) }
    // Every machine has its own host paths, so a constraint chooses among them.
    guard fitting.isEmpty, !name.hasPrefix("/") else { return fitting }
    // The service gets a copy of its own only if no node could serve both it and the writers. Otherwise it
    // waits for a move.
    return homes.filter { home in
      volume.slots.allSatisfy { slot, node in
        let template = services[slot.service]?.specification.template
        return node != home || template?.volumeNames(for: slot.service, writing: true).contains(name) != true
          || nodes.keys.contains {
            services.fits(user, on: nodes[$0]) && services.fits(slot.service, on: nodes[$0])
          }
      }
    }
  }

  /// The node with a volume's data, if the service's current version mounts the volume and gets a copy of its own.
  func missedHome(ofVolume name: String, for user: ServiceName) -> String? {
    guard services[user]?.specification.template.volumeNames(for: user).contains(name) == true,
      follows(user, volume: name), homeNodes(ofVolume: name, for: user).isEmpty
    else { return nil }
    return localVolumes[name]?.homes.first { $0.role != .spread }?.node
  }

  /// The services that would share the volume with this one, if any node fitted both. Unlike `missedHome`, it does not
  /// depend on where a writer has run. Two services that have both written to it keep the data that they have.
  func usersKeptApart(from user: ServiceName, volume name: String) -> [ServiceName] {
    func mounts(_ service: ServiceName, writing: Bool) -> Bool {
      services[service]?.specification.template.volumeNames(for: service, writing: writing).contains(name)
        == true
    }
    func hasWritten(_ service: ServiceName) -> Bool {
      guard let volume = localVolumes[name] else { return false }
      return volume.slots.has(.init(service: service))
    }
    guard mounts(user, writing: false), follows(user, volume: name) else { return [] }
    return services.keys.filter { other in
      guard other != user, services.updatedService(of: other) == nil, mounts(other, writing: false),
        follows(other, volume: name), mounts(user, writing: true) || mounts(other, writing: true),
        !hasWritten(user) || !hasWritten(other)
      else { return false }
      return !nodes.values.contains { services.fits(user, on: $0) && services.fits(other, on: $0) }
    }
  }

  /// Whether a service that mounts the volume has to run where its data is. Every machine has its own `/var/log`, so a host
  /// path that only other stacks write to is not taken for the service's data.
  func follows(_ user: ServiceName, volume name: String) -> Bool {
    guard services[user]?.followsVolumes == true else { return false }
    return !name.hasPrefix("/") || localVolumes[name]?.slots.has(.init(service: user)) == true
      || services.contains { $0.stack == user.stack && $1.volumeNames(for: $0, writing: true).contains(name) }
  }

  func hasData(for name: ServiceName, revision: UInt64, on node: String) -> Bool {
    let owner = services.updatedService(of: name) ?? name
    return pinnedNode(of: name, revision: revision) ?? node == node && excludedHome(of: owner) == nil
      && homeNodes(for: owner, running: services[name]?.template(of: revision)).allSatisfy {
        $0.contains(node)
      }
  }

  /// A constraint must not take replicas that are not pinned away from data that is worth a backup.
  private func excludedHome(of name: ServiceName) -> (volume: String, node: String)? {
    guard services[name]?.specification.placement.constraints.isEmpty == false else { return nil }
    for volume in volumes(of: name) {
      for home in volume.homes
      where home.role == .spread && home.epoch > 0 && !services.fits(name, on: nodes[home.node]) {
        if volume.slots.contains(where: { $0.service == name && $1 == home.node }) {
          return (volume.name, home.node)
        }
      }
    }
    return nil
  }

  func volumeSplit(of name: ServiceName) -> String? {
    if let (volume, node) = excludedHome(of: name) {
      return
        "its constraints exclude node \(node), which has \(volume); scale it to 1 and run `tercet move \(name) NODE`"
    }
    guard let service = services[name], let node = pinnedNode(of: name),
      !hasData(for: name, revision: service.revision, on: node)
    else { return nil }
    let places = service.volumeNames(for: name).compactMap { volume in
      homeNodes(ofVolume: volume, for: name).first.map { "\(volume) on \($0)" }
    }
    return "its volumes are on different nodes (\(places.joined(separator: ", "))); "
      + "`tercet move \(name) NODE` brings them together"
  }

  func pinningVolumes(of name: ServiceName) -> [String] {
    let mounts = services[name]?.liveTemplates.flatMap(\.mounts).filter(\.isLocalStorage) ?? []
    let pinning = mounts.filter {
      !$0.isReadOnly || !homeNodes(ofVolume: $0.volumeName(for: name), for: name).isEmpty
    }
    return Set(pinning.map(\.storageName)).sorted()
  }

  func previousNode(of name: ServiceName, slot: Int) -> String? {
    volumes(of: name).lazy.compactMap { $0.slots[.init(service: name, number: slot)] }.first
  }

  func releasedNode(of name: ServiceName) -> String? {
    volumes(of: name).lazy.compactMap(\.releasedFrom).first
  }

  func formerWriters(besides name: ServiceName) -> [ServiceName] {
    volumes(of: name).flatMap(\.slots.keys).map(\.service).filter { !services.has($0) }
  }

  private func volumes(of name: ServiceName) -> [LocalVolume] {
    localVolumes.isEmpty ? [] : services[name]?.volumeNames(for: name).compactMap { localVolumes[$0] } ?? []
  }

  // MARK: Groups

  func pinGroup(of name: ServiceName, on node: String?) -> [ServiceName] {
    let node = node ?? pinnedNode(of: name)
    var group = [name]
    var shared = Set(storageNames(of: [name], on: node))
    guard !shared.isEmpty else { return group }
    var others = services.keys.filter { $0 != name }.map {
      (name: $0, volumes: storageNames(of: [$0], on: node))
    }
    while let next = others.firstIndex(where: { !shared.isDisjoint(with: $0.volumes) }) {
      let other = others.remove(at: next)
      group.append(other.name)
      shared.formUnion(other.volumes)
    }
    return group.sorted()
  }

  func storageNames(of group: [ServiceName], on node: String?) -> [String] {
    let names = group.flatMap { member -> [String] in
      guard services[member]?.followsVolumes == true else { return [] }
      return volumes(of: member).map(\.name).filter {
        node.map(homeNodes(ofVolume: $0, for: member).contains) ?? follows(member, volume: $0)
      }
    }
    return Set(names).sorted()
  }
}
