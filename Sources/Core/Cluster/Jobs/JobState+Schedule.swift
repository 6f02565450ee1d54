// MARK: Due times

extension JobState {
  /// A due time in a gap starts only at its moment: the clocks of two leaders always differ a little.
  private static let gapTolerance: Int64 = 2

  /// The next time at which the job is due by a clock that shows `now`. It is in the past if it has no record yet.
  public func nextDue(of job: Job, at now: Int64) -> Int64? {
    guard let current = job.schedule else { return nil }
    guard schedule == current else { return current.next(after: max(now, cursor), anchor: now) }
    return nextDue(by: current, at: now)
  }

  private func nextDue(by current: Schedule, at now: Int64) -> Int64? {
    let inGaps = (now < cursor ? gaps : []).compactMap { gap in
      current.next(after: max(gap.after, now - Self.gapTolerance - 1), anchor: anchor)
        .flatMap { $0 <= gap.through ? $0 : nil }
    }
    return inGaps.min() ?? current.next(after: cursor, anchor: anchor)
  }

  /// The time from which `JobChange.advance` has anything to record, by a clock that shows `now`.
  public func nextAdvance(of job: Job, at now: Int64) -> Int64? {
    guard let current = job.schedule else { return nil }
    guard let schedule, schedule == current, !isAfterRecovery else { return now }
    return nextDue(by: current, at: now)
  }

  mutating func advance(_ job: Job, to now: Int64) {
    guard let current = job.schedule else { return }
    defer { isAfterRecovery = false }
    guard schedule == current else {
      // The clock may be ahead right now. The records of an earlier schedule stay as they are.
      gaps = cursor == 0 ? [Gap(after: 0, through: now, run: 0)] : gaps
      for index in gaps.indices { gaps[index].run = 0 }
      schedule = current
      anchor = now
      cursor = max(cursor, now)
      return
    }
    if now >= cursor {
      record(job, current, after: cursor, through: now, at: now)
      cursor = now
    } else if let due = nextDue(of: job, at: now), due <= now,
      let index = gaps.firstIndex(where: { $0.after < due && due <= $0.through })
    {
      reopen(gaps.remove(at: index), job, current, at: now)
    }
  }

  /// Takes the due times up to `now` out of a gap and out of its record, and records them again.
  private mutating func reopen(_ gap: Gap, _ job: Job, _ schedule: Schedule, at now: Int64) {
    let end = min(now, gap.through)
    let rest = schedule.dueTimes(after: end, through: gap.through, limit: JobRun.maximumCount, anchor: anchor)
    if !rest.isEmpty { gaps.append(Gap(after: end, through: gap.through, run: gap.run)) }
    if let index = runs.firstIndex(where: { $0.number == gap.run }) {
      if rest.isEmpty {
        runs.remove(at: index)
      } else {
        runs[index].due = rest[0]
        runs[index].count = rest.count
      }
    }
    // Nothing was due before the job existed.
    let start = gap.after == 0 ? now - Self.gapTolerance - 1 : gap.after
    record(job, schedule, after: start, through: end, at: now)
  }

  /// Records every due time in an interval. Only the last one may still start.
  private mutating func record(
    _ job: Job, _ schedule: Schedule, after start: Int64, through end: Int64, at now: Int64
  ) {
    guard let due = schedule.latest(after: start, through: end, anchor: anchor) else { return }
    let starts = !isAfterRecovery && !job.isPastDeadline(due: due, at: now)
    recordMissed(schedule, after: start, through: starts ? due - 1 : due)
    guard starts else { return }
    let event = latestEventRun?.number
    if let blocker = runs.last(where: { run in
      run.phase == .running
        ? job.skipsRunning || run.number == event : run.phase == .waiting && run.trigger != .schedule
    }) {
      return recordSkipped(due, schedule, reason: "run \(blocker.number) was still \(blocker.phase)")
    }
    for index in runs.indices where runs[index].phase == .waiting {
      runs[index].phase = .missed
      if runs[index].reason == .unstated { runs[index].reason = "the next run was due before it could start" }
    }
    append(.schedule, due: due, .waiting)
  }

  private mutating func recordMissed(_ schedule: Schedule, after start: Int64, through end: Int64) {
    let times = schedule.dueTimes(after: start, through: end, limit: JobRun.maximumCount, anchor: anchor)
    guard let first = times.first, let last = schedule.latest(after: start, through: end, anchor: anchor)
    else { return }
    append(
      .schedule, due: first, .missed,
      reason: isAfterRecovery
        ? "the cluster was recovered; the lost managers may have started it"
        : "the cluster had no leader, or the leader's clock jumped")
    runs[runs.count - 1].lastDue = last
    runs[runs.count - 1].count = times.count
    guard !isAfterRecovery else { return }
    gaps.append(Gap(after: start, through: last, run: lastNumber))
    if gaps.count > Self.gapsKept,
      let shortest = gaps.indices.min(by: {
        gaps[$0].through - gaps[$0].after < gaps[$1].through - gaps[$1].after
      })
    {
      gaps.remove(at: shortest)
    }
  }

  /// Consecutive skips share a record, so that a long run does not push the history out.
  private mutating func recordSkipped(_ due: Int64, _ schedule: Schedule, reason: JobRun.Reason) {
    guard let last = runs.last, last.phase == .skipped, last.reason == reason,
      last.count < JobRun.maximumCount,
      schedule.next(after: last.lastDue, anchor: anchor) == due
    else { return append(.schedule, due: due, .skipped, reason: reason) }
    runs[runs.count - 1].lastDue = due
    runs[runs.count - 1].count = last.count + 1
  }
}
