import Timing

// The changes of volumes that also stop tasks.

extension State {
  mutating func change(_ change: VolumeChange, _ proposal: Proposal) -> Outcome {
    let time = proposal.wallClockMilliseconds
    switch change {
    case .backup(let name, let change): return self.change(backupsOfVolume: name, change, proposal)
    case .move(let service, let node): return storage.beginMove(of: service, to: node, time: time)
    case .cancelMove(let service):
      guard let name = volumeMoves.first(where: { $1.isTransferring && $1.services.contains(service) })?.0
      else { return .unchanged }
      storage.endMove(of: name, BackupOutcome(.cancelled, "an operator cancelled it"))
      return .accepted
    case .hold(let stack, let isHeld, let owner):
      return hold(stack: stack, isHeld, by: owner, time: time)
    case .accept(let name, let node): return accept(volume: name, on: node)
    case .confirm(let confirmation, let node): return storage.confirm(confirmation, from: node)
    case .forget(let name): return storage.forget(volume: name)
    case .shared(let source, let change): return self.change(sharedVolume: source, change, time: time)
    case .endSearches(let results): return storage.endSearches(with: results)
    case .beginBatch(let goal): return beginBatch(goal, proposal)
    case .cancelBatch(let id):
      return cancelBatch(id, because: "an operator cancelled it", time: time)
    case .advanceBatch(let id, _): return advanceBatch(id, time: time)
    case .endStep(let id, let outcome):
      if let volume = volumes.values.first(where: { $0.backups.run?.stepID == id }),
        let run = volume.backups.run
      {
        advance(run, of: volume, outcome, time: time)
      } else if let (name, move) = volumeMoves.first(where: { $1.phase != .ended && $1.stepID == id }) {
        storage.advance(move, of: name, outcome, time: time)
        if volumeMoves[name]?.phase == .stopping { stopHeldServices() }
      } else if staleCopies.has(id), outcome.verdict == .succeeded {
        staleCopies[id] = nil
      } else {
        return .refused(reason: "volume step \(id.prefix(63)) has moved on")
      }
      return .accepted
    }
  }

  mutating func hold(stack: String, _ isHeld: Bool, by owner: HoldOwner, time: Int64) -> Outcome {
    guard isValidName(stack) else {
      return .refused(reason: "\(stack.prefix(63)) is not a valid name for a stack")
    }
    let former = holdOwners[stack]
    if owner != .unnamed {
      holdOwners[stack] = isHeld ? owner : nil
    } else if let former, !isHeld {
      return .refused(
        reason: "stack \(stack) stays held for its \(former); repeat `tercet cluster recover`, or run "
          + "`tercet cluster resume \(stack)`, with the managers' version of tercet")
    }
    guard isHeld != heldStacks.contains(stack) else {
      return holdOwners[stack] == former ? .unchanged : .accepted
    }
    if isHeld {
      stopTasks(ofStack: stack, time: time)
      heldStacks.insertSorted(stack)
      stopHeldServices()
    } else {
      heldStacks.removeAll { $0 == stack }
    }
    return .accepted
  }

  /// An operator's word that whatever a node has under the name is the volume's data. No file is touched.
  mutating func accept(volume name: String, on chosen: String?) -> Outcome {
    // A deploy that is refused for a new volume's copies has left no record of the volume.
    let mayBeNew =
      featureLevel >= .searchesVolumes && chosen != nil && VolumeSpecification.isValid(source: name)
    guard let volume = localVolumes[name] ?? (mayBeNew ? LocalVolume(name: name) : nil) else {
      return .refused(reason: "there is no volume \(name.prefix(255)); see `tercet volume ls`")
    }
    let homes = volume.homes.map(\.node)
    guard let node = chosen ?? (homes.count == 1 ? homes[0] : nil), homes.count < 2 || homes.contains(node)
    else {
      return .refused(
        reason: "volume \(name) is on \(homes.isEmpty ? "no node yet" : homes.joined(separator: " and ")); "
          + "name one with --node")
    }
    if let reason = storage.obstacle(toAccepting: name, on: node) { return .refused(reason: reason) }
    let old = homes.contains(node) ? [] : homes
    for user in services.users(of: [name]) where !isJob(user) {
      if pins.homeNodes(ofVolume: name, for: user).contains(where: old.contains) { stopService(user) }
      // A task that could not mount the volume may have used up its attempts.
      tasks.removeAll { _, task in
        task.service == user && (task.hasFailed || !task.isDone && task.node == node && task.attempt > 0)
      }
    }
    localVolumes[name] = volume
    localVolumes.update(name) {
      $0.relocate(from: old, to: node, marked: nil)
      $0.formerBackups?.awaitsRestore = false
    }
    setServiceCaches()
    return .accepted
  }

  /// Gives up the data of a service's group on a node and ends its tasks, so that the scheduler places them again.
  mutating func release(_ name: ServiceName, from node: String) -> Outcome {
    guard services.has(name) else { return .refused(reason: "there is no service \(name)") }
    guard let pinned = pins.pinnedNode(of: name) else { return .unchanged }
    guard pins.pinningNodes(of: name).contains(node) else {
      return .refused(reason: "the data of \(name) is on node \(pinned), not on \(node); see `tercet ps`")
    }
    let group = pins.pinGroup(of: name, on: node)
    let names = pins.storageNames(of: group, on: node)
    for member in group where pins.pinnedNode(of: member) != nil {
      tasks.removeAll { $1.service == member && $1.node == node && !$1.isDone }
    }
    storage.recordRelease(of: group, from: node)
    for name in names {
      localVolumes.update(name) {
        $0.forget(node: node)
        $0.slots.removeAll { slot, _ in group.contains(slot.service) }
        $0.releasedFrom = node
      }
    }
    return .accepted
  }

  /// Places a task's volumes as its assignment will, for a scheduler that goes on to the services that share them.
  public mutating func assume(_ task: Assignment) {
    let id = TaskID(max(tasks.keys.last?.rawValue ?? 0, appliedIndex << 20) + 1)
    tasks[id] = DesiredTask(
      id: id, service: task.service, slot: task.slot, node: task.node, revision: task.revision, attempt: 0)
    storage.locateVolumes()
  }

  /// Ends all searches, for a forecast.
  ///
  /// - Parameter located: by volume, the node on which its data was found.
  public mutating func assumeSearchesEnded(located: [String: String] = [:]) {
    let results = localVolumes.values.compactMap { $0.searchResult(located[$0.name]) }
    _ = storage.endSearches(with: results)
    guard !located.isEmpty, featureLevel >= .searchesVolumes else { return }
    recordReplicaPlacements()
    storage.locateVolumes()
  }

  /// Ends the tasks of the services that are held.
  mutating func stopHeldServices() {
    for name in services.keys where !isJob(name) && storage.volumeStop(of: name) != nil {
      stopService(name)
    }
    setServiceCaches()
  }

  /// The service's containers do not serve on as orphans either.
  mutating func stopService(_ name: ServiceName) {
    vacate { $0.service == name }
    services.update(name) { $0.stoppedAt = appliedIndex }
  }
}
