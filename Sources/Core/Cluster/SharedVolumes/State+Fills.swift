import Timing

// MARK: Questions

extension PlanningState {
  /// Whether services have been writing to the local volume that a shared one is about to replace.
  public func hasLiveOrigin(_ volume: SharedVolume) -> Bool {
    guard !volume.isInForce, let local = localVolumes[volume.source] else { return false }
    return !local.slots.isEmpty
  }

  /// A shared volume for whose fill a new task of this template has to wait; nil if there is none.
  public func unfilledVolume(of template: TaskTemplate) -> String? {
    guard !sharedVolumes.isEmpty else { return nil }
    let awaited = template.mounts.compactMap { sharedVolumes[$0.source] }.first { volume in
      guard !volume.isInForce, let fill = volume.fill else { return false }
      return !hasLiveOrigin(volume) || fill.attempt?.phase == .finishing
    }
    return awaited?.source
  }
}

extension State {
  /// The node whose local volume a fill copies; nil if the volume begins empty.
  public func originNode(of volume: SharedVolume) -> String? {
    localVolumes[volume.source]?.homes.first { $0.role == .sole }?.node
  }

  /// Whether a copy of one node's local volume could miss files that services have written.
  public func hasSeveralCopies(_ volume: SharedVolume) -> Bool {
    guard !volume.isInForce else { return false }
    let source = volume.source
    let writers = services.users(of: [source], writing: true).filter {
      services.updatedService(of: $0) == nil
    }
    // A global service leaves no record of its slots.
    let isWritten =
      hasLiveOrigin(volume) || servicesWithTasks(mounting: source).contains(where: writers.contains)
    guard isWritten else { return false }
    return localVolumes[source]?.homes.count { $0.role == .sole } != 1
      || !writers.allSatisfy { services[$0]?.awaitsSearches ?? false }
  }

  /// Whether the leader may begin an attempt, as far as the volume itself is concerned.
  public func isReadyForFill(_ volume: SharedVolume) -> Bool {
    guard let fill = volume.fill, fill.attempt == nil else { return false }
    return volume.data != nil && !awaitsLocalFiles(volume) && !hasSeveralCopies(volume)
      && !services.users(of: [volume.source]).isEmpty
  }

  /// Whether a search or a restore has yet to supply the files that a fill would copy. Both report their own obstacles.
  public func awaitsLocalFiles(_ volume: SharedVolume) -> Bool {
    localVolumes[volume.source]?.searchedSince != nil
      || volumes.backedUp(source: volume.source)?.awaitsRestore ?? false
  }

  /// Describes the work on the local volume for whose end the last pass has to wait; nil if there is none.
  public func obstacle(toLastPassOf volume: SharedVolume) -> String? {
    if let command = storage.runningCommand(on: [volume.source]) { return "a container of \(command)" }
    return volumes.backedUp(source: volume.source)?.backups.run == nil ? nil : "its backup"
  }

  /// The limit for the last pass, during which services may be stopped.
  public func deadline(of attempt: SharedVolume.Attempt) -> ClusterOperation.Deadline? {
    attempt.phase == .finishing && attempt.stopsServices
      ? deadline(attempt.stepID, limit: .seconds(1_800)) : nil
  }

  /// Ends all fills, for a forecast.
  public mutating func assumeVolumesFilled() {
    let pending = sharedVolumes.values.filter { $0.fill != nil }
    guard !pending.isEmpty else { return }
    for volume in pending { endFill(of: volume.source) }
    recordReplicaPlacements()
    storage.locateVolumes()
  }

  /// The node's steps. Each begins once the node's mount answers.
  func fillSteps(on node: String) -> [VolumeStep] {
    sharedVolumes.values.compactMap { volume in
      guard let attempt = volume.fill?.attempt, attempt.node == node else { return nil }
      let job = FillJob(
        mount: volume.mountID, isLast: attempt.phase == .finishing,
        liveOrigin: hasLiveOrigin(volume) ? "\(cluster) \(volume.source)" : nil)
      var step = VolumeStep(
        id: attempt.stepID, token: attempt.token, subject: "shared volume \(volume.name)",
        storage: [attempt.origin].compactMap(\.self), work: .fill(job))
      if attempt.origin != nil {
        let proof =
          storage.pendingProof(ofVolume: volume.source, on: node)
          ?? storage.proof(ofVolume: volume.source, on: node)
        step.proofs = [proof].compactMap(\.self)
      }
      if attempt.stopsServices { step.awaitedServices = services.users(of: [volume.source]) }
      return step
    }
  }
}

// MARK: Changes

extension State {
  mutating func change(sharedVolume source: String, _ change: SharingChange, time: Int64) -> Outcome {
    guard let volume = sharedVolumes[source] else { return SharingRefusal(.unknown, volume: source).outcome }
    let outdated = SharingRefusal(.outdated, volume: source).outcome
    switch change {
    case .delete: return delete(volume)
    case .deleted:
      guard volume.isDeleted else { return outdated }
      sharedVolumes[source] = nil
    case .beginAttempt(let node):
      guard isReadyForFill(volume), nodes.has(node), originNode(of: volume) ?? node == node else {
        return outdated
      }
      return beginAttempt(for: volume, on: node, time: time) ? .accepted : outdated
    case .endStep(let id, let outcome):
      guard let attempt = volume.fill?.attempt, attempt.stepID == id else { return outdated }
      guard outcome.verdict == .succeeded else {
        failAttempt(of: source, outcome.message)
        if outcome.verdict == .cancelled { sharedVolumes.update(source) { $0.fill?.failures = 0 } }
        return .accepted
      }
      if attempt.phase == .copying { return beginLastPass(of: volume) ? .accepted : outdated }
      endFill(of: source)
    case .found(let generation, let isFilled):
      guard volume.isInForce, volume.generation == generation, isFilled == (volume.fill != nil) else {
        return outdated
      }
      sharedVolumes.update(source) { $0.fill = isFilled ? nil : SharedVolume.Fill() }
    }
    return .accepted
  }

  private mutating func delete(_ volume: SharedVolume) -> Outcome {
    guard !volume.isDeleted else { return .unchanged }
    let declaration = volume.isDeclared ? "the `x-shared` of \(volume.name)" : nil
    if let user = storage.mountingUser(ofVolume: volume.source) ?? declaration {
      return .refused(.coded(.volumeInUse(volume: volume.source, user: user)))
    }
    sharedVolumes.update(volume.source) {
      $0.isDeleted = true
      $0.isInForce = false
      $0.fill = nil
    }
    markSharedMounts(of: volume.source)
    return .accepted
  }

  /// Returns whether the attempt has begun.
  private mutating func beginAttempt(for volume: SharedVolume, on node: String, time: Int64) -> Bool {
    var attempt = SharedVolume.Attempt(
      id: appliedIndex, token: "\(appliedIndex)-\(log.runSuffix(time: time))", node: node, phase: .copying)
    if originNode(of: volume) != nil {
      attempt.origin = storage.mounts(named: [volume.source], of: services.users(of: [volume.source])).first
    }
    var next = self
    next.sharedVolumes.update(volume.source) { $0.fill?.attempt = attempt }
    guard attempt.origin != nil && usesLocalCopy(volume) || next.beginLastPass(of: volume) else {
      return false
    }
    self = next
    return true
  }

  /// Whether services use the local volume, or would at their next start.
  private func usesLocalCopy(_ volume: SharedVolume) -> Bool {
    !volume.isInForce && (hasLiveOrigin(volume) || !servicesWithTasks(mounting: volume.source).isEmpty)
  }

  /// Returns false while a job, a one-off container or a backup uses the local volume.
  private mutating func beginLastPass(of volume: SharedVolume) -> Bool {
    let source = volume.source
    let isUsed = usesLocalCopy(volume)
    guard !isUsed || obstacle(toLastPassOf: volume) == nil else { return false }
    sharedVolumes.update(source) {
      $0.fill?.attempt?.phase = .finishing
      $0.fill?.attempt?.stopsServices = isUsed
    }
    guard isUsed else { return true }
    // As in a move, the last pass marks the local copy as sent. If the managers lose the rest of the fill, the mark keeps
    // the services from returning to outdated files. The first pass has checked the former mark.
    if let node = originNode(of: volume), storage.proof(ofVolume: source, on: node) != nil {
      storage.reserveEpochs(for: [source])
    }
    // A task of a withdrawn revision may mount it too.
    for name in servicesWithTasks(mounting: source) { stopService(name) }
    stopHeldServices()
    return true
  }

  private mutating func endFill(of source: String) {
    storage.cancelEpochs(for: [source], sentBy: sharedVolumes[source]?.fill?.attempt?.node)
    if let replaced = volumes.backedUp(source: source) { storage.remove(replaced) }
    sharedVolumes.update(source) {
      $0.fill = nil
      $0.isInForce = true
    }
    // The record of a local copy stays with that copy.
    if localVolumes[source]?.homes.allSatisfy({ $0.role == .planned }) ?? false { localVolumes[source] = nil }
    markSharedMounts(of: source)
  }

  /// Services that were stopped start again on the local volume, which the attempt has only read.
  ///
  /// - Parameter isInDoubt: lost entries may have completed the fill, so a local copy that was sent waits for an operator.
  mutating func failAttempt(of source: String, _ reason: FailureText, isInDoubt: Bool = false) {
    guard let attempt = sharedVolumes[source]?.fill?.attempt else { return }
    if attempt.stopsServices { storage.cancelEpochs(for: [source], sentBy: isInDoubt ? nil : attempt.node) }
    sharedVolumes.update(source) {
      $0.fill?.attempt = nil
      $0.fill?.failures += 1
      $0.fill?.lastFailure = reason
      if attempt.stopsServices { $0.fill?.stopsInVain += 1 }
    }
  }

  /// Ends the attempts that no longer copy the volume's data.
  mutating func endBrokenFills(isRecovery: Bool) {
    for volume in sharedVolumes.values {
      guard let attempt = volume.fill?.attempt else { continue }
      guard !isRecovery else {
        failAttempt(of: volume.source, "the cluster was recovered meanwhile", isInDoubt: true)
        continue
      }
      let copied = attempt.origin == nil ? nil : attempt.node
      guard
        originNode(of: volume) != copied || !nodes.has(attempt.node) || hasSeveralCopies(volume)
          || awaitsLocalFiles(volume)
      else { continue }
      failAttempt(of: volume.source, "its services, its local volume or its node changed meanwhile")
    }
  }
}
