import Raft
import WireFormat

/// The volumes that a stack has mounted. Like the volumes on the nodes, the record outlives the stack.
struct StackRecord: Hashable, Sendable {
  struct Volume: Hashable, Sendable {
    /// The volume's name or, for a pattern, the prefix that its names share.
    var name = ""
    var isPattern = false
    /// The stack declared a driver or `driver_opts` for it.
    var hasDriver = false
    /// Whether an admin has deleted the volume since. A node may have missed that, so it counts for as long
    /// as the record stays.
    var isDeleted = false

    /// Whether the two may be the same volume. A pattern without the prefix of the other volume's stack, such
    /// as `{{.Node.ID}}_cache`, would match every name of every stack, so it matches only other patterns.
    func overlaps(_ other: VolumeName, ofStack stack: String) -> Bool {
      if other.isPattern, name.utf8.starts(with: other.prefix.utf8) { return true }
      guard isPattern else { return name == other.prefix }
      return name.utf8.starts(with: "\(stack)_".utf8) && other.prefix.utf8.starts(with: name.utf8)
    }
  }

  /// Beyond this number the oldest volumes without a driver are forgotten. Their prefix still protects them.
  static let maximumVolumes = 1_000
  /// A volume's name is that of a directory. Longer ones are refused in a deploy, and never recorded.
  static let maximumNameBytes = 255
  /// The state remembers so many removed stacks. An older record stays only while it withholds a volume or a secret.
  static let maximumRemoved = 1_000

  /// The stack's volumes, oldest first.
  private(set) var volumes: [Volume] = []
  /// The entry since which the stack is known to be removed; nil while it is deployed.
  var removedSince: Index?

  mutating func add(_ used: [Volume]) {
    let kept = Set(used)
    for (place, volume) in volumes.enumerated() where volume.isDeleted {
      var revived = volume
      revived.isDeleted = false
      if kept.contains(revived) { volumes[place] = revived }
    }
    var known = Set(volumes)
    volumes += used.filter { known.insert($0).inserted }
    var surplus = volumes.count - Self.maximumVolumes
    volumes.removeAll { volume in
      guard surplus > 0, !volume.hasDriver, !kept.contains(volume) else { return false }
      surplus -= 1
      return true
    }
  }

  /// A pattern stays as it is, because it stands for other volumes too.
  mutating func markDeleted(_ name: String) {
    for (place, volume) in volumes.enumerated() where volume.name == name && !volume.isPattern {
      volumes[place].isDeleted = true
    }
  }

  /// Whether the record withholds a volume from the deployers of these stacks, or names one that may lead to the host.
  func restricts(_ stacks: Set<String>) -> Bool {
    volumes.contains { !$0.isDeleted && ($0.hasDriver || !stacks.isDisjoint(with: $0.name.possibleStacks)) }
  }
}

extension String {
  /// The stacks whose prefix this name has: `shop` and `shop_old` for `shop_old_data`.
  fileprivate var possibleStacks: [String] {
    utf8.indices.filter { utf8[$0] == UInt8(ascii: "_") }.map { String(decoding: utf8[..<$0], as: UTF8.self) }
  }
}

extension State {
  /// The deployed stacks, and the removed ones that still have records.
  var knownStacks: [String] { Set(stacks + stackRecords.keys + volumeRecords.keys.map(\.stack)).sorted() }

  func record(ofStack stack: String) -> StackRecord { stackRecords[stack] ?? StackRecord() }

  /// The nodes on which the log has seen a volume's data; sorted. It does not follow global services.
  package func nodes(thatUsed source: String) -> [String] {
    guard let volume = localVolumes[source] else { return [] }
    let homes = volume.homes.filter { $0.role != .planned }.map(\.node)
    return Set(homes + volume.slots.values + [volume.releasedFrom].compactMap(\.self)).sorted()
  }

  /// Updates the records after an intent that was not refused.
  mutating func recordStacks(after intent: Intent) {
    switch intent {
    case .deploy(let stack): add(services.mountedVolumes(of: stack.name), toRecordOf: stack.name)
    case .edit(let edit):
      if let stack = edit.deployedStack { add(services.mountedVolumes(of: stack), toRecordOf: stack) }
    default: break
    }
  }

  /// Bounds the records of removed stacks, after an accepted intent.
  mutating func forgetRemovedStacks(after intent: Intent) {
    switch intent {
    case .deploy, .edit, .remove: break
    case .volume(.forget(let name)):
      let mounters = MountHistory(in: self).stacks(thatMounted: name)
      for stack in mounters { stackRecords.update(stack) { $0.markDeleted(name) } }
    default: return
    }
    let deployed = Set(stacks)
    var removed: [(since: Index, stack: String)] = []
    for (stack, record) in stackRecords {
      let since: Index? = deployed.contains(stack) ? nil : record.removedSince ?? appliedIndex
      if since != record.removedSince { stackRecords.update(stack) { $0.removedSince = since } }
      if let since { removed.append((since, stack)) }
    }
    guard removed.count > StackRecord.maximumRemoved else { return }
    removed.sort { ($0.since, $0.stack) < ($1.since, $1.stack) }
    let granted = Set(access.operators.values.filter { !$0.isRevoked }.flatMap(\.grant.stacks))
    let withSecrets = Set(secrets.values.filter { $0.current != nil }.flatMap(\.id.name.possibleStacks))
    let old = removed.dropLast(StackRecord.maximumRemoved).map(\.stack)
    let forgotten = Set(old.filter { !withSecrets.contains($0) && !record(ofStack: $0).restricts(granted) })
    if !forgotten.isEmpty { stackRecords.removeAll { stack, _ in forgotten.contains(stack) } }
  }

  /// Records the volumes of every known stack, also those that only the pin of a removed service names.
  mutating func recordAllStacks() {
    for stack in knownStacks {
      add(volumeRecords.pinnedVolumes(of: stack) + services.mountedVolumes(of: stack), toRecordOf: stack)
    }
  }

  private mutating func add(_ volumes: [StackRecord.Volume], toRecordOf stack: String) {
    // Without volumes a record matters only if the stack's prefix may extend another's, as `shop_old_` does `shop_`.
    guard !volumes.isEmpty || stack.utf8.contains(UInt8(ascii: "_")) else { return }
    stackRecords[stack, default: StackRecord()].add(volumes)
  }
}

extension ServiceMap {
  /// The volumes of all retained revisions.
  func mountedVolumes(of stack: String) -> [StackRecord.Volume] {
    var volumes: [StackRecord.Volume] = []
    for (name, service) in self where name.stack == stack && service.hasMounts {
      for template in service.revisions.map(\.template) {
        for mount in template.mounts where !mount.source.isEmpty {
          guard case .volume = mount.kind else { continue }
          let volume = VolumeName(
            filling: mount.source, image: template.image, of: name, labels: service.specification.labels)
          guard !volume.isTooLong else { continue }
          volumes.append(
            .init(name: volume.prefix, isPattern: volume.isPattern, hasDriver: mount.configuresDriver))
        }
      }
    }
    return volumes
  }
}

extension Service {
  /// Why a service's volumes cannot be recorded; nil if they can.
  func volumeNameRefusal(inStack stack: String) -> String? {
    let name = ServiceName(stack: stack, service: self.name)
    for mount in template.mounts {
      guard case .volume = mount.kind else { continue }
      let volume = VolumeName(
        filling: mount.source, image: template.image, of: name, labels: labels)
      if volume.isTooLong {
        return "service \(self.name): the name of volume \(mount.source.prefix(63)) has more than "
          + "\(StackRecord.maximumNameBytes) bytes, with its placeholders filled in"
      }
    }
    return nil
  }
}

extension VolumeName {
  var isTooLong: Bool { self.prefix.utf8.count > StackRecord.maximumNameBytes }
}

extension StackRecord: WireRecord {
  static let blank = Self()

  mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &volumes)
    coder.field(2, &removedSince)
  }
}

extension StackRecord.Volume: WireRecord {
  static let blank = Self()

  mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &isPattern)
    coder.field(3, &hasDriver)
    coder.field(4, &isDeleted)
  }
}
