// A job has no update that could fail, so it follows the services with which it shares a change.

/// A part of a template that several services can have in common.
private enum SharedPart: Hashable {
  case image(String)
  case secret(SecretID, version: String?)
  case variable(Setting)
}

extension TaskTemplate {
  private var sharedParts: Set<SharedPart> {
    Set(imageIdentities.map(SharedPart.image))
      .union((secrets ?? []).map { .secret($0.id, version: $0.version) })
      .union(environment.map(SharedPart.variable))
  }

  fileprivate func parts(newSince former: TaskTemplate) -> Set<SharedPart> {
    sharedParts.subtracting(former.sharedParts)
  }
}

extension State {
  /// Returns the stack's cron and event jobs that got a part of a service's rejected version in the same deploy. Call it
  /// when the service begins to roll back.
  mutating func takeBackJobs(sharingChangeWith name: ServiceName, rejected: UInt64) {
    guard featureLevel >= .rollsJobsBack, let service = services[name],
      let changes = service.template(of: rejected)?.parts(newSince: service.specification.template)
    else { return }
    for (other, job) in services where other.stack == name.stack && job.followsRollbacks {
      // Docker's client deploys each service in an entry of its own.
      let isSameDeploy = job.revision == rejected || isInLastDeploy(name) && isInLastDeploy(other)
      guard isSameDeploy, let former = job.rollbackTarget, former < job.revision,
        let template = job.template(of: former),
        !job.specification.template.parts(newSince: template).isDisjoint(with: changes),
        obstacle(toReturning: other, to: former) == nil
      else { continue }
      workloads.takeBack(other, to: former, undoing: rejected, .failure("\(name) was rolled back"))
      let rollback = JobState.SharedRollback(service: name, index: appliedIndex)
      workloads.jobs.update(other) { $0.rollback = rollback }
    }
  }

  /// The jobs that have returned to an earlier version with a service, while its rollback is reported.
  public func returnedJobs(with service: ServiceName) -> [ServiceName] {
    jobs.compactMap { name, job in job.rollback?.service == service ? name : nil }
  }

  /// The history's words for the jobs that the last entry has returned; empty if there are none.
  var noteOnReturnedJobs: String {
    jobs.compactMap { name, job -> String? in
      guard let rollback = job.rollback, rollback.index == appliedIndex else { return nil }
      return "; job \(name) returns with \(rollback.service)"
    }.joined()
  }
}

extension Workloads {
  /// A service whose update has not finished keeps its earlier version for a rollback. So does a job of that same update.
  ///
  /// - Parameter former: the services before this deploy.
  mutating func keepJobsRollbackTargets(ofStack stack: String, after former: ServiceMap) {
    guard log.level >= .rollsJobsBack else { return }
    let own = former.filter { $0.0.stack == stack }
    let unfinished = Set(
      own.map(\.1).filter { $0.isUpdateUndecided || $0.rollout?.isPaused ?? false }.map(\.revision))
    for (name, job) in own where job.followsRollbacks && unfinished.contains(job.revision) {
      guard let target = job.previousRevision, services[name]?.revision == log.index else { continue }
      services.update(name) { $0.previousRevision = target }
    }
  }
}

extension ServiceState {
  /// Whether a failed update is being rolled back, or has been and is still reported.
  public var isRejectingUpdate: Bool {
    switch rollout?.phase {
    case .rollingBack(.failure)?, .rolledBack?: true
    case .rollingBack(.requested)?, .updating?, .paused?, .completed?, nil: false
    }
  }

  /// A job that runs at each deploy may have migrated data, and keeps its version.
  fileprivate var followsRollbacks: Bool {
    guard let job = specification.job, updatedService == nil else { return false }
    return !job.runsOnDeploy
  }
}
