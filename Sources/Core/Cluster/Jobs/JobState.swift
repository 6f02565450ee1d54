/// The replicated state of one job: how far its schedule has been followed, and its recent runs.
public struct JobState: Hashable, Sendable {
  /// The runs, oldest first: all active runs, and at most `runsKept` records in all.
  /// Invariant: numbered in order, up to `lastNumber`. Only a running run has running tasks, and one that has
  /// ended stays ended.
  public internal(set) var runs: [JobRun] = []
  /// Invariant: the number never falls.
  var lastNumber = 0
  /// The service's revision that was last seen, to notice a deploy.
  var revision: UInt64 = 0
  /// The nodes that got a task since the last deploy of a `global-job`; sorted.
  public internal(set) var coveredNodes: [String] = []

  /// The schedule that `anchor` and `cursor` belong to. The leader's first `advance` after a deploy sets it.
  var schedule: Schedule?
  /// When the schedule took effect; `@every` counts from here.
  var anchor: Int64 = 0
  /// Every due time up to this Unix second has a record. It never goes back, so no due time starts twice.
  public internal(set) var cursor: Int64 = 0
  /// Intervals before `cursor` in which nothing started. If the clock jumped ahead and is set back, the job
  /// runs in them, and does not have to wait until the clock reaches `cursor` again.
  var gaps: [Gap] = []
  /// A recovery may have lost entries that started runs: the next `advance` starts nothing.
  var isAfterRecovery = false

  /// The generation of the stack's ingress that has got its run.
  var ingressGeneration: UInt64 = 0
  /// The services of `Job.runsAfterOutageOf` that have served since the job named them; sorted.
  var observed: [ObservedService] = []

  /// The rollback, set while the job has an earlier version because of a service's rollback, and that
  /// rollback is reported.
  var rollback: SharedRollback?

  public static let runsKept = 200
  /// Large runs shorten the history, so that snapshots stay small.
  static let taskRecordsKept = 2_000
  static let gapsKept = 8

  struct SharedRollback: Hashable, Sendable {
    var service: ServiceName
    /// The entry that returned the job.
    var index: UInt64
  }

  struct Gap: Hashable, Sendable {
    var after: Int64
    var through: Int64
    /// The record that lists its due times as missed; 0 if there is none.
    var run: Int
  }

  public var activeRuns: [JobRun] { runs.filter(\.phase.isActive) }

  mutating func append(
    _ trigger: JobRun.Trigger, due: Int64, _ phase: JobRun.Phase, reason: JobRun.Reason = .unstated
  ) {
    lastNumber += 1
    runs.append(JobRun(number: lastNumber, trigger: trigger, due: due, phase: phase))
    runs[runs.count - 1].reason = reason
  }

  /// The run takes the place of those that have not started.
  mutating func appendDeploy(at index: UInt64, due: Int64) {
    skipWaitingRuns(because: "a deploy replaced it")
    append(.deploy, due: due, .waiting)
    runs[runs.count - 1].index = index
  }

  /// The earlier revision has had its run.
  mutating func withdrawDeploy(returningTo earlier: UInt64) {
    if revision != 0 { revision = earlier }
    if runs.last?.trigger == .deploy { skipWaitingRuns(because: "the update was rolled back") }
  }

  mutating func skipWaitingRuns(because reason: JobRun.Reason) {
    for index in runs.indices where runs[index].phase == .waiting {
      runs[index].phase = .skipped
      runs[index].reason = reason
    }
  }

  /// Drops the oldest records, but none that is active or still has a container.
  mutating func trim(hasContainer: (TaskID) -> Bool) {
    var taskRecords = runs.reduce(0) { $0 + $1.tasks.count }
    while runs.count > Self.runsKept || taskRecords > Self.taskRecordsKept,
      let oldest = runs.dropLast().firstIndex(where: { run in
        !run.phase.isActive && !run.tasks.contains { hasContainer($0.id) }
      })
    {
      taskRecords -= runs.remove(at: oldest).tasks.count
    }
  }
}
