import Raft

// A pin is not stored. It follows from the homes of the volumes that a service mounts.

extension PlanningState {
  /// The only node that may run the service, because its data is there; nil if any node may. If its volumes are on
  /// different nodes, it is the first one's.
  ///
  /// - Parameter revision: nil for the current one.
  public func pinnedNode(of name: ServiceName, revision: UInt64? = nil) -> String? {
    guard featureLevel >= .locatesVolumes else { return recordedPin(of: name) }
    guard let service = services[name] else { return nil }
    let homes = homeNodes(for: name, running: service.template(of: revision ?? service.revision))
    guard let first = homes.first else { return nil }
    let common = first.filter { node in homes.allSatisfy { $0.contains(node) } }
    guard common.count > 1 else { return common.first ?? first.first }
    return tasks.values.last { $0.service == name && common.contains($0.node) }?.node ?? common[0]
  }

  /// For each volume of the template that has a home, the nodes on which the service finds it. A version without any stays
  /// with the other version of its rollout, so that the new volumes join the old ones.
  func homeNodes(for name: ServiceName, running template: TaskTemplate?) -> [[String]] {
    guard !localVolumes.isEmpty, let service = services[name], service.specification.followsVolumes else {
      return []
    }
    for template in [template].compactMap(\.self) + service.liveTemplates {
      let homes = template.volumeNames(for: name).map { homeNodes(ofVolume: $0, for: name) }.filter {
        !$0.isEmpty
      }
      if !homes.isEmpty { return homes }
    }
    return []
  }

  /// The nodes whose data a service may take for this volume; empty if the volume does not pin it.
  func homeNodes(ofVolume name: String, for user: ServiceName) -> [String] {
    guard let volume = localVolumes[name], follows(user, volume: name) else {
      return []
    }
    let homes = volume.homes.filter { $0.role != .spread }.map(\.node)
    if let own = volume.slots[.init(service: user)], homes.contains(own) { return [own] }
    let fitting = homes.filter { fits(user, on: $0) }
    // Every machine has its own host paths, so a constraint chooses among them.
    guard fitting.isEmpty, !name.hasPrefix("/") else { return fitting }
    // It gets a copy of its own only if no node could serve both it and the writers. Otherwise it waits for a move.
    return homes.filter { home in
      volume.slots.allSatisfy { slot, node in
        let template = services[slot.service]?.specification.template
        return node != home || template?.volumeNames(for: slot.service, writing: true).contains(name) != true
          || nodes.keys.contains { fits(user, on: $0) && fits(slot.service, on: $0) }
      }
    }
  }

  /// Whether a service that mounts the volume has to run where its data is. Every machine has its own `/var/log`, so a host
  /// path that only other stacks write to is not taken for the service's data.
  func follows(_ user: ServiceName, volume name: String) -> Bool {
    guard services[user]?.specification.followsVolumes == true else { return false }
    return !name.hasPrefix("/") || localVolumes[name]?.slots.has(.init(service: user)) == true
      || services.contains { $0.stack == user.stack && $1.volumeNames(for: $0, writing: true).contains(name) }
  }

  /// Whether the node satisfies the service's constraints.
  public func fits(_ name: ServiceName, on node: String) -> Bool {
    nodes[node]?.satisfies(services[name]?.specification.placement.constraints ?? []) == true
  }
}

extension State {
  /// Whether a task on this node would find the data of all its volumes. An update command has its service's.
  public func hasData(for name: ServiceName, revision: UInt64, on node: String) -> Bool {
    guard let owner = featureLevel >= .locatesVolumes ? updatedService(of: name) ?? name : nil else {
      return pinnedNode(of: name) ?? node == node
    }
    return pinnedNode(of: name, revision: revision) ?? node == node && excludedHome(of: owner) == nil
      && homeNodes(for: owner, running: services[name]?.template(of: revision)).allSatisfy {
        $0.contains(node)
      }
  }

  /// Replicas are not pinned, but a constraint must not take them away from data that is worth a backup.
  private func excludedHome(of name: ServiceName) -> (volume: String, node: String)? {
    guard services[name]?.specification.placement.constraints.isEmpty == false else { return nil }
    for volume in volumes(of: name) {
      for home in volume.homes where home.role == .spread && home.epoch > 0 && !fits(name, on: home.node) {
        if volume.slots.contains(where: { $0.service == name && $1 == home.node }) {
          return (volume.name, home.node)
        }
      }
    }
    return nil
  }

  /// Why no node can give the service all of its volumes; nil if one can.
  public func volumeSplit(of name: ServiceName) -> String? {
    if let (volume, node) = excludedHome(of: name) {
      return
        "its constraints exclude node \(node), which has \(volume); scale it to 1 and run `tercet move \(name) NODE`"
    }
    guard featureLevel >= .locatesVolumes, let service = services[name], let node = pinnedNode(of: name),
      !hasData(for: name, revision: service.revision, on: node)
    else { return nil }
    let places = service.volumeNames(for: name).compactMap { volume in
      homeNodes(ofVolume: volume, for: name).first.map { "\(volume) on \($0)" }
    }
    return "its volumes are on different nodes (\(places.joined(separator: ", "))); "
      + "`tercet move \(name) NODE` brings them together"
  }

  /// The volumes that pin a service, those that it only reads included; sorted.
  public func pinningVolumes(of name: ServiceName) -> [String] {
    guard featureLevel >= .locatesVolumes else { return services[name]?.localVolumes ?? [] }
    let mounts = services[name]?.liveTemplates.flatMap(\.mounts).filter(\.isLocalStorage) ?? []
    let pinning = mounts.filter {
      !$0.isReadOnly || !homeNodes(ofVolume: $0.volumeName(for: name), for: name).isEmpty
    }
    return Set(pinning.map(\.storageName)).sorted()
  }

  /// The node on which a slot of a service with local volumes ran last.
  public func previousNode(of name: ServiceName, slot: Int) -> String? {
    guard featureLevel >= .locatesVolumes else { return volumeRecords[name]?.slots[slot] }
    return volumes(of: name).lazy.compactMap { $0.slots[.init(service: name, number: slot)] }.first
  }

  /// The node that the service was released from, until its next task is placed.
  public func releasedNode(of name: ServiceName) -> String? {
    if case .released(let node)? = volumeRecords[name]?.binding { return node }
    return volumes(of: name).lazy.compactMap(\.releasedFrom).first
  }

  /// The removed services whose containers may still write to the service's volumes.
  public func formerWriters(besides name: ServiceName) -> [ServiceName] {
    let writers =
      featureLevel >= .locatesVolumes
      ? volumes(of: name).flatMap(\.slots.keys).map(\.service) : pinGroup(of: name)
    return writers.filter { !services.has($0) }
  }

  private func volumes(of name: ServiceName) -> [LocalVolume] {
    localVolumes.isEmpty ? [] : services[name]?.volumeNames(for: name).compactMap { localVolumes[$0] } ?? []
  }
}

// MARK: Groups

extension State {
  /// The service and all single replicas that its volumes connect it to, directly or through others; sorted. They are
  /// placed, moved, restored and released together.
  ///
  /// - Parameter node: only the volumes there connect; by default the service's pinned node, and without one all do.
  public func pinGroup(of name: ServiceName, on node: String? = nil) -> [ServiceName] {
    guard featureLevel >= .locatesVolumes else { return recordedPinGroup(of: name) }
    let node = node ?? pinnedNode(of: name)
    var (group, shared) = ([name], Set(storageNames(of: [name], on: node)))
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

  /// Whether a task of the service, or of its update command, may decide where another service runs.
  public func sharesVolumes(_ name: ServiceName) -> Bool {
    let owner = updatedService(of: name) ?? name
    let names = storageNames(of: [owner], on: nil)
    return !names.isEmpty && users(of: names).contains { $0 != name }
  }

  /// The volumes that pin these services to a node, or with nil all that could pin them; sorted.
  func storageNames(of group: [ServiceName], on node: String?) -> [String] {
    let names = group.flatMap { member -> [String] in
      guard featureLevel >= .locatesVolumes else { return volumeRecords[member]?.volumes ?? [] }
      guard services[member]?.specification.followsVolumes == true else { return [] }
      return volumes(of: member).map(\.name).filter {
        node.map(homeNodes(ofVolume: $0, for: member).contains) ?? follows(member, volume: $0)
      }
    }
    return Set(names).sorted()
  }

  /// The nodes with volumes that pin the service, its pinned node first.
  func pinningNodes(of name: ServiceName) -> [String] {
    guard let pinned = pinnedNode(of: name) else { return [] }
    let homes = volumes(of: name).map { homeNodes(ofVolume: $0.name, for: name) }
    return [pinned] + Set(homes.filter { !$0.contains(pinned) }.compactMap(\.first)).sorted()
  }
}

// MARK: Applying intents

extension State {
  /// Gives up the data of a service's group on a node and ends its tasks, so that the scheduler places them again.
  mutating func release(_ name: ServiceName, from node: String) -> Outcome {
    guard services.has(name) else { return .refused(reason: "there is no service \(name)") }
    guard let pinned = pinnedNode(of: name) else { return .unchanged }
    guard pinningNodes(of: name).contains(node) else {
      return .refused(reason: "the data of \(name) is on node \(pinned), not on \(node); see `tercet ps`")
    }
    let group = pinGroup(of: name, on: node)
    let names = storageNames(of: group, on: node)
    for member in group where pinnedNode(of: member) != nil {
      tasks.removeAll { $1.service == member && $1.node == node && !$1.isDone }
    }
    recordRelease(of: group, from: node)
    for name in names {
      localVolumes.update(name) {
        $0.forget(node: node)
        $0.slots.removeAll { slot, _ in group.contains(slot.service) }
        $0.releasedFrom = node
      }
    }
    return .accepted
  }

  /// Why an assignment would separate a service from its data; nil if it would not.
  func pinConflict(of assignment: Assignment) -> String? {
    let name = assignment.service
    guard featureLevel >= .pinsVolumes,
      !hasData(for: name, revision: assignment.revision, on: assignment.node)
    else { return nil }
    guard let node = pinnedNode(of: name, revision: assignment.revision), node != assignment.node else {
      return "node \(assignment.node) lacks a volume of \(name)"
    }
    return "the data of \(name) is on node \(node)"
  }

  /// Why forgetting a node would lose a deployed service's data; nil if it would not.
  func pinConflict(ofForgetting node: String) -> String? {
    guard featureLevel >= .pinsVolumes else { return nil }
    return services.keys.first { pinningNodes(of: $0).contains(node) }.map { name in
      let remedy =
        pinnedNode(of: name) == node
        ? "release \(name)" : "volume accept \(storageNames(of: [name], on: node)[0]) --node NODE"
      return "the data of \(name) is on node \(node); abandon it with `tercet \(remedy)` first"
    }
  }
}
