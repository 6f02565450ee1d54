import APIClient
import APIDocuments
import Cluster

/// A command around the update of a service, or a job that other services wait for. A deploy waits for both.
struct UpdateCommandGoal: Equatable {
  let service: ServiceName
  /// The command's stage, or nil if the service is an awaited job.
  let stage: UpdateCommands.Stage?

  static func all(in stack: Stack) -> [UpdateCommandGoal] {
    stack.services.flatMap { service in
      let stages: [UpdateCommands.Stage?] =
        service.isAwaitedJob ? [nil] : service.updateCommands?.stages ?? []
      return stages.map {
        UpdateCommandGoal(service: ServiceName(stack: stack.name, service: service.name), stage: $0)
      }
    }
  }

  private var job: ServiceName { stage?.job(of: service) ?? service }

  private func run(in report: ProgressReport) -> JobRunStatus? {
    report.services.first { $0.name == job.description }?.job?.lastRequested
  }

  /// The run need not be this deploy's own: the same file again adds none while one is active.
  func progress(in report: ProgressReport) -> Progress {
    guard let run = run(in: report), run.state != .succeeded, run.state != .skipped else { return .done }
    if run.isActive { return .moving }
    guard let stage else {
      return .failed(
        "job \(service) did not succeed, so the services that wait for it are not updated: \(run.summary)")
    }
    guard stage == .before else {
      return .failed("\(service) is updated, but its `\(stage.label)` did not succeed: \(run.summary)")
    }
    // Without a paused rollout, the run was for a version that has been taken back.
    guard report.services.first(where: { $0.name == service.description })?.rollout?.phase == .paused else {
      return .done
    }
    return .failed(
      "no task of the new \(service) has started: its `\(stage.label)` did not succeed: \(run.summary)")
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    // An awaited job is listed among the services.
    guard stage != nil else { return [] }
    return run(in: report).map { JobText.items($0, of: job.description) } ?? []
  }

  /// Prints the output of a run that has failed. The deploy's own error follows, so a node that does not answer
  /// is only named.
  func showFailure(_ client: OperatorClient) async {
    guard let run = try? await client.runs(of: job).last, run.state == .failed, !run.tasks.isEmpty else {
      return
    }
    StandardError.line("tercet: output of \(job), run \(run.run):")
    let own = Set(run.tasks.map(\.id))
    var printer = LogPrinter(
      client: client, scope: .service(job), range: LogRange(tail: 100), json: false, isMasked: true)
    printer.nodes = run.tasks.map(\.node)
    printer.shows = { own.contains($0.description) }
    try? await printer.run()
    // A node sends no lines that it cannot mask.
    StandardError.line("tercet: `tercet job logs \(job)` shows all of it, without masks")
  }
}
