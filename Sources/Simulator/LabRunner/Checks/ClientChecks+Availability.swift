/// Failed requests, outages and gaps in the writes. simulations/real-zones.md lists the limits.
extension ClientChecks {
  /// An interruption may last this many seconds longer than the manual says.
  static let margin = 5.0
  /// An election and a promotion, or a planned switchover. It also covers the balancers' checks.
  static let takeover = 2.0
  /// The time after which a switchover that a fault has interrupted is abandoned.
  static let abandonment = 30.0

  private var excuses: Excuses { Excuses(history: history, longestRecovery: limits.recovery) }

  // MARK: Failed requests

  var failedRequest: Finding? {
    let prolonged = excuses.faults(untilDatabase: limits.needsDatabase, untilServices: true)
    let faults = zip(history.disturbances, prolonged).map { fault, prolonged in
      var capped = prolonged
      capped.ended = fault.ended.map { min(excuses.recoveryLimit(after: $0), prolonged.ended ?? .infinity) }
      return capped
    }
    let all =
      excuses.interruptions + faults.filter { $0.affectsWeb || limits.needsDatabase && $0.cause != .server }
    let unexcused = history.visits.filter { visit in
      visit.error != nil && !all.contains { $0.began <= visit.ended && visit.began <= $0.ended ?? .infinity }
    }
    return unexcused.first.map { first in
      Finding(
        .noFailedRequest,
        "\(unexcused.count) requests failed with no fault to explain it; the first in zone \(first.zone) at "
          + "\(first.began.tenths) s: \(first.error ?? "")")
    }
  }

  // MARK: Outages

  /// The times between two successful requests, to any zone, whether the requests in between failed or hung.
  private var silences: [ClosedRange<Double>] {
    guard let end = history.visits.map(\.ended).max() else { return [] }
    return Self.gaps(between: history.visits.filter { $0.error == nil }.map(\.ended), until: end)
  }

  /// The silences in which a request failed.
  var outages: [ClosedRange<Double>] {
    let failures = history.visits.filter { $0.error != nil }.map(\.ended)
    return silences.filter { silence in failures.contains(where: silence.contains) }
  }

  var longOutage: Finding? {
    let excuses = excuses
    let limit = Limit(
      faults: excuses.faults(untilDatabase: limits.needsDatabase, untilServices: true),
      drains: excuses.drains(untilServices: true), exemptions: excuses.interruptions,
      withoutFailover: limits.needsDatabase ? excuses.withoutFailover : nil)
    let operations = excuses.operations
    for silence in silences {
      // Without any task, as after a crash of the only one, a new one has to start too.
      let serving = history.observations.last { $0.time <= silence.lowerBound }?.serving ?? Zone.data
      let excess = limit.excess(in: silence) { fault, zone, time in
        let database = limits.needsDatabase ? databaseSeconds(fault, in: zone, at: time, operations) : 0
        return max(
          database,
          serving.allSatisfy { $0 == zone } ? limits.taskStart + limits.extraTolerance : Self.takeover)
      }
      guard let excess else { continue }
      return Finding(
        .shortOutage,
        "no zone answered from \(silence.lowerBound.tenths) s to \(silence.upperBound.tenths) s, though with "
          + "faults in at most one zone the limit was at \(excess.tenths) s")
    }
    return nil
  }

  // MARK: Writes

  var writeGaps: [ClosedRange<Double>] {
    guard let end = (history.writes.map(\.answered) + history.visits.map(\.ended)).max(),
      !history.writes.isEmpty
    else { return [] }
    return Self.gaps(between: acknowledged.map(\.answered), until: end)
  }

  var longWriteGap: Finding? {
    let excuses = excuses
    let limit = Limit(
      faults: excuses.faults(untilDatabase: true, untilServices: false),
      drains: excuses.drains(untilServices: false), exemptions: excuses.replacements,
      withoutFailover: excuses.withoutFailover)
    let operations = excuses.operations
    for gap in writeGaps {
      guard let excess = limit.excess(in: gap, seconds: { databaseSeconds($0, in: $1, at: $2, operations) })
      else { continue }
      return Finding(
        .shortWriteGap,
        "no row was acknowledged from \(gap.lowerBound.tenths) s to \(gap.upperBound.tenths) s, though with "
          + "faults in at most one zone the limit was at \(excess.tenths) s")
    }
    return nil
  }

  // MARK: Limits

  /// The documented time without writes, if the fault is taken as one of `zone`.
  private func databaseSeconds(
    _ fault: Disturbance, in zone: Zone, at time: Double, _ operations: [Disturbance]
  )
    -> Double
  {
    guard zone.hasData, let cause = fault.cause, cause != .server else { return Self.takeover }
    if operations.contains(where: { $0.lasts(at: time) }) { return max(Self.abandonment, limits.relaxAfter) }
    let primary = acknowledged.filter { $0.answered <= time }.max { $0.answered < $1.answered }?.zone
    let afterSilence = Self.takeover + limits.extraTolerance
    switch cause {
    case .manager, .internet, .server: return Self.takeover
    case _ where zone != primary: return max(afterSilence, limits.relaxAfter)
    case .power, .frozen: return afterSilence
    case .postgresCrashed: return 5 + Self.takeover
    case .postgresHung: return 10 + Self.takeover
    case .link:
      // Unless the primary is cut off in every direction, it may be the secondary that is given up.
      let cuts = history.disturbances.count { $0.cause == .link && $0.lasts(at: time) }
      return cuts >= 4 ? afterSilence : max(afterSilence, limits.relaxAfter)
    }
  }

  private static func gaps(between successes: [Double], until end: Double) -> [ClosedRange<Double>] {
    let times = [0] + successes.filter { $0 > 0 }.sorted() + [max(0, end)]
    return zip(times, times.dropFirst()).filter { $0 < $1 }.map { $0...$1 }
  }

  /// The cluster must survive the faults of any one zone. Time with faults in two zones does not count.
  private struct Limit {
    var faults: [Disturbance]
    var drains: [Disturbance]
    /// No limit applies during these.
    var exemptions: [Disturbance]
    /// Nil if the clients do not need the database.
    var withoutFailover: [Disturbance]?

    /// The time by which the gap had to end, if it lasted longer.
    func excess(in gap: ClosedRange<Double>, seconds: (Disturbance, Zone, _ time: Double) -> Double)
      -> Double?
    {
      guard gap.upperBound - gap.lowerBound > margin + takeover else { return nil }
      var start = gap.lowerBound
      var deadline = start + takeover + margin
      for time in stride(from: gap.lowerBound, to: gap.upperBound, by: 0.1) {
        let present = faults.filter { $0.lasts(at: time) }
        let all = present + drains.filter { $0.lasts(at: time) }
        let zones = Zone.allCases.filter { zone in all.allSatisfy { $0.zones.contains(zone) } }
        if zones.isEmpty || isExempt(at: time, present) {
          start = time
          deadline = start + takeover + margin
          continue
        }
        for fault in present {
          let allowed = zones.map { seconds(fault, $0, time) }.max() ?? 0
          deadline = max(deadline, max(start, fault.began) + allowed + margin)
        }
        if time > deadline { return deadline }
      }
      return nil
    }

    private func isExempt(at time: Double, _ present: [Disturbance]) -> Bool {
      if exemptions.contains(where: { $0.lasts(at: time) }) { return true }
      guard let withoutFailover, present.contains(where: { $0.cause != .server }) else { return false }
      return present.contains(where: \.preventsFailover) || withoutFailover.contains { $0.lasts(at: time) }
    }
  }
}
