/// Below `FeatureLevel.locatesVolumes` the state records a pin for each service.
struct ServicePins: VolumePins {
  let nodes: NodeMap
  let services: ServiceMap
  let tasks: TaskMap
  let volumeRecords: SortedMap<ServiceName, VolumeRecord>
  let isEnforced: Bool

  func pinnedNode(of name: ServiceName, revision: UInt64?) -> String? {
    guard isEnforced else {
      // Nothing can be recorded until an upgrade is complete, and managers restart during one.
      return services[name]?.needsPin == true
        ? tasksWithData(of: name, among: tasks.values.filter { $0.service == name }).first?.node : nil
    }
    return volumeRecords[name].flatMap { $0.unusedSince == nil ? $0.pinnedNode : nil }
  }

  /// The tasks on known nodes that mount a local volume, by slot and then by age.
  ///
  /// - Parameter own: the service's tasks.
  func tasksWithData(of name: ServiceName, among own: [DesiredTask]) -> [DesiredTask] {
    let revisions = services[name]?.revisions.filter { $0.template.hasLocalVolumes }.map(\.number) ?? []
    return own.filter { revisions.contains($0.revision) && nodes.has($0.node) }
      .sorted { ($0.slot, $0.id) < ($1.slot, $1.id) }
  }

  /// The service and all that share a volume with it on its node, directly or through others, removed ones included.
  /// They are released together.
  func pinGroup(of name: ServiceName, on _: String?) -> [ServiceName] {
    guard let first = volumeRecords[name], let node = first.pinnedNode else { return [name] }
    var others = volumeRecords.values.filter { $0.pinnedNode == node && $0.service != name }
    var group = [name]
    var volumes = first.volumes
    while let next = others.firstIndex(where: { $0.volumes.sharesVolume(with: volumes) }) {
      let record = others.remove(at: next)
      group.append(record.service)
      volumes += record.volumes.filter { !volumes.contains($0) }
    }
    return group.sorted()
  }

  func hasData(for name: ServiceName, revision: UInt64, on node: String) -> Bool {
    pinnedNode(of: name) ?? node == node
  }

  func releasedNode(of name: ServiceName) -> String? {
    if case .released(let node)? = volumeRecords[name]?.binding { node } else { nil }
  }

  func storageNames(of group: [ServiceName], on node: String?) -> [String] {
    Set(group.flatMap { volumeRecords[$0]?.volumes ?? [] }).sorted()
  }

  func homeNodes(ofVolume name: String, for user: ServiceName) -> [String] { [] }
  func volumeSplit(of name: ServiceName) -> String? { nil }
  func pinningVolumes(of name: ServiceName) -> [String] { services[name]?.localVolumes ?? [] }
  func previousNode(of name: ServiceName, slot: Int) -> String? { volumeRecords[name]?.slots[slot] }
  func formerWriters(besides name: ServiceName) -> [ServiceName] {
    pinGroup(of: name).filter { !services.has($0) }
  }
}

extension VolumeHomes {
  func inForce(at level: FeatureLevel, or records: SortedMap<ServiceName, VolumeRecord>) -> any VolumePins {
    level >= .locatesVolumes
      ? self
      : ServicePins(
        nodes: nodes, services: services, tasks: tasks, volumeRecords: records,
        isEnforced: level >= .pinsVolumes)
  }
}
