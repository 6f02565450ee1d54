import Raft

// MARK: Questions

extension Storage {
  /// The searches that have not ended, by the volumes' names.
  public var searches: [VolumeSearch] {
    let hosts = nodes.values.filter(\.description.runsContainers)
    let searched = localVolumes.values.filter { $0.searchedSince != nil }
    guard !searched.isEmpty else { return [] }
    let mounts = MountIndex(services)
    return searched.map { volume in
      let users = mounts.users(of: volume.name).filter { services[$0]?.awaitsSearches ?? false }
      let candidates = hosts.filter { node in users.allSatisfy { services.fits($0, on: node) } }.map(\.name)
      let asked = hosts.filter { $0.health == .ready || !volume.wasSearched && candidates.contains($0.name) }
      return VolumeSearch(
        source: volume.name, candidates: candidates, nodes: asked.map(\.name),
        isWritten: isBeingShared(volume.name) || !mounts.writers(of: volume.name).isEmpty,
        isRepeated: volume.wasSearched)
    }
  }

  /// The proofs with which every node looks for the volumes' data.
  public var searchProofs: [VolumeProof] { localVolumes.values.compactMap(\.searchProof) }
}

extension ServiceState {
  /// Whether the service's tasks need the files that a named volume has already. Replicas that only read a
  /// volume do not follow it until its data is found on one node.
  var awaitsSearches: Bool {
    specification.mode != .global && !specification.isMovable && replicaPlacement != .split
  }
}

extension LocalVolume {
  /// The key tells the answers to one search from those to the next.
  public var searchProof: VolumeProof? { searchedSince.map { .search(for: name, key: $0) } }

  /// The search's result, or nil unless a search is under way.
  ///
  /// - Parameter node: the node that has the data; nil if the services may start anywhere.
  public func searchResult(_ node: String?) -> VolumeSearch.Result? {
    searchedSince.map { VolumeSearch.Result(source: name, since: $0, node: node) }
  }

  /// Whether no task has written to the volume, and nobody has said where its data is.
  fileprivate var isUnplaced: Bool {
    slots.isEmpty && releasedFrom == nil && homes.allSatisfy { $0.role == .planned }
  }
}

extension VolumeProof {
  /// The `VolumeStepReport` with a node's answer to a volume's search.
  public var searchID: String { "\(source)/search-\(key)" }
}

/// A volume that no new task may mount yet.
public enum AwaitedVolume: Hashable, Sendable, CustomStringConvertible {
  /// A volume that is being searched for: see `VolumeSearch`.
  case searched(source: String)
  /// A shared volume that is not filled yet: see `SharedVolume.Fill`.
  case unfilled(source: String)

  public var description: String {
    switch self {
    case .searched(let source): "the data of volume \(source) is not located yet"
    case .unfilled(let source): "shared volume \(source) is not ready yet"
    }
  }
}

extension PlanningState {
  /// The volume for which a new task of this version has to wait; nil if there is none.
  public func awaitedVolume(of name: ServiceName, revision: UInt64) -> AwaitedVolume? {
    guard !localVolumes.isEmpty || !sharedVolumes.isEmpty, let service = services[name],
      let template = service.template(of: revision)
    else { return nil }
    if service.awaitsSearches,
      let mount = template.mounts.first(where: { localVolumes[$0.source]?.searchedSince != nil })
    {
      return .searched(source: mount.source)
    }
    return unfilledVolume(of: template).map { .unfilled(source: $0) }
  }
}

// MARK: Changes

extension Storage {
  /// Begins the searches that a stack needs, and ends those that have lost their purpose. A search begins again with each
  /// change of the stack until the volume has a task, because an operator may fill it meanwhile.
  ///
  /// - Parameter stack: the stack that the entry has deployed or scaled, if any.
  mutating func recordSearches(beginningFor stack: String?) {
    let searched = localVolumes.values.filter { $0.searchedSince != nil }
    let own = stack.map { stack in services.keys { $0.stack == stack && $1.hasMounts } } ?? []
    guard !own.isEmpty || !searched.isEmpty else { return }
    let mounts = MountIndex(services)
    for volume in searched where !needsSearch(volume.name, mounts) {
      localVolumes.update(volume.name) { $0.searchedSince = nil }
    }
    let named = own.flatMap { services[$0]?.specification.template.mounts ?? [] }
      .filter { $0.kind != .bind && $0.isLocalStorage && !$0.source.contains("{") }
    for name in Set(named.map(\.source)).sorted() where needsSearch(name, mounts) {
      var volume = localVolumes[name] ?? LocalVolume(name: name)
      volume.searchedSince = log.index
      localVolumes[name] = volume
    }
  }

  private func needsSearch(_ name: String, _ mounts: MountIndex) -> Bool {
    guard localVolumes[name]?.isUnplaced ?? true, !isMeantToDiffer(name) else { return false }
    // A shared volume must not begin empty, whichever services use it. Its fill is not held up by further deploys.
    if isBeingShared(name) {
      return sharedVolumes[name]?.fill?.attempt == nil && !mounts.users(of: name).isEmpty
    }
    // A restore brings the data, and sets aside whatever it finds.
    if let declared = volumes.backedUp(source: name), declared.awaitsRestore { return false }
    let users = mounts.users(of: name).filter { services.updatedService(of: $0) == nil }
    let followers = users.filter { services[$0]?.awaitsSearches ?? false }
    // Any other writer is meant to have data on each node.
    let writers = mounts.writers(of: name)
    guard !followers.isEmpty, users.allSatisfy({ followers.contains($0) || !writers.contains($0) }) else {
      return false
    }
    // Users that fit one node are not kept apart, which is far cheaper to find out.
    let fitOneNode = nodes.values.contains { node in users.allSatisfy { services.fits($0, on: node) } }
    guard fitOneNode || followers.allSatisfy({ volumeHomes.usersKeptApart(from: $0, volume: name).isEmpty })
    else { return false }
    return !tasks.values.contains { task in
      guard followers.contains(task.service),
        let template = services[task.service]?.template(of: task.revision)
      else { return false }
      return template.mounts(anyOf: [name])
    }
  }

  /// A result counts only for the search that it answers.
  mutating func endSearches(with results: [VolumeSearch.Result]) -> Outcome {
    let current = results.filter { result in
      localVolumes[result.source]?.searchedSince == result.since && result.node.map(nodes.has) ?? true
    }
    for result in current {
      localVolumes.update(result.source) { volume in
        volume.searchedSince = nil
        volume.wasSearched = true
        if let node = result.node { volume.relocate(from: volume.homes.map(\.node), to: node, marked: nil) }
      }
    }
    return current.isEmpty ? .unchanged : .accepted
  }
}

extension Intent {
  /// The stack in which the intent may give a volume its first task.
  var searchedStack: String? {
    switch self {
    case .deploy(let stack): stack.name
    case .scale(let service, _): service.stack
    case .edit(let edit): edit.deployedStack
    default: nil
    }
  }
}
