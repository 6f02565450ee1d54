import Simulation

/// One record of `tercet job history`: a run, or due times that were skipped or missed.
struct JobRecord: Codable, Sendable {
  struct Task: Codable, Sendable { var id: String }

  var state: String
  var dueMilliseconds: Int64
  var lastDueMilliseconds: Int64
  var tasks: [Task]

  var dueTimes: [Int64] {
    Array(
      stride(from: dueMilliseconds / 1_000, through: lastDueMilliseconds / 1_000, by: Int(JobChecks.period)))
  }
}

/// Compares a cron job's records with what its containers wrote.
struct JobChecks {
  /// Seconds between due times.
  static let period = CronRule.period

  var records: [JobRecord]
  /// Read before the records, so that each has one.
  var events: [ClientHistory.TaskEvent]
  var skipsRunning: Bool
  /// Seconds since 1970, when the records were read.
  var now: Int64

  var finding: Finding? { (gap ?? wrongRun ?? overlap).map { Finding(.jobRuns, $0) } }

  private var gap: String? {
    let times = records.flatMap(\.dueTimes).sorted()
    guard var expected = times.first else { return "the job has no record" }
    for time in times {
      if time < expected { return "due time \(time) has two records" }
      if time > expected { break }
      expected += Self.period
    }
    return expected < now - Self.period || expected <= times[times.count - 1]
      ? "due time \(expected) has no record" : nil
  }

  private var wrongRun: String? {
    let known = Set(records.flatMap(\.tasks).map(\.id))
    // Older records have left the history.
    let starts = events.filter { $0.event == "start" }.suffix(150)
    if let stray = starts.first(where: { !known.contains($0.task) }) {
      return "task \(stray.task) started without a record"
    }
    for record in records {
      let own = events.filter { event in record.tasks.contains { $0.id == event.task } }
      let due = record.dueMilliseconds / 1_000
      if case let count = own.count(where: { $0.event == "start" }), count > 1 {
        return "due time \(due) started \(count) times"
      }
      // The latest run may have ended after the containers' lines were read.
      if record.state == "succeeded", due < now - 2 * Self.period,
        !own.contains(where: { $0.event == "success" })
      {
        return "due time \(due) is recorded as succeeded, but no container did"
      }
    }
    return nil
  }

  /// A container that is killed writes no end, so only those that ended by themselves are known to have overlapped.
  private var overlap: String? {
    guard skipsRunning else { return nil }
    let starts = events.filter { $0.event == "start" }
    for start in starts {
      guard let end = events.first(where: { $0.task == start.task && $0.event != "start" }),
        let other = starts.first(where: { $0.time > start.time && $0.time < end.time })
      else { continue }
      return "task \(other.task) started beside task \(start.task) despite skip-running"
    }
    return nil
  }
}
