import Raft

// MARK: The volumes that stack files declare

extension State {
  /// Nil if there are none.
  public func volumeSpecifications(ofStack stack: String) -> [VolumeSpecification]? {
    let own = volumes.values.filter { $0.stack == stack }.map(\.specification)
    return own.isEmpty ? nil : own
  }

  /// The volumes whose backups need a secret.
  public func volumes(using id: SecretID) -> [String] {
    volumes.values.filter { $0.specification.usedSecrets.contains(id) }.map(\.name)
  }

  /// The specification for drivers: with the values of its secrets, and the history to write into.
  public func effectiveSpecification(of volume: VolumeState) -> VolumeSpecification {
    var result = withSecretValues(volume.specification)
    result.backup?.stanza = volume.backups.generation?.stanza
    return result
  }

  /// A worker has the values, and not the secrets.
  func withSecretValues(_ volume: VolumeSpecification) -> VolumeSpecification {
    var result = volume
    for setting in volume.backup?.secretSettings ?? [] {
      guard let secret = secrets[setting.id], let text = secret.content(of: secret.current)?.text else {
        continue
      }
      result.backup?[keyPath: setting.value] = text
    }
    return result
  }

  func checkSecrets(of volume: VolumeSpecification) throws(SecretRefusal) {
    for id in volume.usedSecrets {
      guard let secret = secrets[id], let content = secret.content(of: secret.current) else {
        throw .missing(id)
      }
      guard content.text?.isEmpty == false else {
        throw SecretRefusal("volume \(volume.name.prefix(63)): \(id) must be UTF-8 text, and not blank")
      }
    }
    if let reason = withSecretValues(volume).diagnostic {
      throw SecretRefusal("volume \(volume.name.prefix(63)): \(reason)")
    }
  }

  func volumeRefusal(of stack: Stack) -> String? {
    let declared = stack.volumes ?? []
    guard declared.map(\.name).isUnique else { return "a volume appears twice in stack \(stack.name)" }
    var backedUp = volumes.values.filter { $0.stack != stack.name && $0.specification.backup != nil }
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
    return volumes.values.first {
      $0.stack == stack && $0.isBeingReplaced && !declared.contains($0.specification)
    }
    .map { "volume \($0.name) is being restored; wait until that has ended" }
  }

  /// Call it before the stack's services are recorded. Returns whether anything changed.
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
        (volume.backups, volume.awaitsRestore) = (known.backups, known.awaitsRestore)
      } else if specification.backup != nil {
        let former = localVolumes[specification.source]?.formerBackups
        // Under another key it has another repository.
        if let former, former.name == volume.name { volume.backups = former.backups }
        volume.awaitsRestore =
          former?.awaitsRestore == true || isImported && !wasWritten(specification.source)
      }
      if specification.backup != nil { localVolumes.update(specification.source) { $0.formerBackups = nil } }
      volumes[volume.name] = volume
    }
    return volumes != before
  }

  /// The backups belong to the data, so they go on if the volume is declared again.
  mutating func removeVolumes(ofStack stack: String) {
    for var volume in volumes.values where volume.stack == stack && volume.specification.backup != nil {
      let source = volume.specification.source
      volume.specification = VolumeSpecification(name: volume.specification.name, source: source, backup: nil)
      volume.backups.run = nil
      if wasWritten(source) || volume.awaitsRestore {
        localVolumes.update(source) { $0.formerBackups = volume }
      }
    }
    volumes.removeAll { $1.stack == stack }
  }

  func wasWritten(_ source: String) -> Bool {
    localVolumes[source]?.slots.isEmpty == false
      || volumeRecords.values.contains { $0.volumes.contains(source) && !$0.slots.isEmpty }
  }
}
