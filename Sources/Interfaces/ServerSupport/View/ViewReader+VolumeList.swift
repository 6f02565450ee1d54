package import APIDocuments
import Cluster
import Manager
import Timing

extension ViewReader {
  /// The answer to `GET /v1/volumes`.
  package var volumeList: VolumeList {
    let used = Dictionary(volumes().map { ($0.source, $0) }) { $1.backup == nil ? $0 : $1 }
    // A name that differs by service has a record for each, as `NAME of SERVICE`.
    let recorded = state.localVolumes.keys.filter { name in
      !name.contains("{") || !used.keys.contains { name.hasPrefix("\($0) of ") }
    }
    let uses = VolumeUses(in: state)
    let index = VolumeIndex(state.storage)
    let unready = Set(state.services.keys.filter(lacksReadyTask))
    let all = Set(recorded + state.sharedVolumes.keys).union(used.keys).map { source in
      var volume = entry(for: source, status: used[source], uses: uses, index: index)
      volume.unreadyService = users(of: source, in: index).first(where: unready.contains)?.description
      return volume
    }
    return VolumeList(
      appliedIndex: state.appliedIndex, answeredBy: view.node, isCurrent: isCurrent,
      unconfirmedMilliseconds: view.unconfirmedFor.milliseconds,
      volumes: all.sorted { ($0.name, $0.source) < ($1.name, $1.source) })
  }

  /// The services that mount a volume, without the jobs of their update commands.
  private func users(of source: String, in index: VolumeIndex) -> [ServiceName] {
    index.users(of: source).filter { state.services.updatedService(of: $0) == nil }
  }

  private func entry(for source: String, status: VolumeStatus?, uses: VolumeUses, index: VolumeIndex)
    -> VolumeList.Volume
  {
    var volume = VolumeList.Volume(
      name: source.hasPrefix("/") ? source : status?.name ?? source, source: source)
    let homes = state.localVolumes[source]?.homes ?? []
    let users = users(of: source, in: index)
    let writers = index.writers(of: source)
    volume.nodes = Set(homes.map(\.node) + index.dataNodes(of: source)).sorted()
    volume.writers = users.filter(writers.contains).map(\.description)
    volume.readers = users.filter { !writers.contains($0) }.map(\.description)
    volume.disposable = status?.disposable == true
    volume.backedUp = status?.backup != nil
    volume.lastBackupMilliseconds = status?.backup?.lastGoodBackup?.endedMilliseconds
    volume.epoch = homes.map(\.epoch).filter { $0 > 0 }.max()
    volume.marked = !homes.isEmpty && homes.allSatisfy { $0.confirmedEpoch > 0 }
    volume.activity = activity(on: source, users: users)
    volume.stack = uses.owner(of: source)
    if state.localVolumes.has(source) { volume.usedOn = state.nodes(thatUsed: source) }
    if case let former = uses.formerServices(mounting: source), !former.isEmpty {
      volume.formerServices = former
    }
    volume.obstacle = uses.obstacle(toDeleting: source)
    if let shared = state.sharedVolumes[source] { add(shared, to: &volume) }
    return volume
  }

  private func add(_ shared: SharedVolume, to volume: inout VolumeList.Volume) {
    volume.name = shared.name
    volume.stack = shared.stack
    volume.shared = status(of: shared)
    guard !shared.isDeleted else { return }
    // The nodes of its tasks have no data of their own.
    let homes = state.localVolumes[shared.source]?.homes ?? []
    volume.nodes = homes.filter { $0.role != .planned }.map(\.node).sorted()
    if let user = state.storage.mountingUser(ofVolume: shared.source) {
      volume.obstacle = "it is used by \(user)"
    } else if shared.isDeclared {
      volume.obstacle = "stack \(shared.stack) declares it; deploy the stack without it first"
    }
    guard shared.isInForce, let database = state.databases[shared.specification.database],
      database.specification.backup != nil
    else { return }
    volume.lastBackupMilliseconds = database.backups.lastGoodBackup?.endedMilliseconds
  }

  private func lacksReadyTask(_ name: ServiceName) -> Bool {
    guard let service = state.services[name], !service.isJob, state.desiredTasks(of: service) > 0 else {
      return false
    }
    return !state.tasks(of: name).contains { $0.isDone || isReady($0, service) }
  }

  private func activity(on source: String, users: [ServiceName]) -> String? {
    let moving = state.volumeMoves.values.filter { $0.phase != .ended }.flatMap(\.storage)
    if moving.contains(where: { $0.source == source }) { return "it is moving" }
    let declared = state.volumes.backedUp(source: source)
    if declared?.backups.run?.request.isInPlace == true { return "it is being restored" }
    if declared?.awaitsRestore == true { return "it awaits a restore" }
    return users.contains { state.heldStacks.contains($0.stack) } ? "its stack is stopped for a restore" : nil
  }
}
