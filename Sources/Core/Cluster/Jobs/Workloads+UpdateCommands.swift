import Timing

// Each command around an update is a job that the state derives from its service. The entry that deploys a new version
// adds a waiting run to both, so no later leader can skip or repeat one:
//
//   before: waiting → running → succeeded
//   service: held ───────────────────────→ rollout → completed
//   after:  waiting ───────────────────────────────────────────→ running → succeeded

/// Keeps a service from starting tasks of a version for which a `tercet.before-update` has not succeeded: its own,
/// or those of its `UpdateWait`.
public enum UpdateGate: UInt64, Hashable, Sendable {
  case open = 0
  /// No version of the service has run yet.
  case beforeFirstVersion = 1
  /// `ServiceState.previousRevision` goes on meanwhile.
  case beforeUpdate = 2
}

// MARK: Reading

extension ServiceState {
  /// The service as the scheduler keeps it up; nil if it may have no task. Behind a closed gate that is the previous
  /// version, under the rules of a paused rollout.
  public var admitted: ServiceState? {
    guard gate != .open else { return self }
    guard gate == .beforeUpdate, let previous = previousRevision, let template = template(of: previous) else {
      return nil
    }
    var result = self
    result.revision = previous
    result.specification.template = template
    result.rollout = Rollout(from: previous, to: previous, phase: .paused(reason: ""))
    return result
  }
}

extension Workloads {
  /// The latest run of a service's update command; nil if it has had none.
  public func latestRun(_ stage: UpdateCommands.Stage, of service: ServiceName) -> JobRun? {
    let job = stage.job(of: service)
    return services.updatedService(of: job) == nil ? nil : jobs[job]?.runs.last
  }

  func updateCommandRefusal(of service: Service, in stack: Stack) -> String? {
    if let owner = services.updatedService(of: ServiceName(stack: stack.name, service: service.name)) {
      return "\(service.name) is the job of an update command of \(owner); give the service another name"
    }
    guard let commands = service.updateCommands else { return nil }
    guard service.job == nil else { return "\(service.name) is a job, and cannot have update commands" }
    guard (.seconds(1)...Service.maximumDuration).contains(commands.timeLimit) else {
      return "service \(service.name): the time limit is not from one second to a year"
    }
    for stage in commands.stages {
      let job = stage.job(of: service.name)
      guard isValidName(job), !stack.services.contains(where: { $0.name == job }) else {
        return
          "service \(service.name): `\(stage.label)` needs the job name \(job), which is taken or longer than "
          + "63 characters; rename the service"
      }
    }
    return nil
  }
}

// MARK: Applying intents

extension Workloads {
  /// Updates the jobs of a service that was just deployed, and asks for their runs.
  ///
  /// - Parameter former: the service before this entry; nil at its first deploy.
  mutating func deployUpdateCommands(of name: ServiceName, after former: ServiceState?) {
    guard let service = services[name]?.specification else { return }
    guard service.updateCommands != nil || former?.specification.updateCommands != nil else { return }
    let isNewVersion = former?.specification.template != service.template
    for stage in UpdateCommands.Stage.allCases {
      let job = stage.job(of: name)
      guard let specification = service.job(for: stage) else {
        if services.updatedService(of: job) != nil { removeService(job) }
        continue
      }
      deploy(specification, as: job)
      services.update(job) { $0.updatedService = name.service }
      // The same file again repeats a command that has failed, but no other.
      let isOwed = stage == .after || former?.gate != .open
      guard isNewVersion || isOwed && latestRun(stage, of: name)?.hasFailed == true else { continue }
      jobs[job, default: JobState()].appendDeploy(at: log.index, due: 0)
      guard stage == .before, former?.gate ?? .open == .open else { continue }
      services.update(name) {
        $0.gate = former == nil ? .beforeFirstVersion : .beforeUpdate
        // The first version has a rollout only until its gate opens, so that a failure shows as one that is paused.
        if former == nil { $0.rollout = Rollout(from: log.index, to: log.index) }
      }
    }
    if service.updateCommands?.before == nil { services.update(name) { $0.openGate() } }
  }

  /// Opens gates and pauses rollouts by the results of their commands, whichever intent ended those.
  mutating func recordUpdateCommands(after proposal: Proposal) {
    let gated = services
    defer { recordUpdateWaits(since: gated) }
    for job in jobs.keys {
      guard let name = services.updatedService(of: job), let run = jobs[job]?.runs.last else { continue }
      if run.due == 0 {
        let now = proposal.wallClockMilliseconds / 1_000
        jobs.update(job) {
          $0.runs[$0.runs.count - 1].due = now
          $0.runs[$0.runs.count - 1].lastDue = now
        }
      }
      if case .rollingBack? = services[name]?.rollout?.phase, services[name]?.gate == .open {
        followRollback(of: name, in: job, skipping: run.trigger == .deploy)
        // The job has a new revision, and would keep a rollout until the next entry.
        if log.level >= .listsOperations, services[job]?.rollout != nil { recordJobs(after: proposal) }
      }
      guard job == UpdateCommands.Stage.before.job(of: name), services[name]?.gate != .open else { continue }
      services.update(name) { service in
        let reason: FailureText =
          "`\(UpdateCommands.Stage.before.label)` did not succeed (\(run.reason.stored)); see `tercet job logs \(job)`"
        service.rollout?.phase = run.hasFailed ? .paused(reason: reason) : .updating
        guard run.phase == .succeeded else { return }
        service.noteMigration()
        service.openGate()
      }
    }
  }

  /// `tercet job run` must not start the version that was taken back.
  private mutating func followRollback(of name: ServiceName, in job: ServiceName, skipping: Bool) {
    if skipping { jobs.update(job) { $0.skipWaitingRuns(because: "the update was rolled back") } }
    for stage in UpdateCommands.Stage.allCases where stage.job(of: name) == job {
      guard let own = services[name]?.specification.job(for: stage), own != services[job]?.specification
      else { continue }
      deploy(own, as: job)
    }
  }
}

extension ServiceState {
  mutating func openGate() {
    guard wait == nil else { return }
    if gate == .beforeFirstVersion {
      rollout = nil
      previousRevision = nil
      rollbackRevision = nil
      fallback = nil
    }
    gate = .open
  }
}

extension JobRun {
  /// Whether the run has ended without doing its work, and no other run has taken its place.
  public var hasFailed: Bool { !phase.isActive && phase != .succeeded && phase != .skipped }
}

extension Service {
  /// The job of the update command, or nil if the service has no command for the stage.
  fileprivate func job(for stage: UpdateCommands.Stage) -> Service? {
    guard let commands = updateCommands, let command = commands[stage] else { return nil }
    var own = template.withoutTraffic
    own.command = command
    // The old tasks keep their reservations, and may leave no room for another.
    own.resources.reservedNanoCPUs = 0
    own.resources.reservedMemoryBytes = 0
    // The job follows the service's data, and is never pinned itself.
    let kept = labels.filter { $0.name == Self.backupFirstLabel } + [Setting(Self.movableLabel, "true")]
    var result = Service(
      name: stage.job(of: name), template: own, placement: Placement(constraints: placement.constraints),
      restart: RestartPolicy(condition: .none), labels: kept)
    result.job = Job()
    result.job?.timeLimit = commands.timeLimit
    return result
  }
}
