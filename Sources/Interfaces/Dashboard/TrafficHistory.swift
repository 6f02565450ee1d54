import APIDocuments

/// The traffic of the last 15 minutes on all nodes. It keeps the intervals of a node that no longer answers.
struct TrafficHistory {
  /// One interval, added up over the nodes. Property names are the JSON keys.
  struct Point: Hashable, Encodable, Sendable {
    /// The service; missing for the sum of all services.
    var service: String?
    var startMilliseconds: Int64
    var requests: UInt64
    var errors: UInt64
    var medianMilliseconds: Int?
    var p95Milliseconds: Int?
    var requestsInFlight: Int
  }

  private struct Node {
    /// The start of the interval that was incomplete at the node's last answer.
    var openMilliseconds: Int64 = 0
    var intervals: [NodeUsage.Interval] = []
  }

  private static let lengthMilliseconds: Int64 = 900_000

  private var nodes: [String: Node] = [:]

  /// The time from which the intervals of these nodes are still needed.
  func missingSince(of names: [String]) -> Int64 {
    names.map { nodes[$0]?.openMilliseconds ?? 0 }.min() ?? 0
  }

  mutating func add(_ answers: [NodeUsage]) {
    for answer in answers {
      var node = nodes[answer.node] ?? Node()
      // A manager that has restarted has lost its earlier intervals, so only those that it sends are replaced.
      let replaced = answer.history.map(\.startMilliseconds).min() ?? .max
      node.intervals.removeAll { $0.startMilliseconds >= replaced }
      node.intervals += answer.history
      node.openMilliseconds =
        answer.sampledMilliseconds - answer.sampledMilliseconds % NodeUsage.Interval.milliseconds
      nodes[answer.node] = node
    }
    let oldest = (answers.map(\.sampledMilliseconds).min() ?? 0) - Self.lengthMilliseconds
    for name in nodes.keys { nodes[name]?.intervals.removeAll { $0.startMilliseconds < oldest } }
  }

  /// For each interval with traffic, a point for all services and one for each; the oldest first.
  var points: [Point] {
    let byStart = Dictionary(grouping: nodes.values.flatMap(\.intervals), by: \.startMilliseconds)
    var points: [Point] = []
    for (start, intervals) in byStart.sorted(by: { $0.key < $1.key }) {
      points.append(Self.sum(of: intervals, service: nil, start: start))
      for (service, own) in Dictionary(grouping: intervals, by: \.service) {
        points.append(Self.sum(of: own, service: service, start: start))
      }
    }
    return points
  }

  private static func sum(of intervals: [NodeUsage.Interval], service: String?, start: Int64) -> Point {
    var times = ResponseTimes()
    for each in intervals.compactMap(\.responseTimes) { times.add(each) }
    return Point(
      service: service, startMilliseconds: start, requests: intervals.map(\.requests).reduce(0, &+),
      errors: intervals.map(\.errors).reduce(0, &+), medianMilliseconds: times.medianMilliseconds,
      p95Milliseconds: times.p95Milliseconds,
      requestsInFlight: intervals.compactMap(\.requestsInFlight).reduce(0, &+))
  }
}
