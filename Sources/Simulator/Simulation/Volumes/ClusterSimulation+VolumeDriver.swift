import Cluster
import Timing

// MARK: Marks, as in `VolumeMarks`

extension ClusterSimulation {
  private mutating func look(at proof: VolumeProof, on index: Int) -> VolumeSighting {
    noteAdoption(by: proof)
    switch proof.verdict(on: volumes.hosts[index].mark(of: proof.source)) {
    case .fits: break
    case .needsMark:
      volumes.hosts[index].directories[proof.source]?.mark = proof.epoch
      volumes.hosts[index].directories[proof.source]?.predatesRecovery = false
    case .mismatch(let reason): checkMismatch(with: proof, reason, on: index)
    }
    var seen = VolumeSighting(proof: proof, mark: volumes.hosts[index].mark(of: proof.source))
    seen.hasFiles = proof.isSearch && volumes.hosts[index].content(of: proof.source) != VolumeHistory.empty
    return seen
  }

  /// Returns the first mismatch.
  private mutating func verify(_ proofs: [VolumeProof], on index: Int) -> String? {
    for proof in proofs {
      if case .mismatch(let reason) = proof.verdict(on: look(at: proof, on: index).mark) { return reason }
    }
    return nil
  }

  /// The failure of a launch whose container must not mount its volumes; nil if it may.
  mutating func verifyVolumes(of launch: TaskLaunch, on index: Int) -> ActionResult? {
    guard volumes.isActive else { return nil }
    if volumes.hosts[index].lacksFile, launch.template.mounts(anyOf: [VolumeLayout.boundFile]),
      !machines[index].containers.has(launch.task.id)
    {
      return .failed("bind source path does not exist")
    }
    guard !launch.volumes.isEmpty else { return nil }
    volumes.hosts[index].driver?.nextSurvey = .origin
    guard !machines[index].containers.isDown, !machines[index].containers.has(launch.task.id) else {
      return nil
    }
    return verify(launch.volumes, on: index).map { .failed(FailureText($0)) }
  }
}

// MARK: Steps, as in `VolumeDriver`

extension ClusterSimulation {
  private static let stepDone = BackupOutcome(.succeeded, "")
  private static let engineDown = BackupOutcome(.failed, "the engine does not answer")

  mutating func apply(_ plan: VolumePlan, on index: Int, life: Int) -> ActionResult {
    guard volumes.isActive, isAlive(index, life) else { return .done }
    volumes.hosts[index].staged = volumes.hosts[index].staged.filter { plan.tokens.contains($0.key) }
    var driver = volumeDriver(on: index) ?? .init(life: life)
    if driver.watched != plan.watched {
      driver.watched = plan.watched
      driver.nextSurvey = now
    }
    driver.work = plan.steps.map { step in
      driver.work.first { $0.step.id == step.id } ?? begin(step, on: index)
    }
    volumes.hosts[index].driver = driver
    return .done
  }

  private func volumeDriver(on index: Int) -> VolumeHost.Driver? {
    volumes.hosts[index].driver.flatMap { isAlive(index, $0.life) ? $0 : nil }
  }

  /// The drills and the backups' first passes that the machine works on.
  func volumeTurns(on index: Int) -> [(token: String, beganAt: Instant)] {
    guard volumes.isActive else { return [] }
    let active = (volumeDriver(on: index)?.work ?? []).filter { work in
      switch work.step.work {
      case .backUp(_, .first), .backUp(_, .whole): work.outcome == nil
      case .restore(let job): work.outcome == nil && job.run.request.kind == .drill
      default: false
      }
    }
    return active.map { ($0.step.token, $0.beganAt) }
  }

  private mutating func begin(_ step: VolumeStep, on index: Int) -> VolumeHost.Work {
    let time: Duration =
      switch step.work {
      case .send(_, false), .backUp(_, .first), .restore, .export: .seconds(2)
      case .fill(let job) where !job.isLast: .seconds(2)
      default: .milliseconds(400)
      }
    schedule(.notice(machine: index), after: time)
    checkStopped(for: step, on: index)
    var work = VolumeHost.Work(step: step, beganAt: machines[index].clock.local(at: now), endsAt: now + time)
    if volumes.hosts[index].lacksFile, step.boundPaths.contains(VolumeLayout.boundFile) {
      work.outcome = BackupOutcome(.failed, "\(VolumeLayout.boundFile) does not exist")
    } else if step.work != .install, !step.proofs.isEmpty {
      work.outcome =
        machines[index].containers.isDown
        ? Self.engineDown : verify(step.proofs, on: index).map { BackupOutcome(.failed, FailureText($0)) }
    }
    return work
  }

  /// Ends the steps whose time has come, looks at the marks if that is due, and reports what has changed.
  mutating func observeVolumes(on index: Int) {
    guard volumes.isActive, !machines[index].isPaused, var driver = volumeDriver(on: index) else { return }
    for place in driver.work.indices
    where driver.work[place].outcome == nil && driver.work[place].endsAt <= now {
      attempt(&driver.work[place], on: index)
    }
    let earlier = driver.sightings
    if driver.nextSurvey <= now {
      let isDown = machines[index].containers.isDown
      driver.sightings = isDown ? [] : driver.watched.map { look(at: $0, on: index) }
      driver.nextSurvey = now + .seconds(isDown ? 5 : 30)
    }
    volumes.hosts[index].driver = driver
    if driver.sightings != earlier { tell(.volumeMarks(driver.sightings), on: index) }
    let reports = driver.work.map { work in
      var report = VolumeStepReport(id: work.step.id)
      report.outcome = work.outcome
      return report
    }
    if machines[index].lastObservations.volumes.change(to: reports) { tell(.volumes(reports), on: index) }
  }

  private mutating func attempt(_ work: inout VolumeHost.Work, on index: Int) {
    let step = work.step
    let mayFail = step.work != .setAside && !volumes.hosts[index].kept.contains(step.token)
    if machines[index].containers.isDown, !step.storage.isEmpty {
      work.outcome = mayFail ? Self.engineDown : nil
    } else if containers(blocking: step, on: index).isEmpty {
      let outcome = complete(&work, on: index)
      work.outcome = outcome
    }
    guard work.outcome == nil else { return }
    work.attempts += 1
    if mayFail, work.attempts >= 12 {
      work.outcome = BackupOutcome(.failed, "the volume is in use, or the receiver does not answer")
    }
    let pause: Duration = work.row != nil && work.attempts == 1 ? .milliseconds(300) : .seconds(2)
    work.endsAt = now + pause
    schedule(.notice(machine: index), after: pause)
  }

  func containers(blocking step: VolumeStep, on index: Int) -> [VolumeUser] {
    switch step.work {
    case .send(_, true), .backUp(_, .last):
      step.storage.flatMap { users(of: $0.source, on: index, writing: true) }
    case .fill(let job) where job.isLast:
      step.storage.flatMap { users(of: $0.source, on: index, writing: true) }
    case .install, .setAside: step.storage.flatMap { users(of: $0.source, on: index) }
    default: []
    }
  }

  /// The outcome, or nil if the work has to be tried again.
  private mutating func complete(_ work: inout VolumeHost.Work, on index: Int) -> BackupOutcome? {
    let step = work.step
    let names = step.storage.map(\.source)
    switch step.work {
    case .findRepository: break
    case .export(let job): return perform(job, on: index)
    case .fill(let job): return fill(job, &work, on: index)
    case .receive: for name in names { volumes.hosts[index].create(name) }
    case .backUp(let job, let pass):
      noteOutsideEffect("writes to a volume's repository")
      return backups.isDown ? Self.repositoryDown : backUp(job, pass, step, on: index)
    case .restore(let job): return backups.isDown ? Self.repositoryDown : restore(job, on: index)
    case .send(let node, let isLast):
      for name in names { volumes.hosts[index].create(name) }
      guard let receiver = machine(named: node), network.connects(index, receiver),
        network.connects(receiver, index),
        volumeDriver(on: receiver)?.work.contains(where: { $0.receives(step.token) }) == true
      else { return nil }
      let contents = names.map { ($0, volumes.hosts[index].content(of: $0)) }
      volumes.hosts[receiver].staged[step.token] = isLast ? Dictionary(uniqueKeysWithValues: contents) : nil
    case .install: return install(step, on: index)
    case .setAside:
      guard volumes.hosts[index].kept.insert(step.token).inserted else { break }
      for name in names where volumes.hosts[index].directories.has(name) {
        volumes.hosts[index].directories[name] = .init()
      }
    }
    return Self.stepDone
  }

  private mutating func backUp(
    _ job: VolumeJob, _ pass: VolumeStep.BackupPass, _ step: VolumeStep, on index: Int
  )
    -> BackupOutcome
  {
    let volume = job.run.specification.source
    guard pass == .finish || volumes.hosts[index].directories.has(volume) else {
      return BackupOutcome(.failed, "there is no such volume")
    }
    if pass == .last || pass == .whole { checkBackup(of: volume, by: step, on: index) }
    guard pass == .finish || pass == .whole else { return Self.stepDone }
    let point = job.restorePoint ?? RestorePoint(milliseconds: wallMilliseconds(of: index))
    volumes[volume].backup = (job.run.owners.first?.cluster ?? "", point)
    operations.effects.insert(.run(step.token, of: volume))
    counters[.volumeBackups] += 1
    return BackupOutcome(.succeeded, "backup \(step.token)")
  }

  private mutating func restore(_ job: VolumeJob, on index: Int) -> BackupOutcome {
    let volume = job.run.specification.source
    let token = job.run.token
    volumes.hosts[index].create(volume)
    guard let backup = volumes[volume].backup else { return BackupOutcome(.failed, "there is no backup") }
    var outcome = BackupOutcome(.succeeded, "backup \(token) is restored")
    guard job.run.request.isInPlace else {
      operations.effects.insert(.run(token, of: volume))
      return outcome
    }
    let content = volumes.newContent()
    volumes.hosts[index].staged[token] = [volume: content]
    volumes.restores.insert(token)
    operations.volumePoints[token] = backup.point
    outcome.origin = RestoreOrigin(cluster: backup.cluster, stanza: volume, label: token)
    outcome.restorePoint = backup.point
    return outcome
  }

  private mutating func install(_ step: VolumeStep, on index: Int) -> BackupOutcome {
    guard !volumes.hosts[index].kept.contains(step.token) else { return Self.stepDone }
    for volume in step.storage.map(\.source) {
      guard let content = volumes.hosts[index].staged[step.token]?[volume] else {
        return BackupOutcome(.failed, "the new data is gone")
      }
      volumes.hosts[index].directories[volume] = .init(
        content: content, mark: step.proofs.first { $0.source == volume }?.epoch,
        installedAt: invariants.appliedAnywhere)
      operations.effects.insert(.run(step.token, of: volume))
      guard volumes.restores.contains(step.token) else { continue }
      volumes[volume].newest?.append(content)
      counters[.volumeRestores] += 1
    }
    volumes.hosts[index].kept.insert(step.token)
    return Self.stepDone
  }
}

extension VolumeHost.Work {
  fileprivate func receives(_ token: String) -> Bool {
    if case .receive = step.work { step.token == token && outcome?.verdict == .succeeded } else { false }
  }
}
