import APIDocuments

/// Measures how long each finding has lasted.
struct FindingClocks: Sendable {
  private struct Clock {
    var since: Int64
    var seen: Int64
    var finding: Finding
  }

  private struct Outage {
    var began: Int64
    /// It was there at the first evaluation, so it may be older.
    let wasUnderWay: Bool
    /// The time in which ordinary work has explained it.
    var plannedMilliseconds: Int64 = 0
  }

  /// After a longer time without an evaluation, nothing is known to have lasted.
  private static let blindMilliseconds: Int64 = 30_000

  private var clocks: [String: Clock] = [:]
  /// The outage without an alert, whatever its causes were.
  private var outage: Outage?
  private var notedAt: Int64 = 0

  /// How long the outage had lasted at the last evaluation, without the time of ordinary work.
  var outageMilliseconds: Int64? { outage.map { notedAt - $0.began - $0.plannedMilliseconds } }

  /// Takes another manager's time for an outage whose beginning this one has not seen.
  mutating func hear(outageMilliseconds age: Int64, at now: Int64) {
    guard let known = outage, known.wasUnderWay, (0...max(0, now)).contains(age) else { return }
    outage?.began = min(known.began, now - age - known.plannedMilliseconds)
  }

  /// - Parameter alerted: the keys that open alerts stand for.
  mutating func note(_ findings: [Finding], alerted: Set<String>, at now: Int64) {
    let wasBlind = abs(now - notedAt) > Self.blindMilliseconds
    if wasBlind { self = Self() }
    let elapsed = max(0, now - notedAt)
    notedAt = now
    for finding in findings {
      // The end of ordinary work is followed by a recovery, which gets the whole delay.
      let known = clocks[finding.key].flatMap { $0.finding.isPlanned == finding.isPlanned ? $0.since : nil }
      clocks[finding.key] = Clock(since: min(known ?? now, now), seen: now, finding: finding)
    }
    // A problem that disappears for a moment, as during a retry, has not ended.
    clocks = clocks.filter { now - $1.seen <= min($1.finding.holdMilliseconds / 10, Self.blindMilliseconds) }
    let critical = findings.filter { $0.severity == .critical && !alerted.contains($0.key) }
    if critical.contains(where: \.isOutage) {
      if outage?.began ?? .max > now { outage = Outage(began: now, wasUnderWay: wasBlind) }
    } else if let began = outage?.began, critical.contains(where: { clocks[$0.key]?.since ?? now >= began }) {
      // Ordinary work that arises in the middle of an outage does not end it, and does not count either.
      outage?.plannedMilliseconds += elapsed
    } else {
      outage = nil
    }
  }

  func isDue(_ finding: Finding, at now: Int64) -> Bool {
    let outageSince = outage.map { $0.began + $0.plannedMilliseconds }
    let since = min(clocks[finding.key]?.since ?? now, (finding.isOutage ? outageSince : nil) ?? now)
    return now - since >= finding.holdMilliseconds
  }
}
