package import APIDocuments

/// The alerts that one manager knows. Managers merge each other's, so a new leader sends none again.
package struct AlertLedger: Sendable {
  /// An alert's beginning or end, for one receiver.
  package struct Notice: Hashable, Sendable {
    package var alert: Alert
    package var isResolution: Bool
    /// Its entry in `Alert.sent`.
    package var mark: String

    package init(alert: Alert, isResolution: Bool, mark: String) {
      self.alert = alert
      self.isResolution = isResolution
      self.mark = mark
    }
  }

  package static let capacity = 100
  /// Further places that only critical alerts may take.
  private static let criticalReserve = 100
  package static let quorumKind = "quorum_lost"
  private static let retentionMilliseconds: Int64 = 86_400_000
  /// An alert is resolved once its condition has been absent this long.
  private static let resolveAfterMilliseconds: Int64 = 3_000
  /// The symptoms of one incident begin within this time after its alert, and end within it after its cause.
  private static let settlingMilliseconds: Int64 = 120_000

  /// Oldest first.
  package private(set) var alerts: [Alert] = []
  private var clocks = FindingClocks()
  private var quorumClock = FindingClocks()
  /// By the keys that open alerts stand for: since when the finding has been absent.
  private var goneSince: [String: Int64] = [:]

  package init() {}

  /// See `NodeMonitoring.outageMilliseconds`.
  package var outageMilliseconds: Int64? { clocks.outageMilliseconds }

  mutating func hear(outageMilliseconds age: Int64, at now: Int64) {
    clocks.hear(outageMilliseconds: age, at: now)
  }

  package var openKeys: Set<String> { Set(alerts.filter { $0.resolvedMilliseconds == nil }.map(\.key)) }

  package mutating func merge(_ others: [Alert], at now: Int64) {
    for other in others where !Self.hasExpired(other, at: now) {
      guard let index = alerts.firstIndex(where: { $0.id == other.id }) else {
        if hasRoom(for: other.severity) { alerts.append(other) }
        continue
      }
      alerts[index].resolvedMilliseconds = alerts[index].resolvedMilliseconds ?? other.resolvedMilliseconds
      alerts[index].sent = Set(alerts[index].sent + other.sent).sorted()
      if other.revision ?? 0 > alerts[index].revision ?? 0 {
        alerts[index].related = other.related
        alerts[index].revision = other.revision
      }
    }
    alerts.sort { ($0.startedMilliseconds, $0.id) < ($1.startedMilliseconds, $1.id) }
  }

  /// Keeps the time of the findings, and changes no alert.
  package mutating func note(_ findings: [Finding], at now: Int64) {
    let alerted = alerts.alertedKeys
    clocks.note(findings, alerted: alerted, at: now)
    goneSince = Dictionary(
      uniqueKeysWithValues: alerted.subtracting(findings.map(\.key)).map {
        ($0, min(goneSince[$0] ?? now, now))
      })
  }

  /// Resolves the alerts that have no finding, and opens one for each new incident that has lasted. Returns those.
  package mutating func update(_ findings: [Finding], at now: Int64) -> [Alert] {
    note(findings, at: now)
    for index in alerts.indices where alerts[index].resolvedMilliseconds == nil {
      follow(index, findings, at: now)
    }
    let known = alerts.count
    let due = findings.filter { clocks.isDue($0, at: now) }
    // An overdue planned outage goes before its cause, whose alert would not take it.
    for finding in due.filter(\.standsAlone) + due.filter({ $0.severity == .critical && $0.isPlanned }) + due
    {
      guard finding.standsAlone ? !openKeys.contains(finding.key) : !alerts.alertedKeys.contains(finding.key),
        open(naming(outageAmong: findings, in: finding), at: now)
      else { continue }
      follow(alerts.count - 1, findings, at: now)
    }
    return Array(alerts[known...])
  }

  /// The same for a manager that knows nothing but that it has no quorum. The next leader resolves the alert.
  package mutating func update(quorum finding: Finding?, at now: Int64) -> [Alert] {
    quorumClock.note(finding.map { [$0] } ?? [], alerted: [], at: now)
    guard let finding, quorumClock.isDue(finding, at: now), !openKeys.contains(finding.key),
      open(finding, at: now)
    else { return [] }
    return alerts.suffix(1)
  }

  /// An alert that will stand for an outage has to tell of it.
  private func naming(outageAmong findings: [Finding], in finding: Finding) -> Finding {
    let alerted = alerts.alertedKeys
    let outage = findings.first {
      $0.isOutage && !$0.standsAlone && !alerted.contains($0.key) && $0.isRelated(to: finding)
    }
    guard finding.severity != .critical, let outage else { return finding }
    var named = finding
    named.severity = .critical
    // A summary already has the critical effects of its own cause.
    if outage.cause != finding.cause ?? finding.key { named.summary += "; " + outage.summary }
    return named
  }

  private func hasRoom(for severity: ProblemSeverity?) -> Bool {
    alerts.count < Self.capacity + (severity == .critical ? Self.criticalReserve : 0)
  }

  /// Returns false if the ledger is full.
  private mutating func open(_ finding: Finding, at now: Int64) -> Bool {
    guard hasRoom(for: finding.severity) else { return false }
    var alert = Alert(
      id: randomHex(bytes: 16), key: finding.key, kind: finding.kind,
      summary: String(finding.summary.prefix(600)),
      startedMilliseconds: now)
    alert.severity = finding.severity
    alert.nextStep = finding.nextStep
    alerts.append(alert)
    return true
  }

  /// Updates the findings that an open alert stands for, and resolves it after the last.
  ///
  /// A new alert takes all related findings, and an older one only its effects. Only a new critical alert takes an
  /// outage: neither a warning nor an old alert tells anybody that visitors get errors now.
  private mutating func follow(_ index: Int, _ findings: [Finding], at now: Int64) {
    func isGone(_ key: String, for time: Int64) -> Bool { goneSince[key].map { now - $0 >= time } ?? false }
    let alert = alerts[index]
    let alerted = alerts.alertedKeys
    let keys = Set(alert.keys)
    let own = findings.filter { keys.contains($0.key) }
    let isNew = now - alert.startedMilliseconds < Self.settlingMilliseconds
    let taken = findings.filter { finding in
      guard !alerted.contains(finding.key), !finding.standsAlone else { return false }
      if finding.severity == .critical, !isNew || alert.severity != .critical { return false }
      return isNew ? own.contains(where: finding.isRelated) : finding.cause.map(keys.contains) == true
    }
    let kept = (alert.related ?? []).filter { !isGone($0, for: Self.resolveAfterMilliseconds) }
    let related = (kept + taken.map(\.key)).sorted()
    let isOver = isGone(
      alert.key, for: related.isEmpty ? Self.resolveAfterMilliseconds : Self.settlingMilliseconds)
    if isOver { alerts[index].resolvedMilliseconds = now }
    if related != alert.related ?? [] {
      alerts[index].related = related
      alerts[index].revision = (alert.revision ?? 0) &+ 1
    }
  }

  /// Forgets old alerts, and the oldest resolved ones while there is little room. Returns those.
  package mutating func prune(at now: Int64) -> [Alert] {
    let surplus = alerts.filter { $0.resolvedMilliseconds != nil }.prefix(
      max(0, alerts.count - Self.capacity * 4 / 5))
    let removed = alerts.filter { Self.hasExpired($0, at: now) || surplus.contains($0) }
    alerts.removeAll(where: removed.contains)
    return removed
  }

  /// The notices that a receiver has not got, in order.
  package static func notices(of alerts: [Alert], for receiver: String) -> [Notice] {
    alerts.flatMap { alert -> [Notice] in
      let firing = "\(receiver):firing"
      let resolved = "\(receiver):resolved"
      // If the manager could not reach the receiver either, send nothing: the other managers have already
      // reported its absence.
      if alert.kind == quorumKind, alert.resolvedMilliseconds != nil, !alert.sent.contains(firing) {
        return []
      }
      let marks = alert.resolvedMilliseconds == nil ? [firing] : [firing, resolved]
      return marks.filter { !alert.sent.contains($0) }.map {
        Notice(alert: alert, isResolution: $0 == resolved, mark: $0)
      }
    }
  }

  package mutating func markSent(_ notice: Notice) {
    guard let index = alerts.firstIndex(where: { $0.id == notice.alert.id }) else { return }
    alerts[index].sent = Set(alerts[index].sent + [notice.mark]).sorted()
  }

  private static func hasExpired(_ alert: Alert, at now: Int64) -> Bool {
    alert.resolvedMilliseconds.map { now - $0 > retentionMilliseconds } ?? false
  }
}

extension Alert {
  fileprivate var keys: [String] { [key] + (related ?? []) }
}

extension [Alert] {
  /// The keys of the findings that the open alerts stand for.
  package var alertedKeys: Set<String> { Set(filter { $0.resolvedMilliseconds == nil }.flatMap(\.keys)) }
}

package func randomHex(bytes: Int) -> String {
  String((0..<bytes * 2).map { _ in Character(String(Int.random(in: 0..<16), radix: 16)) })
}
