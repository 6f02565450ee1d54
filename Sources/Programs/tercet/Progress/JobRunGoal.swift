import APIDocuments

/// The run that a log entry asked for, until it has ended.
struct JobRunGoal: Goal {
  let index: UInt64
  /// `stack/service`.
  let name: String

  func progress(in report: ProgressReport) -> Progress {
    guard let service = report.services.first(where: { $0.name == name }), let job = service.job else {
      return .failed("\(name) was removed meanwhile")
    }
    guard let run = job.lastRequested, run.index == index else {
      return .failed("another run was started meanwhile; see `tercet job history \(name)`")
    }
    if run.isActive { return service.blockedProgress(since: index) ?? .moving }
    guard run.state != .succeeded else { return .done }
    let hint = run.tasks.contains(where: \.hasLogs) ? "; see `tercet job logs \(name) --run \(run.run)`" : ""
    return .failed("job \(name): \(run.summary)\(hint)")
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    report.services.first { $0.name == name }?.job?.lastRequested.map { JobText.items($0, of: name) } ?? []
  }
}

extension JobStatus {
  /// The progress that `deploy` shows for the job.
  var progressItems: [ProgressDisplay.Item] {
    if let run = lastRequested, run.trigger == .deploy { return JobText.items(run, of: name) }
    return [.init(name: name, text: schedule.map { "scheduled: \($0) (\(timeZone ?? "UTC"))" } ?? "\(kind)")]
  }
}
