package import APIDocuments
package import Cluster
import Manager
import Timing

extension ViewReader {
  /// A run waits for a moment whenever it replaces another.
  private static let noticeableWaitSeconds: Int64 = 15
  /// So many skipped due times, or failed attempts after an event, are a problem.
  private static let noticeableCount = 3
  /// After this time one skipped due time is a problem, and so is a run for an event.
  private static let noticeableRunSeconds: Int64 = 900

  var jobs: [JobStatus] { state.jobs.keys.compactMap(job) }

  /// The job's status, or nil for an ordinary service.
  func job(_ name: ServiceName) -> JobStatus? {
    guard let record = state.jobs[name], let service = state.services[name]?.specification,
      let job = service.job
    else { return nil }
    let once: JobStatus.Kind = service.mode == .global ? .globalJob : .replicatedJob
    let asked: JobStatus.Kind = state.services.updatedService(of: name) == nil ? .disabled : .update
    let unscheduled: JobStatus.Kind = job.runsOnDeploy ? once : job.hasEvents ? .event : asked
    var status = JobStatus(
      name: name.description, kind: job.schedule != nil ? .cron : unscheduled,
      skipRunning: job.skipsRunning)
    status.schedule = job.schedule?.expression
    status.timeZone = job.schedule?.zone.name
    if case .replicated(let count) = service.mode { status.replicas = count }
    status.nextDueMilliseconds = record.nextDue(of: job, at: now).map { $0 * 1_000 }
    status.awaitedServices = record.awaitedServices.isEmpty ? nil : record.awaitedServices
    status.active = record.activeRuns.map { document($0, in: name.stack) }
    // A run on a node that was cut off ends after later ones: the newest counts, not the last to end.
    let ended = record.runs.filter { !$0.phase.isActive && $0.phase != .skipped }
    status.last = ended.last { $0.reason != .replacedByEvent }.map { document($0, in: name.stack) }
    status.lastRequested = record.runs.last { $0.trigger == .manual || $0.trigger == .deploy }.map {
      document($0, in: name.stack)
    }
    status.lastSuccessMilliseconds = record.runs.last { $0.phase == .succeeded }?.endedMilliseconds
    status.problems = problems(of: status, record).map(\.message.encoded)
    return status
  }

  /// The answer to `GET /v1/jobs/STACK/SERVICE/history`; nil if there is no such job.
  package func history(ofJob name: ServiceName) -> JobHistory? {
    state.jobs[name].map {
      JobHistory(
        appliedIndex: state.appliedIndex, answeredBy: view.node, isCurrent: isCurrent,
        unconfirmedMilliseconds: view.unconfirmedFor.milliseconds,
        runs: $0.runs.map { document($0, in: name.stack) })
    }
  }

  private var now: Int64 { view.wallClockMilliseconds / 1_000 }

  var jobProblems: [Problem] {
    state.jobs.flatMap { name, record in job(name).map { problems(of: $0, record) } ?? [] }
  }

  private func problems(of status: JobStatus, _ record: JobState) -> [Problem] {
    var problems: [Problem] = []
    func add(_ code: ProblemCode, _ text: FailureText, on node: String? = nil) {
      problems.append(Problem(code, "job \(status.name): \(text)", subject: status.name, node: node))
    }
    if let last = status.last, [.failed, .replaced, .missed].contains(last.state) {
      add(.jobFailed, FailureText(last.summary))
    }
    let wait = ServiceName(status.name).flatMap {
      state.workloads.updateWait(of: state.services.updatedService(of: $0) ?? $0)
    }
    for run in record.activeRuns {
      if run.phase == .waiting, run.reason != .unstated, run.reason != .awaitsRollout, wait?.isStuck != false,
        now - run.due >= Self.noticeableWaitSeconds
      {
        add(.jobWaiting, FailureText(document(run, in: ServiceName(status.name)?.stack ?? "").summary))
      }
      if let task = run.tasks.first(where: { $0.phase == .running && state.nodes[$0.node]?.health == .lost }
      ) {
        add(
          .jobWaiting,
          "run \(run.number) counts as running on the lost node \(task.node); `tercet job stop` abandons it",
          on: task.node)
      } else if let text = overrun(of: run, record) {
        add(.jobOverrunning, FailureText(text))
      }
      if let task = run.tasks.last(where: { $0.phase != .running && $0.phase != .succeeded }),
        run.trigger.isEvent ? task.attempt + 1 >= Self.noticeableCount : task.phase != .lost
      {
        let message = task.message.withoutContainerOutput
        add(
          run.trigger.isEvent ? .jobKeepsFailing : .jobFailed,
          "run \(run.number): attempt \(task.attempt + 1) failed on \(task.node): \(message)")
      }
    }
    if status.schedule != nil, record.cursor > now + 60,
      status.nextDueMilliseconds.map({ $0 > record.cursor * 1_000 }) == true
    {
      add(
        .jobClockAhead,
        "a leader's clock was \(record.cursor - now) s ahead of \(view.node)'s; due times that were used do not run again"
      )
    }
    return problems
  }

  /// Describes a run that seems to hang. Twice the time of the longest successful run is normal for the job.
  private func overrun(of run: JobRun, _ record: JobState) -> String? {
    guard run.phase == .running else { return nil }
    // The attempts for an event are reported when they fail, and wait during an outage.
    let isRetrying = run.tasks.contains { $0.attempt >= Self.noticeableCount }
    if run.trigger.isEvent, isRetrying || !record.awaitedServices.isEmpty { return nil }
    let seconds = now - run.startedMilliseconds / 1_000
    let durations: [Int64] = record.runs.filter { $0.phase == .succeeded }.map {
      $0.endedMilliseconds - $0.startedMilliseconds
    }
    guard seconds * 1_000 > 2 * (durations.max() ?? 0) else { return nil }
    let later = record.runs.filter { $0.number > run.number && $0.trigger == .schedule }
    let skipped = later.filter { $0.phase == .skipped }.reduce(0) { $0 + $1.count }
    let isLong = seconds >= Self.noticeableRunSeconds && (skipped > 0 || run.trigger.isEvent)
    guard isLong || skipped >= Self.noticeableCount && !run.trigger.isEvent else { return nil }
    let text = "run \(run.number) has been running for \(DurationText(seconds: seconds).rounded())"
    return skipped == 0 ? text : text + "; due times skipped meanwhile: \(skipped)"
  }

  /// The node reports the output for as long as it keeps the container.
  private func message(of record: JobTask, in stack: String) -> String? {
    if record.phase == .failed, let task = state.tasks[record.id],
      case .ended(false, let text)? = report(of: record.id)?.phase,
      text.withoutContainerOutput == record.message
    {
      return message(text, of: task.service)
    }
    return record.message.isEmpty ? nil : disclose(record.message.withoutContainerOutput, ofStack: stack)
  }

  private func document(_ run: JobRun, in stack: String) -> JobRunStatus {
    var status = JobRunStatus(
      run: run.number, trigger: .init(rawValue: "\(run.trigger)"), state: .init(rawValue: "\(run.phase)"),
      dueMilliseconds: run.due * 1_000,
      lastDueMilliseconds: run.lastDue * 1_000, count: run.count)
    status.cause = run.cause.isEmpty ? nil : run.cause
    status.index = run.index == 0 ? nil : run.index
    status.startedMilliseconds = run.startedMilliseconds == 0 ? nil : run.startedMilliseconds
    status.endedMilliseconds = run.endedMilliseconds == 0 ? nil : run.endedMilliseconds
    // Earlier releases recorded a container's output in reasons and messages.
    status.reason =
      run.reason == .unstated ? nil : disclose(run.reason.stored.withoutContainerOutput, ofStack: stack)
    status.tasks = run.tasks.map {
      .init(
        id: $0.id.description, slot: $0.slot, node: $0.node, attempt: $0.attempt + 1,
        state: .init(rawValue: "\($0.phase)"),
        message: message(of: $0, in: stack), hasLogs: state.tasks.has($0.id))
    }
    return status
  }
}
