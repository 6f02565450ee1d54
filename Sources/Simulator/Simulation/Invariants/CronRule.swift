package import Cluster

/// The rules about the example's cron job. They know its period and nothing of `Schedule`.
package struct CronRule: Sendable {
  package static let period: Int64 = 5

  /// The task that an engine started for each due time.
  private var started: [Int64: TaskID] = [:]
  /// Every record that was ever committed, by number: the state forgets old ones.
  private var records = SortedMap<Int, ClosedRange<Int64>>()
  private var dueTimes: [TaskID: Int64] = [:]
  /// The cursor when the job was first seen to follow its schedule.
  private var origin: Int64?
  private var last: JobState?
  /// All jobs of the last state that was checked. Unchanged ones are equal in constant time.
  var jobs: SortedMap<ServiceName, JobState>?

  package init() {}

  /// Called when a recovery has lost entries and the records in them. Started tasks are still remembered.
  mutating func forgetRecords() {
    records = SortedMap()
    origin = nil
    last = nil
    jobs = nil
  }

  /// The task that was started for the same due time.
  func task(dueWith task: TaskID) -> TaskID? { dueTimes[task].flatMap { started[$0] } }

  /// Records that an engine creates a container of the job; returns a violation, if any.
  package mutating func start(_ task: TaskID) -> String? {
    guard let due = dueTimes[task] else { return "task \(task) starts without a committed run" }
    guard let earlier = started.updateValue(task, forKey: due) else { return nil }
    return "due time \(due) starts twice, as tasks \(earlier) and \(task)"
  }

  /// Checks that every due time up to the cursor is in exactly one record; returns the first that is not.
  package mutating func observe(_ job: JobState) -> String? {
    guard job != last, job.cursor > 0 else { return nil }
    // A `missed` record is removed when a clock that was set back has reached all of its due times.
    for run in last?.runs ?? [] where run.phase == .missed && job.runs.count < JobState.runsKept - 1 {
      if !job.runs.contains(where: { $0.number == run.number }) { records[run.number] = nil }
    }
    last = job
    for run in job.runs where run.trigger == .schedule {
      records[run.number] = run.due...run.lastDue
      for task in run.tasks { dueTimes[task.id] = run.due }
    }
    let start = origin ?? job.cursor
    origin = start
    return Self.check(records.values, after: start, through: job.cursor)
  }

  package static func check(_ records: [ClosedRange<Int64>], after start: Int64, through end: Int64)
    -> String?
  {
    var expected = start - start % period + period
    for record in records.filter({ $0.upperBound > start }).sorted(by: { $0.lowerBound < $1.lowerBound }) {
      if record.lowerBound > expected { break }
      if record.lowerBound < expected, record.lowerBound > start {
        return "due time \(record.lowerBound) has two records"
      }
      expected = record.upperBound + period
    }
    return expected <= end ? "due time \(expected) has no record" : nil
  }
}
