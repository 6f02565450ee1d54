import Raft

// MARK: Moves

extension State {
  mutating func beginMove(of name: ServiceName, to chosen: String?, time: Int64, at index: Index) -> Outcome {
    guard services.has(name) else { return .refused(reason: "there is no service \(name)") }
    guard let from = pinnedNode(of: name) else {
      return .refused(reason: "\(name) is not pinned to a node, so it has no data to move")
    }
    if let running = volumeMoves.values.first(where: { $0.phase != .ended && $0.services.contains(name) }) {
      return .refused(
        reason: "\(name) is moving to node \(running.to); wait for it, or run `tercet move \(name) --cancel`")
    }
    guard chosen != from else { return .unchanged }
    let group = pinGroup(of: name)
    guard let to = chosen ?? newNode(for: group, besides: from) else {
      return .refused(reason: "no other node can take \(name)")
    }
    let storage = storage(of: group)
    if let reason = misfit(of: to, for: group) ?? obstacle(toMoving: storage, of: group, from: from, to: to) {
      return .refused(reason: "\(name) cannot move: \(reason)")
    }
    for volume in volumes.values where storage.contains(where: { $0.source == volume.specification.source }) {
      volumes.update(volume.name) {
        $0.backups.end(BackupOutcome(.cancelled, "a move took its place"), time: time)
      }
    }
    volumeMoves.removeAll { $1.phase == .ended && $1.services.contains(name) }
    volumeMoves[name] = VolumeMove(
      id: index, token: "\(index)-\(runSuffix(at: index, time: time))", from: from, to: to, services: group,
      storage: storage)
    return .accepted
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
    if let other = otherWriter(of: names, besides: group) {
      return "\(other) writes to the same storage and is not pinned with it"
    }
    for reader in users(of: names) where !group.contains(reader) {
      let constraints = services[reader]?.specification.placement.constraints ?? []
      guard nodes[node]?.satisfies(constraints) == true, nodes[target]?.satisfies(constraints) != true else {
        continue
      }
      return
        "\(reader) reads the same storage and does not fit node \(target); deploy another constraint first"
    }
    let restored = volumes.values.first {
      names.contains($0.specification.source)
        && ($0.awaitsRestore || $0.backups.run?.request.kind == .restore)
    }
    return restored.map { "volume \($0.name) is being restored, or awaits that" }
  }

  /// The job of an update command runs where its service is pinned, so it follows a move.
  private func otherWriter(of names: [String], besides group: [ServiceName]) -> ServiceName? {
    users(of: names, writing: true).first { !group.contains(updatedService(of: $0) ?? $0) }
  }

  mutating func advance(
    _ move: VolumeMove, of name: ServiceName, _ outcome: BackupOutcome, time: Int64, at index: Index
  ) {
    guard outcome.verdict == .succeeded else { return endMove(of: name, outcome) }
    switch move.phase {
    case .preparing: volumeMoves.update(name) { $0.phase = .copying }
    case .copying:
      volumeMoves.update(name) { ($0.phase, $0.stoppedMilliseconds) = (.stopping, time) }
      stopHeldServices(at: index)
    case .stopping: volumeMoves.update(name) { $0.phase = .installing }
    case .installing:
      pin(move.services, to: move.to)
      addStaleCopy(of: move.storage, on: move.from, token: move.token)
      let tenths = max(0, time &- move.stoppedMilliseconds) / 100
      let message = "the data is on node \(move.to), after a stop of \(tenths / 10).\(tenths % 10) s"
      volumeMoves.update(name) { ($0.phase, $0.outcome) = (.ended, BackupOutcome(.succeeded, message)) }
    case .ended: break
    }
  }

  /// The data stays where it was.
  mutating func endMove(of name: ServiceName, _ outcome: BackupOutcome) {
    guard let move = volumeMoves[name] else { return }
    var outcome = outcome
    if move.stopsServices, let reason = misfit(of: move.from, for: move.services) {
      outcome.message += "; its services cannot start there again: \(reason)"
    }
    if move.phase == .installing {
      addStaleCopy(of: move.storage, on: move.to, token: "\(move.token)-undone")
    }
    volumeMoves.update(name) { ($0.phase, $0.outcome) = (.ended, outcome) }
  }

  /// Ends the moves whose services are no longer what they were, and forgets those of removed services.
  mutating func checkMoves(isRecovery: Bool) {
    for (name, move) in volumeMoves where move.phase != .ended {
      let names = move.storage.map(\.source)
      let isIntact =
        pinnedNode(of: name) == move.from && pinGroup(of: name) == move.services && nodes.has(move.to)
        && storageNames(of: move.services) == names
        && otherWriter(of: names, besides: move.services) == nil
      guard isRecovery || !isIntact else { continue }
      let reason = isRecovery ? "the cluster was recovered" : "its services, volumes or nodes changed"
      endMove(of: name, BackupOutcome(.failed, "\(reason) meanwhile"))
    }
    for name in volumeMoves.keys where !services.has(name) { volumeMoves[name] = nil }
  }
}
