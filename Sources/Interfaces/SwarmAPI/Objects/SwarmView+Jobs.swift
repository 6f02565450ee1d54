internal import Cluster
internal import Foundation

// Swarm has no schedules: a cron job appears as a job whose iteration is the number of its latest run.

extension SwarmView {
  func latestRun(of name: ServiceName) -> JobRun? { state.jobs[name]?.runs.last { !$0.tasks.isEmpty } }

  /// The latest run that has started or is about to.
  private func currentRun(of name: ServiceName) -> JobRun? {
    state.jobs[name]?.runs.last { !$0.tasks.isEmpty || $0.phase == .waiting }
  }

  /// Docker's client waits until a job's tasks have completed. This ends its wait when they never will.
  func updateStatus(of name: ServiceName, job: Job) -> JSON? {
    guard job.runsOnDeploy, let run = currentRun(of: name) else {
      return JSON(["State": "completed", "Message": "an update starts no run"])
    }
    if run.phase.isActive { return nil }
    let message = "run \(run.number): \(run.phase); see `tercet job history \(name)`"
    return JSON(["State": run.phase == .succeeded ? "completed" : "paused", "Message": message])
  }

  /// An update lasts until its `tercet.after-update` has succeeded; nil if the rollout alone decides.
  func updateStatus(ofCommandAfter service: NamedService) -> JSON? {
    let stage = UpdateCommands.Stage.after
    guard service.state.rollout?.phase ?? .completed == .completed,
      let run = state.latestRun(stage, of: service.name),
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

extension Service {
  /// As in the `mode` filter.
  var swarmMode: String { (mode == .global ? "global" : "replicated") + (job == nil ? "" : "-job") }

  var swarmJobMode: JSON? {
    guard job != nil else { return nil }
    guard case .replicated(let count) = mode else { return ["GlobalJob": JSON([:])] }
    return ["ReplicatedJob": JSON(["MaxConcurrent": count, "TotalCompletions": count])]
  }
}
