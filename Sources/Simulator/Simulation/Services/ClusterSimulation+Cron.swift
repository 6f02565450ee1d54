public import Cluster
import Manager
import Timing

// MARK: The cron job

extension ExampleStack {
  public static let cron = ServiceName(stack: "cron", service: "tick")

  /// A stack of its own, with one job that is due every five seconds.
  package static func cronStack(skipsRunning: Bool) -> Stack {
    var service = Service(
      name: cron.service, template: TaskTemplate(image: "tick:1"), restart: RestartPolicy(condition: .none))
    service.job = Job(schedule: try? Schedule("*/\(CronRule.period) * * * * *"), skipsRunning: skipsRunning)
    return Stack(name: cron.stack, services: [service])
  }
}

extension ClusterSimulation {
  /// An engine starts a task of the job. One in eight outlasts the period, and one in four fails.
  mutating func beginCronTask(_ task: DesiredTask, on index: Int) {
    guard !machines[index].containers.running.contains(where: { $0.task == task.id }) else { return }
    let earlier = cron.task(dueWith: task.id)
    if let text = cron.start(task.id) {
      violate(.dueTimeStartsOnce, text, unless: [.lostTask: isLost(task.id) || earlier.map(isLost) == true])
    }
    noteOutsideEffect("starts a scheduled job")
    counters[.cronStarts] += 1
    checkFreshBackup(before: task)
    if cronSkipsRunning == true, let state = newestState,
      let other = machines.lazy.flatMap(\.containers.running).first(where: {
        $0.isOfCron && $0.condition == .running && state.tasks[$0.task]?.isDone == false
      }), state.tasks[task.id]?.isDone == false
    {
      violate(.dueTimeStartsOnce, "\(task.containerName) starts beside \(other.name) despite skip-running")
    }
    let draw = chance.draw(.work, task.id.rawValue)
    schedule(
      .workEnds(machine: index, task.id, succeeded: draw % 4 != 0),
      after: .milliseconds(draw >> 4 % 8 == 0 ? 7_000 : 300 + Int(draw >> 8 % 2_000)))
  }

  mutating func checkCron(in state: State) {
    guard cron.jobs.change(to: state.jobs), let job = state.jobs[ExampleStack.cron] else { return }
    if let text = cron.observe(job) { violate(.dueTimeRecorded, text) }
    for (counter, phase) in [
      (Scenario.Measure.Counter.cronMissed, JobRun.Phase.missed), (.cronSkipped, .skipped),
    ] {
      let count = job.runs.reduce(0) { $0 + ($1.phase == phase ? $1.count : 0) }
      counters[counter] = max(counters[counter], UInt64(count))
    }
  }

  /// Whether the records have caught up with the leader's clock, and no run on a reachable node has been active for long.
  func followsSchedule(_ state: State) -> Bool {
    guard let job = state.jobs[ExampleStack.cron] else { return true }
    guard let leader else { return false }
    return job.cursor > wallMilliseconds(of: leader) / 1_000 - CronRule.period - 1
      && job.activeRuns.allSatisfy { run in
        run.number > (job.runs.last?.number ?? 0) - 3
          || run.tasks.contains { state.nodes[$0.node]?.health == .lost }
      }
  }
}

extension ContainerObservation {
  var isOfCron: Bool { isOf(ExampleStack.cron) }
}

/// The cron job's policy when it is due while a run is active.
public enum CronOverlap: String, Hashable, Sendable, CaseIterable {
  case replace
  case skipRunning = "skip-running"
}
