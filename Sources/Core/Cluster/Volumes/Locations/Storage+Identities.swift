// MARK: Proofs

extension Storage {
  /// Nil for a volume whose data is not checked, and for a directory that is about to be set aside with its mark.
  public func proof(ofVolume name: String, on node: String) -> VolumeProof? {
    guard let volume = localVolumes[name], !hasStaleCopy(on: node, of: [name]) else { return nil }
    let home = volume.home(on: node)
    guard (home.map { [$0] } ?? volume.homes).contains(where: { $0.epoch > 0 }) else { return nil }
    return VolumeProof(
      source: name, key: markKey(of: name, on: node), isHome: home != nil, oldest: home?.confirmedEpoch ?? 0,
      epoch: home?.epoch ?? volume.lastEpoch)
  }

  /// The proof for the data that a move or a restore is about to install, and for the data that a move has sent.
  func pendingProof(ofVolume name: String, on node: String) -> VolumeProof? {
    guard let volume = localVolumes[name], let epoch = volume.pendingEpoch else { return nil }
    return VolumeProof(
      source: name, key: markKey(of: name, on: node), isHome: true,
      oldest: volume.home(on: node)?.confirmedEpoch ?? 0, epoch: epoch)
  }

  private func markKey(of name: String, on node: String) -> UInt64 {
    VolumeProof.key(of: name, on: node, in: log.cluster)
  }

  /// The proofs that a node checks before a container mounts the template's volumes.
  func proofs(for template: TaskTemplate, on node: String) -> [VolumeProof] {
    template.mounts.filter(\.isLocalStorage).compactMap { proof(ofVolume: $0.storageName, on: node) }
      .filter(\.isHome)
  }

  /// The proofs that a node checks from time to time. An unused volume may be deleted, so it is only adopted.
  func watchedProofs(on node: String) -> [VolumeProof] {
    localVolumes.values.filter { $0.pendingEpoch == nil }.compactMap { volume in
      let isWatched = volume.unusedSince == nil || volume.home(on: node)?.confirmedEpoch == 0
      return isWatched ? proof(ofVolume: volume.name, on: node) : nil
    }
  }

  /// Whether the log would learn something from a node's report.
  public func awaits(_ confirmation: VolumeConfirmation, from node: String) -> Bool {
    guard let volume = localVolumes[confirmation.source], volume.pendingEpoch == nil,
      let home = volume.home(on: node)
    else { return false }
    return home.epoch == confirmation.epoch && home.confirmedEpoch < home.epoch
      && confirmation.mark >= home.epoch
  }
}

// MARK: Applying intents

extension Storage {
  mutating func confirm(_ confirmation: VolumeConfirmation, from node: String) -> Outcome {
    guard awaits(confirmation, from: node) else { return .unchanged }
    localVolumes.update(confirmation.source) {
      $0.lastEpoch = max($0.lastEpoch, confirmation.mark)
      $0.updateHome(on: node) {
        $0.epoch = confirmation.mark
        $0.confirmedEpoch = confirmation.mark
      }
    }
    return .accepted
  }

  func obstacle(toAccepting name: String, on node: String) -> String? {
    guard nodes[node]?.description.runsContainers == true else {
      return "there is no node \(node.prefix(63)) that runs containers"
    }
    if hasStaleCopy(on: node, of: [name]) { return "node \(node) is setting its old copy of \(name) aside" }
    guard let declared = volumes.backedUp(source: name), declared.awaitsRestore else { return nil }
    return "it awaits a restore. " + Backups.choices(for: declared.name)
  }

  /// Gives the data that a move or a restore will install its epoch.
  mutating func reserveEpochs(for names: [String]) {
    guard log.level >= .locatesVolumes else { return }
    for name in names {
      // A volume that no service writes to gets its first data from a restore.
      if !localVolumes.has(name) { localVolumes[name] = LocalVolume(name: name) }
      localVolumes.update(name) { [log] in $0.pendingEpoch = $0.issueEpoch(atLeast: log.epochFloor) }
    }
  }

  /// Ends the reservations of a move or a restore that has installed nothing.
  ///
  /// - Parameter sender: the node that may have marked its data as sent, and goes on with it. Nil after a recovery: the
  ///   lost entries may have completed the move, so data that was sent has to wait for an operator.
  mutating func cancelEpochs(for names: [String], sentBy sender: String?) {
    for name in names {
      localVolumes.update(name) { volume in
        if let sender, let epoch = volume.pendingEpoch, volume.home(on: sender) != nil {
          volume.updateHome(on: sender) { $0.epoch = epoch }
        }
        volume.pendingEpoch = nil
      }
    }
  }
}
