import Cluster
import Raft

extension Job {
  func attributes(_ mode: Service.Mode) -> [Attribute] {
    let once = mode == .global ? "global-job" : "replicated-job"
    let unscheduled = hasEvents ? "job on events" : "disabled cron job"
    let kind = runsOnDeploy ? once : schedule == nil ? unscheduled : "cron job"
    let times = schedule.map { [Attribute("schedule", "\($0.expression) (\($0.zone.name))")] } ?? []
    return [Attribute("job", kind)] + times
  }

  /// Describes the effect of a change on a job.
  static func effect(from before: Service, to after: Service) -> String? {
    guard let job = after.job else { return nil }
    guard let old = before.job else { return "it becomes a job, and its tasks are stopped" }
    if before.template != after.template {
      return job.runsOnDeploy
        ? "it runs again" : "the next run has the change; a running one is not interrupted"
    }
    guard let zone = job.schedule?.zone, let oldZone = old.schedule?.zone, zone.name == oldZone.name,
      zone != oldZone
    else { return nil }
    return "this machine's tzdata has other rules for \(zone.name)"
  }
}
