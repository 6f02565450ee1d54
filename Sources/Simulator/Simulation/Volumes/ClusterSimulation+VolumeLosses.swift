import Cluster
import Timing

// Every case in which a volume may go on without its newest data is in this file.

// MARK: Reading the log

extension ClusterSimulation {
  /// Call this when a manager has applied entries that none had applied before.
  mutating func noteVolumes(in state: State) {
    if volumes.tasks.change(to: state.tasks) {
      for task in state.tasks.keys where volumes.placements[task] == nil { volumes.placements[task] = now }
    }
    noteDecisions(in: state)
    noteRestores(in: state)
    for (name, volume) in state.localVolumes {
      let isConfirmed = volume.homes.contains { $0.confirmedEpoch > 0 }
      volumes[name].confirmedAt = isConfirmed ? volumes[name].confirmedAt ?? state.appliedIndex : nil
    }
    countPhases(in: state)
  }

  private mutating func countPhases(in state: State) {
    for move in state.volumeMoves.values
    where volumes.counted.insert("\(move.token)/\(move.phase.rawValue)").inserted {
      switch move.phase {
      case .preparing, .starting: break
      case .copying: counters[.movesCopying] += 1
      case .stopping: counters[.movesStopping] += 1
      case .installing: counters[.movesInstalling] += 1
      case .ended: if move.outcome?.verdict == .succeeded { counters[.moves] += 1 }
      }
    }
    for volume in state.volumes.values {
      guard let run = volume.backups.run, run.phase == .stopping else { continue }
      if volumes.counted.insert(run.token).inserted { counters[.volumeStops] += 1 }
    }
  }

  /// - Parameter keeper: the machine whose directory is the data from now on; nil leaves that to the next writer.
  private mutating func giveUp(
    _ volume: String, for keeper: Int? = nil, because excuse: Excuse = .releasedData
  ) {
    grant(excuse, for: .dataStaysWithTask)
    var history = volumes[volume]
    history.newest = keeper.map { [volumes.hosts[$0].content(of: volume)] }
    history.decision = (now, invariants.appliedAnywhere, keeper)
    history.deletedMark = nil
    history.deletedOn = []
    volumes[volume] = history
  }

  private func knownVolumes(in state: State) -> [String] {
    let mounted = state.services.values.flatMap(\.revisions).flatMap(\.template.mounts).map(\.source)
    return Set(mounted + volumes.histories.keys).sorted()
  }

  /// The volumes that these services mount, and all that other services connect to them.
  private func connectedVolumes(of services: [ServiceName], in state: State) -> [String] {
    let mounted = knownVolumes(in: state).filter {
      state.services.users(of: [$0]).contains(where: services.contains)
    }
    let users = state.services.users(of: mounted)
    return users.allSatisfy(services.contains) ? mounted : connectedVolumes(of: users, in: state)
  }
}

// MARK: Operators' decisions

extension ClusterSimulation {
  mutating func noteRequest(_ request: RequestID, for intent: Intent) {
    switch intent {
    case .release, .forget, .volume(.accept): volumes.pending.append((request, intent))
    default: break
    }
  }

  private mutating func noteDecisions(in state: State) {
    let answered = volumes.pending.compactMap { pending in
      state.requests[pending.request].map { (answer: $0, intent: pending.intent) }
    }
    guard !answered.isEmpty else { return }
    volumes.pending.removeAll { state.requests[$0.request] != nil }
    for (answer, intent) in answered.sorted(by: { $0.answer.index < $1.answer.index })
    where answer.outcome == .accepted {
      switch intent {
      case .release(let service, let node): giveUp(connectedVolumes(of: [service], in: state), on: node)
      case .forget(let node):
        let mounted = state.services.values.flatMap(\.specification.template.mounts).map(\.source)
        giveUp(volumes.histories.keys.filter { !mounted.contains($0) }, on: node)
      case .volume(.accept(let volume, let node)): giveUp(volume, for: machine(named: node))
      default: break
      }
    }
  }

  /// Data on another node is not given up, unless a recovery has lost the move that took it there.
  private mutating func giveUp(_ candidates: [String], on node: String) {
    for volume in candidates {
      let holders = volumes.holders(of: volume)
      let isUnknown = holders.allSatisfy { isUnknownCopy(of: volume, on: $0) }
      // The sender of a move may still have the content that was deleted on the receiver.
      let homes = holders + volumes[volume].deletedOn
      if isUnknown || homes.contains(where: { machines[$0].name == node }) { giveUp(volume) }
    }
  }

  private func isUnknownCopy(of volume: String, on index: Int) -> Bool {
    volumes.hosts[index].directories[volume]?.predatesRecovery == true
      && volumes.hosts[index].directories[volume]?.installedAt ?? 0 >= volumes.recoveredAt
  }

  /// A restore replaces its own volume. The connected ones await their own, or are given up by `release --restore`.
  private mutating func noteRestores(in state: State) {
    for declared in state.volumes.values {
      let volume = declared.specification.source
      if declared.awaitsRestore { volumes[volume].wasAwaited = true }
      if let run = declared.backups.run, run.phase == .opening { volumes.openings[volume] = run }
      guard let run = volumes.openings[volume], let result = declared.backups.lastRestore,
        result.id == run.id,
        let node = machine(named: run.node)
      else { continue }
      volumes.openings[volume] = nil
      guard result.outcome.verdict == .succeeded else { continue }
      giveUp(volume, for: node)
      for other in connectedVolumes(of: state.services.users(of: [volume]), in: state) where other != volume {
        let hasData = !volumes[other].allows(VolumeHistory.empty)
        if state.volumes.backedUp(source: other)?.awaitsRestore == true {
          giveUp(other)
          if hasData { volumes[other].newest = [] }
        } else if run.request.abandonsData, !hasData || volumes.holders(of: other) != [node] {
          giveUp(other)
        }
      }
    }
  }
}

// MARK: Losses that no manager can notice

extension ClusterSimulation {
  /// A lost move excuses nothing, but the loss of the entry that confirmed a volume's first mark does, and so does that of
  /// an operator's decision.
  mutating func noteRecoveryOfVolumes(losingCommits: Bool) {
    let last = invariants.appliedAnywhere
    volumes.recoveredAt = last
    for (volume, history) in volumes.histories {
      for index in machines.indices { volumes.hosts[index].directories[volume]?.predatesRecovery = true }
      if losingCommits, history.confirmedAt ?? .max > last || history.decision?.index ?? 0 > last {
        giveUp(volume, because: .unconfirmedMark)
      }
    }
  }

  /// A deletion goes unnoticed until the log has confirmed the first mark.
  mutating func noteDeletion(of volume: String, marked mark: UInt64?, on index: Int) {
    volumes[volume].deletedOn.append(index)
    volumes[volume].deletedMark = mark
    volumes[volume].wasDeleted = true
    if isExcused(.dataStaysWithTask, by: [.unconfirmedMark: volumes[volume].confirmedAt == nil]) {
      volumes[volume].newest?.append(VolumeHistory.empty)
    }
  }

  /// The same holds until the node has learnt of that.
  mutating func noteAdoption(by proof: VolumeProof) {
    guard proof.isHome, proof.oldest == 0, proof.epoch <= volumes[proof.source].deletedMark ?? 0 else {
      return
    }
    grant(.unconfirmedMark, for: .dataStaysWithTask)
    volumes[proof.source].deletedMark = nil
    volumes[proof.source].newest?.append(VolumeHistory.empty)
  }
}
