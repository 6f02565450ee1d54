import Cluster
import Timing

extension Controllers {
  /// Begins the volumes' backups and drills that are due, and moves runs and moves on when a node has done its part.
  mutating func decideVolumes(_ input: ControllerInput, _ pass: inout ControllerPass) {
    guard input.state.storage.hasVolumeData else { return }
    for volume in input.state.volumes.values where volume.specification.backup != nil {
      decideAdoption(of: volume, input, &pass)
      if let run = volume.backups.run {
        if let outcome = end(of: run, volume, input, &pass) {
          pass.propose(.volume(.endStep(run.stepID, outcome)))
        }
      } else if let kind = due(for: volume, input, &pass) {
        pass.schedule(.volume(.backup(volume.name, .begin(BackupRequest(kind)))), input)
      }
    }
    for move in input.state.volumeMoves.values where move.phase != .ended {
      if let outcome = end(of: move, input, &pass) { pass.propose(.volume(.endStep(move.stepID, outcome))) }
    }
    for (node, report) in input.reports {
      for mark in report.markedVolumes where input.state.storage.awaits(mark, from: node) {
        pass.propose(.volume(.confirm(mark, node: node)))
      }
    }
    decideSearches(input, &pass)
    for (name, service) in input.state.services {
      if service.replicaPlacement != nil, let reason = input.state.storage.undecidedReplicas(of: name) {
        pass.note(.replicasShareVolume, "\(reason)", subject: "\(name)")
      }
      guard let reason = input.state.pins.volumeSplit(of: name) else { continue }
      pass.note(.volumesSplit, "\(name) gets no new task: \(reason)", subject: "\(name)")
    }
    for copy in input.state.staleCopies.values {
      guard let outcome = outcome(of: copy.stepID, on: copy.node, input), outcome.verdict == .succeeded else {
        continue
      }
      pass.propose(.volume(.endStep(copy.stepID, outcome)))
    }
  }

  func outcome(of step: String, on node: String, _ input: ControllerInput) -> BackupOutcome? {
    input.report(of: node, within: settings.nodeHeardWithin)?.volumeSteps.first { $0.id == step }?.outcome
  }

  private func loss(of node: String, _ input: ControllerInput) -> BackupOutcome? {
    input.isAbsent(node, settings) ? BackupOutcome(.failed, "node \(node) was lost meanwhile") : nil
  }

  // MARK: Backups, drills and restores

  /// How the run's present phase has ended; nil while it goes on.
  private mutating func end(
    of run: BackupRun, _ volume: VolumeState, _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> BackupOutcome? {
    let state = input.state
    let source = [volume.specification.source]
    let done = BackupOutcome(.succeeded, "")
    let isBackup = run.request.kind == .backup
    let isLate = hasExpired(state.deadline(of: run, volume), input, &pass)
    // The node may have replaced the data, so only it can end this phase.
    if run.phase == .opening {
      if isLate { noteOverdue(run, of: volume.name, &pass) }
      return outcome(of: run.stepID, on: run.node, input)
    }
    if let loss = loss(of: run.node, input) { return loss }
    if isBackup, run.phase != .finishing, !state.storage.dataNodes(ofVolume: source[0]).contains(run.node),
      run.phase == .working || state.storage.holder(of: volume) == nil
    {
      return BackupOutcome(.failed, "its services left node \(run.node) meanwhile")
    }
    let limit = volume.specification.procedure.timeLimit
    if isLate {
      return BackupOutcome(
        .failed, "its services were stopped for \(DurationText(limit)), the `time_limit`")
    }
    switch run.phase {
    case .waiting:
      return state.storage.runningExcludedJob(of: volume) != nil || awaitsDatabase(run, volume, input, &pass)
        ? nil : done
    case .marking, .lastMarking: return restorePoint(for: run, volume, input, &pass)
    case .staged: return nil
    case .stopping:
      // After the replacement, each half waits for its node.
      if let partner = state.backups.partner(of: run)?.run,
        [run.node, partner.node].contains(where: { input.silence(of: $0) >= settings.nodeHeardWithin })
      {
        return nil
      }
      let own = isBackup ? [] : state.services.keys.filter { $0.stack == volume.stack }
      let stopped = own + state.services.users(of: source, writing: isBackup)
      let isQuiet = state.storage.runningCommand(on: source, writing: isBackup) == nil
      return isQuiet && hasStopped(stopped, since: volume.backups.stoppedAt, input) ? done : nil
    case .working, .lastPass, .finishing, .opening:
      guard let outcome = outcome(of: run.stepID, on: run.node, input) else { return nil }
      guard isBackup, run.phase == .working, outcome.verdict == .succeeded, outcome.isIntermediate else {
        return outcome
      }
      // The stop is next.
      if let reason = state.storage.obstacle(toStoppingWritersOf: volume, on: run.node) {
        return BackupOutcome(.failed, FailureText(reason))
      }
      return state.storage.runningCommand(on: source, writing: true) == nil ? done : nil
    }
  }

  private mutating func due(for volume: VolumeState, _ input: ControllerInput, _ pass: inout ControllerPass)
    -> BackupRequest.Kind?
  {
    guard let plan = volume.specification.backup, !input.state.storage.isNew(volume),
      let node = readyHolder(of: volume, input)
    else {
      return nil
    }
    let steady = Condition.volumeSteady(volume: volume.name, node: node)
    let isSettled = timers.hasHeld(steady, for: Self.backupSettlesAfter, &pass)
    return volume.backups.due(
      by: plan, isSettled: isSettled, hasGap: needsNewPoint(volume, input), at: input.wallClockMilliseconds)
  }

  /// The node on which a backup could begin now. A node without a recent report is not ready, so the backup waits.
  func readyHolder(of volume: VolumeState, _ input: ControllerInput) -> String? {
    guard !volume.awaitsRestore,
      let node = input.state.storage.holder(of: volume), input.state.nodes[node]?.health == .ready,
      let report = input.report(of: node, within: settings.nodeHeardWithin), !report.lacksEngine,
      input.state.storage.obstacle(toStoppingWritersOf: volume, on: node) == nil
    else { return nil }
    // Docker creates the volume with the first container, and a command needs one that runs.
    let isStarting = input.state.services.users(of: [volume.specification.source], writing: true).contains {
      name in
      input.index.tasks(of: name).contains { [nil, .preparing].contains(input.phase(of: $0)) }
    }
    return isStarting ? nil : node
  }

  // MARK: Moves

  private mutating func end(of move: VolumeMove, _ input: ControllerInput, _ pass: inout ControllerPass)
    -> BackupOutcome?
  {
    if let loss = loss(of: move.to, input) ?? loss(of: move.activeNode, input) { return loss }
    let isLate = hasExpired(input.state.deadline(of: move), input, &pass)
    if move.phase == .starting { return start(after: move, isLate: isLate, input) }
    if isLate { return BackupOutcome(.failed, "its services were stopped for 30 minutes") }
    if let failure = outcome(of: move.receiverStepID, on: move.to, input), failure.verdict != .succeeded {
      return BackupOutcome(.failed, "on node \(move.to): \(failure.message)")
    }
    guard let outcome = outcome(of: move.stepID, on: move.activeNode, input) else { return nil }
    guard outcome.verdict == .succeeded else {
      return BackupOutcome(.failed, "on node \(move.activeNode): \(outcome.message)")
    }
    guard move.phase == .preparing || move.phase == .copying else { return outcome }
    if let name = move.services.first(where: { wouldStartAgain($0, input) }) {
      return BackupOutcome(
        .failed,
        "the task of \(name) is still running, and with `condition: none` it must not start again; wait until it has "
          + "ended, or deploy another restart condition")
    }
    if let reason = lackOfRoom(for: move, input) {
      return BackupOutcome(.failed, "node \(move.to) \(reason)")
    }
    let isBusy = input.state.storage.runningCommand(on: move.storage.map(\.source)) != nil
    return move.phase == .copying && (isBusy || input.state.nodes[move.to]?.health != .ready)
      ? nil : outcome
  }

  /// A move only waits for a job's task, and stops any other.
  private func wouldStartAgain(_ name: ServiceName, _ input: ControllerInput) -> Bool {
    guard let service = input.state.services[name], service.isNeverRestarted, !service.isJob else {
      return false
    }
    return input.index.tasks(of: name).contains { !$0.isDone }
  }

  /// How the start of a move's services has ended; nil while one may still come to serve.
  private func start(after move: VolumeMove, isLate: Bool, _ input: ControllerInput) -> BackupOutcome? {
    let state = input.state
    var isServing = true
    for name in move.services where !state.storage.awaitsOperator(name) {
      guard let service = state.services[name]?.admitted, state.desiredTasks(of: service) > 0 else {
        continue
      }
      let tasks = input.index.tasks(of: name)
      let serves = tasks.contains {
        (input.phase(of: $0) == .serving || input.standing(of: $0, in: service) == .finished)
          && input.silence(of: $0.node) < settings.nodeHeardWithin
      }
      if serves { continue }
      isServing = false
      let isPinned = !state.storage.sharesMovedVolumes(name, of: move)
      var cause: FailureText? = isLate ? "it was not ready in time" : nil
      if isPinned, let reason = exclusion(of: name, service, from: move.to, input) { cause = reason }
      // One failure may be an accident.
      let lastAttempt = service.specification.restart.maximumAttempts == 1 ? 1 : 2
      switch tasks.last.map({ (input.standing(of: $0, in: service), $0.attempt) }) {
      case (.abandoned(let message), _)?, (.failed(let message), lastAttempt...)?: cause = message
      default: break
      }
      guard let cause else { continue }
      guard isPinned else { return BackupOutcome(.failed, "\(name) does not serve: \(cause)") }
      return BackupOutcome(
        .failed, "\(name) does not serve there (`tercet move \(name) \(move.from)` takes it back): \(cause)")
    }
    return isServing ? BackupOutcome(.succeeded, "") : nil
  }

  /// Why a service will get no task on the node that it is pinned to; nil if it may get one.
  private func exclusion(
    of name: ServiceName, _ service: ServiceState, from node: String, _ input: ControllerInput
  ) -> FailureText? {
    let state = input.state
    let isLeft = input.index.tasks(of: name).allSatisfy { input.standing(of: $0, in: service).isFailed }
    if isLeft, state.nodes[node]?.availability == .drained, state.returnNodes(of: name).isEmpty {
      return "that node is drained"
    }
    return state.services.fits(name, on: state.nodes[node]) ? nil : "its constraints exclude that node"
  }

  /// Why the services could not start on their new node; nil if they could.
  private func lackOfRoom(for move: VolumeMove, _ input: ControllerInput) -> String? {
    if input.state.nodes[move.to]?.availability == .drained { return "is drained" }
    var scheduler = Scheduler(input, settings: settings, setbacks: setbacks)
    for name in move.services where !input.state.isJob(name) {
      guard let service = input.state.services[name], let node = input.state.nodes[move.to] else { continue }
      if let reason = scheduler.takenPort(of: name, service, on: move.to)
        ?? scheduler.shortage(for: service, on: node)
      {
        return "\(reason) for \(name)"
      }
      scheduler.keep(name, on: move.to)
    }
    return nil
  }
}
