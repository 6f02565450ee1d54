import Raft

extension State {
  /// Converts the services' records into those of their volumes, so that every running service stays where it is.
  mutating func adoptServicePins() {
    let (used, unused) = (
      volumeRecords.values.filter { $0.unusedSince == nil && updatedService(of: $0.service) == nil },
      volumeRecords.values.filter { $0.unusedSince != nil }
    )
    let newestFirst = unused.sorted { ($0.unusedSince ?? 0, $0.service) > ($1.unusedSince ?? 0, $1.service) }
    for record in used.filter({ !isJob($0.service) }) + used.filter({ isJob($0.service) }) + newestFirst {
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
      ? !isJob(record.service) || homeNodes(ofVolume: name, for: record.service).isEmpty
      : volume.homes.isEmpty
    for (number, node) in record.slots { volume.slots[.init(service: record.service, number: number)] = node }
    switch record.binding {
    case .pinned(let node) where hasOwnData:
      let epoch = name.contains("{") ? 0 : volume.issueEpoch(atLeast: epochFloor)
      volume.updateHome(on: node) { ($0.role, $0.epoch) = (.sole, epoch) }
      volume.slots[.init(service: record.service)] = node
    case .scaledOut(let node) where volume.homes.isEmpty: volume.updateHome(on: node) { $0.role = .spread }
    case .released(let node) where volume.homes.isEmpty: volume.releasedFrom = node
    case .pinned, .scaledOut, .released, .unbound: break
    }
    localVolumes[name] = volume
  }
}
