import Raft
public import WireFormat

/// Where a service with local volumes has run, below `FeatureLevel.locatesVolumes`.
public struct VolumeRecord: Hashable, Sendable {
  enum Binding: Hashable, Sendable {
    case unbound
    /// Tasks run on this node only.
    case pinned(String)
    /// The service was pinned to this node and has several replicas now.
    case scaledOut(from: String)
    /// An operator gave up the data on this node, and no task was placed since.
    case released(from: String)

    var node: String? {
      switch self {
      case .unbound: nil
      case .pinned(let node), .scaledOut(let node), .released(let node): node
      }
    }
  }

  var service: ServiceName
  var binding = Binding.unbound
  /// Volume names and host paths; sorted.
  var volumes: [String] = []
  /// The last node of each slot.
  var slots = SortedMap<Int, String>()
  /// The entry that removed the service or its last local volume; nil while they are deployed.
  var unusedSince: Index?

  var pinnedNode: String? {
    if case .pinned(let node) = binding { node } else { nil }
  }
}

extension VolumeRecord: WireRecord {
  public static let blank = Self(service: .blank)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &service, required: "a volume record's service")
    coder.anyOf(&binding) {
      $0.add(2, Binding.pinned) { if case .pinned(let node) = $0 { node } else { nil } }
      $0.add(3, Binding.scaledOut) { if case .scaledOut(let node) = $0 { node } else { nil } }
      $0.add(4, Binding.released) { if case .released(let node) = $0 { node } else { nil } }
    }
    coder.field(5, &volumes)
    for slot in coder.value(6, slots.map(WirePair.init)) where coder.isReading {
      coder.require(!slot.second.isEmpty, "a slot's node is missing")
      slots[slot.first] = slot.second
    }
    coder.field(7, &unusedSince)
  }
}

extension SortedMap<ServiceName, VolumeRecord> {
  /// Includes the volumes of removed services. Their options are not known.
  func pinnedVolumes(of stack: String) -> [StackRecord.Volume] {
    values.filter { $0.service.stack == stack }.flatMap { record in
      record.volumes.filter { !$0.hasPrefix("/") }.compactMap { source -> StackRecord.Volume? in
        let volume = VolumeName(filling: source, image: "", of: record.service, labels: [])
        return volume.isTooLong ? nil : StackRecord.Volume(name: volume.prefix, isPattern: volume.isPattern)
      }
    }
  }
}
