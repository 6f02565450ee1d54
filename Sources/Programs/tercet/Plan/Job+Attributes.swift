import Cluster
import Timing

extension Stack {
  /// Describes the part of `service_completed_successfully` in the change of one of its services; nil if it has none.
  func effectOfAwaitedJobs(from before: Service?, to after: Service) -> String? {
    let isNew = before?.template != after.template
    var parts: [String] = []
    let dependents = services.map(\.name).filter { awaitedJobs(of: $0).contains(after.name) }
    if !dependents.isEmpty, isNew || before?.job?.isAwaited == nil {
      parts.append(
        "it runs to completion before any new version of \(dependents.joined(separator: ", ")) starts")
    }
    if case let jobs = awaitedJobs(of: after.name), isNew, !jobs.isEmpty {
      parts.append("it waits for a successful run of \(jobs.joined(separator: ", "))")
    }
    return parts.isEmpty ? nil : parts.joined(separator: "; ")
  }
}

extension Job {
  func attributes(_ mode: Service.Mode) -> [Attribute] {
    let once = mode == .global ? "global-job" : "replicated-job"
    let unscheduled = hasEvents ? "job on events" : "disabled cron job"
    let kind = runsOnDeploy ? once : schedule == nil ? unscheduled : "cron job"
    let times = schedule.map { [Attribute("schedule", "\($0.expression) (\($0.zone.name))")] } ?? []
    let condition = isAwaited == nil ? [] : [Attribute("awaited", "service_completed_successfully")]
    return [Attribute("job", kind)] + times + condition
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
