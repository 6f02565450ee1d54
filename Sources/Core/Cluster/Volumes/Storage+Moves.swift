extension Storage {
  mutating func beginMove(of name: ServiceName, to chosen: String?, time: Int64) -> Outcome {
    guard services.has(name) else { return .refused(reason: "there is no service \(name)") }
    guard let pinned = pins.pinnedNode(of: name) else {
      return .refused(reason: "\(name) is not pinned to a node, so it has no data to move")
    }
    guard let from = departure(of: name, to: chosen) else { return .unchanged }
    let chosen = chosen ?? (pins.volumeSplit(of: name) == nil ? nil : pinned)
    let group = pins.pinGroup(of: name, on: from)
    guard let to = chosen ?? newNode(for: group, besides: from) else {
      return .refused(reason: "no other node can take \(name)")
    }
    let storage = mounts(named: pins.storageNames(of: group, on: from), of: group)
    if let reason = misfit(of: to, for: group) ?? obstacle(toMoving: storage, of: group, from: from, to: to) {
      return .refused(reason: "\(name) cannot move: \(reason)")
    }
    for volume in volumes.values where storage.contains(where: { $0.source == volume.specification.source }) {
      volumes.update(volume.name) {
        $0.backups.end(BackupOutcome(.cancelled, "a move took its place"), time: time)
      }
    }
    volumeMoves.removeAll { !$1.isTransferring && $1.services.contains(name) }
    volumeMoves[name] = VolumeMove(
      id: log.index, token: "\(log.index)-\(log.runSuffix(time: time))", from: from, to: to,
      services: group,
      storage: storage)
    return .accepted
  }

  /// The node that a move would take data from; nil if there is none. Volumes that are on different nodes come
  /// together, those of one node at a time.
  func departure(of name: ServiceName, to chosen: String?) -> String? {
    let target = chosen ?? (pins.volumeSplit(of: name) == nil ? nil : pins.pinnedNode(of: name))
    return pins.pinningNodes(of: name).first { $0 != target }
  }

  private func obstacle(
    toMoving storage: [Mount], of group: [ServiceName], from node: String, to target: String
  ) -> String? {
    guard nodes[node]?.health == .ready else {
      return "node \(node), which has its data, is lost; bring it back, or see `tercet release --help`"
    }
    if let odd = storage.first(where: { !$0.isPlainDirectory || $0.source.utf8.contains(UInt8(ascii: "{")) })
    {
      return
        "\(odd.source) has a placeholder, a volume plugin or a file system of its own; copy it yourself, "
        + "and use `tercet release`"
    }
    let names = storage.map(\.source)
    if let taken = names.first(where: { localVolumes[$0]?.home(on: target)?.role == .sole }) {
      return "node \(target) has a copy of \(taken) that other services have written"
    }
    if let other = otherWriter(of: names, besides: group) {
      return "\(other) writes to the same storage and is not pinned with it"
    }
    for reader in services.users(of: names) where !group.contains(reader) {
      let constraints = services[reader]?.specification.placement.constraints ?? []
      guard nodes[node]?.satisfies(constraints) == true, nodes[target]?.satisfies(constraints) != true else {
        continue
      }
      return
        "\(reader) reads the same storage and does not fit node \(target); deploy another constraint first"
    }
    let restored = volumes.values.first {
      names.contains($0.specification.source) && ($0.awaitsRestore || hasReleasedConflict(ofMoving: $0))
    }
    return restored.map { "volume \($0.name) is being restored, or awaits that" }
  }

  /// The job of an update command runs where its service is pinned, so it follows a move.
  private func otherWriter(of names: [String], besides group: [ServiceName]) -> ServiceName? {
    services.users(of: names, writing: true).first { !group.contains(services.updatedService(of: $0) ?? $0) }
  }

  mutating func advance(_ move: VolumeMove, of name: ServiceName, _ outcome: BackupOutcome, time: Int64) {
    guard outcome.verdict == .succeeded else { return endMove(of: name, outcome) }
    switch move.phase {
    case .preparing: volumeMoves.update(name) { $0.phase = .copying }
    case .copying:
      volumeMoves.update(name) {
        $0.phase = .stopping
        $0.stoppedMilliseconds = time
      }
      reserveEpochs(for: move.storage.map(\.source))
    case .stopping: volumeMoves.update(name) { $0.phase = .installing }
    case .installing:
      pin(move.services, to: move.to)
      for storage in move.storage {
        localVolumes.update(storage.source) {
          $0.relocate(from: [move.from], to: move.to, marked: $0.pendingEpoch)
        }
      }
      addStaleCopy(of: move.storage, on: move.from, token: move.token)
      guard log.level >= .listsOperations else { fallthrough }
      volumeMoves.update(name) {
        $0.phase = .starting
        $0.isInstalled = true
      }
    case .starting:
      let tenths = max(0, time &- move.stoppedMilliseconds) / 100
      let message: FailureText =
        "the data is on node \(move.to), after a stop of \(tenths / 10).\(tenths % 10) s"
      volumeMoves.update(name) {
        $0.phase = .ended
        $0.outcome = BackupOutcome(.succeeded, message)
      }
    case .ended: break
    }
  }

  /// The data stays where it is.
  ///
  /// - Parameter isInDoubt: lost entries may have completed the move, so both nodes keep what they have.
  mutating func endMove(of name: ServiceName, _ outcome: BackupOutcome, isInDoubt: Bool = false) {
    guard let move = volumeMoves[name] else { return }
    var outcome = outcome
    if move.stopsServices, let reason = misfit(of: move.from, for: move.services, isReturn: true) {
      outcome.message += "; its services cannot start there again: \(reason)"
    }
    if move.isInstalled {
      outcome.message = "the data is on node \(move.to), but \(outcome.message)"
    } else {
      cancelEpochs(for: move.storage.map(\.source), sentBy: isInDoubt ? nil : move.from)
    }
    if move.phase == .installing, !isInDoubt {
      addStaleCopy(of: move.storage, on: move.to, token: "\(move.token)-undone")
    }
    volumeMoves.update(name) {
      $0.phase = .ended
      $0.outcome = outcome
    }
  }

  /// Whether a fill has shared every volume that the move took along for the service. The service may then run
  /// on any node.
  public func sharesMovedVolumes(_ name: ServiceName, of move: VolumeMove) -> Bool {
    let sources = move.storage.map(\.source)
    let moved = services[name]?.liveTemplates.flatMap(\.mounts).filter { sources.contains($0.source) } ?? []
    return !moved.isEmpty && moved.allSatisfy(\.isShared)
  }

  /// Ends the moves whose services or nodes are no longer what they were, and forgets those of removed services.
  mutating func checkMoves(isRecovery: Bool) {
    for (name, move) in volumeMoves
    where move.phase == .starting && !pins.pinningNodes(of: name).contains(move.to) {
      guard !sharesMovedVolumes(name, of: move) else { continue }
      endMove(of: name, BackupOutcome(.failed, "its services have left that node meanwhile"))
    }
    for (name, move) in volumeMoves where move.isTransferring {
      if log.level >= .listsOperations, nodes[move.to]?.availability == .drained {
        endMove(of: name, BackupOutcome(.cancelled, "node \(move.to) was drained meanwhile"))
        continue
      }
      let names = move.storage.map(\.source)
      let isIntact =
        pins.pinningNodes(of: name).contains(move.from)
        && pins.pinGroup(of: name, on: move.from) == move.services
        && nodes.has(move.to)
        && pins.storageNames(of: move.services, on: move.from) == names
        && otherWriter(of: names, besides: move.services) == nil
      guard isRecovery || !isIntact else { continue }
      let reason = isRecovery ? "the cluster was recovered" : "its services, volumes or nodes changed"
      endMove(
        of: name, BackupOutcome(.failed, "\(reason) meanwhile"),
        isInDoubt: isRecovery && log.level >= .locatesVolumes)
    }
    for name in volumeMoves.keys where !services.has(name) { volumeMoves[name] = nil }
  }
}
