// A restore in place on another node takes the volume's group there.

extension Storage {
  /// The nodes that lose the volume when it is restored on this one. With `tercet.movable` all see the same files.
  func nodes(losing volume: VolumeState, to node: String) -> [String] {
    let source = volume.specification.source
    let writers = services.users(of: [source], writing: true)
    guard writers.isEmpty || !services.areMovable(writers) else { return [] }
    let homes = localVolumes[source]?.homes.map(\.node) ?? []
    return Set(dataNodes(ofVolume: source) + homes).filter { $0 != node }.sorted()
  }

  /// The other volumes with data that the volume's services leave on a node.
  private func companions(of volume: VolumeState, on node: String) -> [String] {
    let source = volume.specification.source
    let group = services.users(of: [source]).flatMap { pins.pinGroup(of: $0, on: node) }
    let written = services.users(of: [source], writing: true).flatMap {
      services[$0]?.volumeNames(for: $0, writing: true) ?? []
    }
    return Set(pins.storageNames(of: group, on: node) + written).sorted().filter { name in
      guard name != source, let home = localVolumes[name]?.home(on: node) else { return false }
      return home.role == .sole
        || home.role == .spread && dataNodes(ofVolume: name) == [node] && home.epoch > 0
    }
  }

  /// Whether the volume is disposable, or has a backup to restore.
  private func isReplaceable(_ name: String) -> Bool {
    guard let volume = volumes.backedUp(source: name) else {
      return volumes.values.contains { $0.specification.source == name }
    }
    return volume.awaitsRestore || volume.backups.lastGoodBackup != nil || volume.backups.restoredFrom != nil
  }

  /// Why a restore on this node would cost other data; nil if it would not, or the operator has given that up.
  func loss(byRestoring volume: VolumeState, on node: String, _ request: BackupRequest) -> String? {
    for old in nodes(losing: volume, to: node) where !request.abandonsData || nodes[old]?.health == .ready {
      let lost = companions(of: volume, on: old).filter { !isReplaceable($0) }
      guard let service = services.users(of: lost, writing: true).first ?? services.users(of: lost).first
      else { continue }
      let remedy =
        nodes[old]?.health == .ready
        ? "Run `tercet move \(service) \(node)` first"
        : "`tercet release \(service) --restore --node \(node)` gives that data up"
      return
        "its services also need \(lost.joined(separator: ", ")) on node \(old), which has no backup and would "
        + "be empty on \(node). \(remedy)"
    }
    return nil
  }

  /// The volumes that await a restore of their own after this one was restored on the node; sorted.
  public func volumes(restoredWith volume: VolumeState, on node: String) -> [String] {
    nodes(losing: volume, to: node).flatMap { companions(of: volume, on: $0) }
      .compactMap { volumes.backedUp(source: $0)?.name }.sorted()
  }

  /// Takes the companions of a restored volume from a node to the run's. One that is not replaceable stays where it is, and
  /// so keeps its services waiting. Returns the volumes that have left.
  mutating func relocateCompanions(of volume: VolumeState, from node: String, by run: BackupRun, time: Int64)
    -> [String]
  {
    // A batch also restores volumes whose backups only their repository knows.
    let following = batches.running.first { $0.step?.id == run.id }?.goal.subjects ?? []
    let others = companions(of: volume, on: node).filter { run.request.abandonsData || isReplaceable($0) }
    let names = (others + [volume.specification.source]).sorted()
    addStaleCopy(of: mounts(named: names, of: services.users(of: names)), on: node, token: run.token)
    for name in others {
      let declared = volumes.backedUp(source: name)
      let awaitsRestore = isReplaceable(name) || declared.map { following.contains($0.name) } == true
      localVolumes.update(name) { $0.relocate(from: [node], to: run.node, marked: nil) }
      guard let declared else { continue }
      volumes.update(declared.name) {
        $0.backups.end(BackupOutcome(.failed, "its services left the node meanwhile"), time: time)
        $0.awaitsRestore = awaitsRestore
      }
    }
    return others
  }

  mutating func relocate(restored source: String, from old: [String], to node: String) {
    let writers = services.users(of: [source], writing: true).filter {
      services.updatedService(of: $0) == nil
    }
    localVolumes.update(source) {
      $0.relocate(from: old, to: node, marked: $0.pendingEpoch)
      for writer in writers { $0.slots[.init(service: writer)] = node }
    }
  }
}
