package import APIDocuments

/// The alerts that one manager knows. Managers merge each other's, so a new leader sends none again.
package struct AlertLedger: Sendable {
  /// An alert's beginning or end, for one receiver.
  package struct Notice: Hashable, Sendable {
    package var alert: Alert
    package var isResolution: Bool
    /// Its entry in `Alert.sent`.
    package var mark: String
  }

  package static let capacity = 100
  package static let quorumKind = "quorum_lost"
  private static let retentionMilliseconds: Int64 = 3_600_000
  /// An alert is resolved once its condition has been absent this long.
  private static let resolveAfterMilliseconds: Int64 = 3_000

  /// Oldest first.
  package private(set) var alerts: [Alert] = []
  /// By key: since when the finding has been present, or absent.
  private var foundSince: [String: Int64] = [:]
  private var goneSince: [String: Int64] = [:]

  package init() {}

  package var openKeys: Set<String> { Set(alerts.filter { $0.resolvedMilliseconds == nil }.map(\.key)) }

  package mutating func merge(_ others: [Alert], at now: Int64) {
    for other in others where !Self.hasExpired(other, at: now) {
      guard let index = alerts.firstIndex(where: { $0.id == other.id }) else {
        if alerts.count < Self.capacity { alerts.append(other) }
        continue
      }
      alerts[index].resolvedMilliseconds = alerts[index].resolvedMilliseconds ?? other.resolvedMilliseconds
      alerts[index].sent = Set(alerts[index].sent + other.sent).sorted()
    }
    alerts.sort { ($0.startedMilliseconds, $0.id) < ($1.startedMilliseconds, $1.id) }
  }

  /// Opens an alert for each finding that has lasted, and returns those.
  ///
  /// - Parameter resolves: whether these are all findings, so that alerts without one are over.
  package mutating func update(_ findings: [Finding], resolves: Bool, at now: Int64) -> [Alert] {
    let (keys, open) = (Set(findings.map(\.key)), openKeys)
    foundSince = Dictionary(uniqueKeysWithValues: keys.map { ($0, min(foundSince[$0] ?? now, now)) })
    goneSince = Dictionary(
      uniqueKeysWithValues: open.subtracting(resolves ? keys : open).map {
        ($0, min(goneSince[$0] ?? now, now))
      })
    for index in alerts.indices where alerts[index].resolvedMilliseconds == nil {
      guard let gone = goneSince[alerts[index].key], now - gone >= Self.resolveAfterMilliseconds else {
        continue
      }
      alerts[index].resolvedMilliseconds = now
    }
    var opened: [Alert] = []
    for finding in findings
    where !open.contains(finding.key) && !opened.contains(where: { $0.key == finding.key }) {
      guard now - (foundSince[finding.key] ?? now) >= finding.holdMilliseconds, alerts.count < Self.capacity
      else {
        continue
      }
      let alert = Alert(
        id: randomHex(bytes: 16), key: finding.key, kind: finding.kind,
        summary: String(finding.summary.prefix(600)),
        startedMilliseconds: now)
      alerts.append(alert)
      opened.append(alert)
    }
    return opened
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
      let (firing, resolved) = ("\(receiver):firing", "\(receiver):resolved")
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
