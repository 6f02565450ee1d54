import Raft

// MARK: Proofs

extension State {
  /// The lowest epoch that this entry may issue. It is above those of forgotten records, and of entries that a recovery
  /// has lost.
  var epochFloor: UInt64 { recoveries << 40 | appliedIndex }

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
    fnv1a("\(cluster) \(node) \(name)".utf8)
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

extension State {
  mutating func confirm(_ confirmation: VolumeConfirmation, from node: String) -> Outcome {
    guard awaits(confirmation, from: node) else { return .unchanged }
    localVolumes.update(confirmation.source) {
      $0.lastEpoch = max($0.lastEpoch, confirmation.mark)
      $0.updateHome(on: node) { ($0.epoch, $0.confirmedEpoch) = (confirmation.mark, confirmation.mark) }
    }
    return .accepted
  }

  /// An operator's word that whatever a node has under the name is the volume's data. No file is touched.
  mutating func accept(volume name: String, on chosen: String?) -> Outcome {
    guard let volume = localVolumes[name] else {
      return .refused(reason: "there is no volume \(name.prefix(255)); see `tercet volume ls`")
    }
    let homes = volume.homes.map(\.node)
    guard let node = chosen ?? (homes.count == 1 ? homes[0] : nil), homes.count < 2 || homes.contains(node)
    else {
      return .refused(
        reason: "volume \(name) is on \(homes.isEmpty ? "no node yet" : homes.joined(separator: " and ")); "
          + "name one with --node")
    }
    if let reason = obstacle(toAccepting: name, on: node) { return .refused(reason: reason) }
    let old = homes.contains(node) ? [] : homes
    for user in users(of: [name]) where !isJob(user) {
      if homeNodes(ofVolume: name, for: user).contains(where: old.contains) {
        stopService(user, at: appliedIndex)
      }
      // A task that could not mount the volume may have used up its attempts.
      tasks.removeAll { _, task in
        task.service == user && (task.hasFailed || !task.isDone && task.node == node && task.attempt > 0)
      }
    }
    localVolumes.update(name) {
      $0.relocate(from: old, to: node, marked: nil)
      $0.formerBackups?.awaitsRestore = false
    }
    setServiceCaches(at: appliedIndex)
    return .accepted
  }

  private func obstacle(toAccepting name: String, on node: String) -> String? {
    guard nodes[node]?.description.runsContainers == true else {
      return "there is no node \(node.prefix(63)) that runs containers"
    }
    if hasStaleCopy(on: node, of: [name]) { return "node \(node) is setting its old copy of \(name) aside" }
    guard let declared = backedUpVolume(source: name), declared.awaitsRestore else { return nil }
    return "it awaits a restore. " + Backups.choices(for: declared.name)
  }

  /// Gives the data that a move or a restore will install its epoch.
  mutating func reserveEpochs(for names: [String]) {
    guard featureLevel >= .locatesVolumes else { return }
    for name in names {
      // A volume that no service writes to gets its first data from a restore.
      if !localVolumes.has(name) { localVolumes[name] = LocalVolume(name: name) }
      localVolumes.update(name) { [epochFloor] in $0.pendingEpoch = $0.issueEpoch(atLeast: epochFloor) }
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
