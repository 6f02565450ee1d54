extension Alert {
  /// The entry in `sent` of an alert that ended while this receiver was not set up.
  package static func skippedMark(for receiver: String) -> String { "\(receiver):skipped" }

  /// The entry in `sent` of an alert that this receiver has refused for good.
  package static func droppedMark(for receiver: String) -> String { "\(receiver):dropped" }

  /// The receivers that have accepted the alert.
  package var receivers: [String] {
    let suffix = ":firing"
    let names: [String] = sent.filter { $0.hasSuffix(suffix) }.map { String($0.dropLast(suffix.count)) }
    return names.filter { !sent.contains(Self.droppedMark(for: $0)) }
  }

  /// The alerts that any of the managers knows, oldest first.
  package static func all(from nodes: [NodeMonitoring]) -> [Alert] {
    let alerts = Dictionary(nodes.flatMap(\.alerts).map { ($0.id, $0) }) { one, other in
      var merged = one.resolvedMilliseconds == nil ? other : one
      merged.sent = Set(one.sent + other.sent).sorted()
      return merged
    }
    return alerts.values.sorted { ($0.startedMilliseconds, $0.id) < ($1.startedMilliseconds, $1.id) }
  }
}
