import APIDocuments
import Cluster
import Timing

/// Jobs and their runs for people.
enum JobText {
  static func table(_ jobs: [JobStatus]) -> TextTable {
    var table = TextTable(["job", "schedule", "next", "state", "last run"])
    for job in jobs {
      let zone = job.timeZone.map { $0 == "UTC" ? "" : " (\($0))" } ?? ""
      table.add([
        job.name, job.schedule.map { $0 + zone } ?? "\(job.kind)", job.nextDueMilliseconds.map(time) ?? "-",
        state(of: job),
        job.last.map { "\($0.state), \(time($0.lastDueMilliseconds))" } ?? "-",
      ])
    }
    return table
  }

  static func table(_ runs: [JobRunStatus]) -> TextTable {
    var table = TextTable(["run", "due", "trigger", "state", "took", "nodes", "reason"])
    for run in runs {
      let more = run.count >= JobRun.maximumCount ? " or more" : ""
      let range =
        run.count > 1 ? "\(run.count)\(more) due times through \(time(run.lastDueMilliseconds)): " : ""
      let nodes = Set(run.tasks.map(\.node)).sorted().joined(separator: ",")
      let reason = [run.cause, run.reason].compactMap { $0 }.joined(separator: "; ")
      table.add([
        String(run.run), time(run.dueMilliseconds), "\(run.trigger)", "\(run.state)", duration(of: run),
        nodes.isEmpty ? "-" : nodes, range + reason,
      ])
    }
    return table
  }

  /// The short form for `tercet status`.
  static func overview(_ jobs: [JobStatus]) -> String {
    guard !jobs.isEmpty else { return "" }
    var table = TextTable(["job", "state", "last run", "next"])
    for job in jobs {
      table.add([
        job.name, state(of: job), job.last.map { "\($0.state)" } ?? "-",
        job.nextDueMilliseconds.map(time) ?? "-",
      ])
    }
    return table.text + "\n"
  }

  /// A run and its tasks, while a command waits for it.
  static func items(_ run: JobRunStatus, of name: String) -> [ProgressDisplay.Item] {
    [ProgressDisplay.Item(name: name, text: run.summary)]
      + run.tasks.map { task in
        ProgressDisplay.Item(
          name:
            "  \(name).\(task.slot) on \(task.node)\(task.attempt > 1 ? ", attempt \(task.attempt)" : "")",
          text: "\(task.state)" + (task.message.map { ": \($0)" } ?? ""))
      }
  }

  static func time(_ milliseconds: Int64) -> String {
    String(ClockTime.text(milliseconds).prefix { $0 != "." })
  }

  private static func state(of job: JobStatus) -> String {
    if let services = job.awaitedServices {
      return "due after the return of " + services.joined(separator: ", ")
    }
    guard let run = job.active.last else { return "idle" }
    return "\(run.state)" + (run.cause.map { " (\($0))" } ?? "")
  }

  private static func duration(of run: JobRunStatus) -> String {
    guard let start = run.startedMilliseconds, let end = run.endedMilliseconds else { return "-" }
    return DurationText(milliseconds: max(0, end - start)).rounded(toTenths: true).compact
  }
}
