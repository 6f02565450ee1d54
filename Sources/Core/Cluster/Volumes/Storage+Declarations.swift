// The volumes that stack files declare.

extension VolumeMap {
  /// The stack's volumes, or nil if there are none.
  public func specifications(ofStack stack: String) -> [VolumeSpecification]? {
    let own = values.filter { $0.stack == stack }.map(\.specification)
    return own.isEmpty ? nil : own
  }

  /// The volumes whose backups need a secret.
  public func using(_ id: SecretID) -> [String] {
    values.filter { $0.specification.usedSecrets.contains(id) }.map(\.name)
  }

  func refusal(of stack: Stack) -> String? {
    let declared = stack.volumes ?? []
    guard declared.map(\.name).isUnique else { return "a volume appears twice in stack \(stack.name)" }
    var backedUp = values.filter { $0.stack != stack.name && $0.specification.backup != nil }
    for volume in declared {
      if let reason = volume.diagnostic { return "volume \(volume.name.prefix(63)): \(reason)" }
      guard volume.backup != nil else { continue }
      if let other = backedUp.first(where: { $0.specification.source == volume.source }) {
        return "volume \(volume.name): \(volume.source) is backed up as \(other.name) already"
      }
      backedUp.append(VolumeState(stack: stack.name, specification: volume))
    }
    return refusal(ofReplacingVolumesOf: stack.name, by: declared)
  }

  func refusal(ofReplacingVolumesOf stack: String, by declared: [VolumeSpecification]) -> String? {
    var declared = declared
    for place in declared.indices { declared[place].awaitsRestore = nil }
    return values.first {
      $0.stack == stack && $0.isBeingReplaced && !declared.contains($0.specification)
    }
    .map { "volume \($0.name) is being restored; wait until that has ended" }
  }

  /// The declaration with `x-backup` for a volume's name in Docker.
  public func backedUp(source: String) -> VolumeState? {
    values.first { $0.specification.source == source && $0.specification.backup != nil }
  }
}

extension Storage {
  /// Call this before the stack's services are recorded. Returns whether anything changed.
  mutating func declareVolumes(of stack: Stack) -> Bool {
    let before = volumes
    removeVolumes(ofStack: stack.name)
    for var specification in stack.volumes ?? [] {
      let isImported = specification.awaitsRestore == true
      specification.awaitsRestore = nil
      var volume = VolumeState(stack: stack.name, specification: specification)
      if let known = before[volume.name], known.specification.source == specification.source,
        known.specification.backup != nil, specification.backup != nil
      {
        volume.backups = known.backups
        volume.awaitsRestore = known.awaitsRestore
        volume.expected = known.expected
      } else if specification.backup != nil {
        let former = localVolumes[specification.source]?.formerBackups
        // Under another key the volume has another repository.
        if let former, former.name == volume.name { volume.backups = former.backups }
        volume.awaitsRestore =
          former?.awaitsRestore == true || isImported && !wasWritten(specification.source)
      }
      if specification.backup != nil { localVolumes.update(specification.source) { $0.formerBackups = nil } }
      volumes[volume.name] = volume
    }
    return volumes != before
  }

  mutating func removeVolumes(ofStack stack: String) {
    for volume in volumes.values where volume.stack == stack { remove(volume) }
  }

  /// The backups belong to the data, so they go on if the volume is declared again.
  mutating func remove(_ volume: VolumeState) {
    volumes[volume.name] = nil
    let source = volume.specification.source
    guard volume.specification.backup != nil, wasWritten(source) || volume.awaitsRestore else { return }
    var former = volume
    former.specification = VolumeSpecification(name: volume.specification.name, source: source, backup: nil)
    former.backups.run = nil
    localVolumes.update(source) { $0.formerBackups = former }
  }

  func wasWritten(_ source: String) -> Bool {
    localVolumes[source]?.slots.isEmpty == false
      || volumeRecords.values.contains { $0.volumes.contains(source) && !$0.slots.isEmpty }
  }
}
