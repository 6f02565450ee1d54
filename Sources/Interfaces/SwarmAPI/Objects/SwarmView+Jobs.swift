internal import Cluster
internal import Foundation

// A job's iteration is the number of its latest run. Swarm has no schedules, so a cron job is a service with one.

extension SwarmView {
  func latestRun(of name: ServiceName) -> JobRun? { state.jobs[name]?.runs.last { !$0.tasks.isEmpty } }

  /// The latest run that has started or is about to.
  func currentRun(of name: ServiceName) -> JobRun? {
    state.jobs[name]?.runs.last { !$0.tasks.isEmpty || $0.phase == .waiting }
  }

  /// Swarm counts a job's slots from 0, and its client's progress display relies on that.
  func swarmSlot(_ slot: Int, of name: ServiceName) -> Int {
    state.services[name]?.specification.job?.runsOnDeploy == true ? slot - 1 : slot
  }

  /// Docker's client waits until a job's tasks have completed. This ends its wait when they never will.
  func updateStatus(of name: ServiceName, job: Job) -> JSON? {
    guard job.runsOnDeploy, let run = currentRun(of: name) else {
      return JSON(["State": "completed", "Message": "the job runs on its schedule or events"])
    }
    if let wait = state.workloads.updateWait(of: name), wait.isStuck {
      return ["State": "paused", "Message": wait.reason.summary]
    }
    if run.phase.isActive { return nil }
    let message = "run \(run.number): \(run.phase); see `tercet job history \(name)`"
    return JSON(["State": run.phase == .succeeded ? "completed" : "paused", "Message": message])
  }

  /// An update lasts until its `tercet.after-update` has succeeded; nil if the rollout alone decides.
  func updateStatus(ofCommandAfter service: NamedService) -> JSON? {
    let stage = UpdateCommands.Stage.after
    guard service.state.rollout?.phase ?? .completed == .completed,
      let run = state.workloads.latestRun(stage, of: service.name),
      run.phase.isActive || run.hasFailed
    else { return nil }
    let message =
      "`\(stage.label)`, run \(run.number): \(run.phase); see `tercet job logs \(stage.job(of: service.name))`"
    return [
      "State": run.hasFailed ? "paused" : "updating", "Message": message, "StartedAt": timestamp(run.index),
    ]
  }

  func jobStatus(of name: ServiceName) -> JSON? {
    guard state.isJob(name) else { return nil }
    let run = latestRun(of: name)
    return [
      "JobIteration": JSON(["Index": currentRun(of: name)?.number ?? 0]),
      "LastExecution": run.map(Self.startTime),
    ]
  }

  /// `docker service ls` shows them as `1/2 (3/5 completed)`. Only the latest run's tasks count as completed.
  func jobTaskCounts(of name: ServiceName) -> JSON? {
    guard let runs = state.jobs[name]?.activeRuns else { return nil }
    let desired = runs.flatMap(\.tasks).filter { $0.phase == .running }.compactMap { state.tasks[$0.id] }
    return [
      "RunningTasks": desired.count { status(of: $0).state == .running }, "DesiredTasks": desired.count,
      "CompletedTasks": latestRun(of: name)?.tasks.count { $0.phase == .succeeded } ?? 0,
    ]
  }

  static func startTime(of run: JobRun) -> String {
    Date(timeIntervalSince1970: Double(run.startedMilliseconds / 1_000)).formatted(.iso8601)
  }
}
