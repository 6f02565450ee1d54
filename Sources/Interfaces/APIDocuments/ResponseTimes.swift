/// A histogram of the times until a response's header. Histograms add up across nodes and intervals, which
/// percentiles do not. Property names are the JSON keys.
public struct ResponseTimes: Hashable, Codable, Sendable {
  /// The number of responses for each time in milliseconds. HAProxy rounds a time by 5% at most.
  public private(set) var counts: [Int: UInt64]

  package init(_ counts: [Int: UInt64] = [:]) { self.counts = counts }

  public var count: UInt64 { counts.values.reduce(0, &+) }
  public var totalMilliseconds: Double { counts.reduce(0) { $0 + Double($1.key) * Double($1.value) } }

  /// The mean, which is nil without responses, as are the percentiles.
  public var meanMilliseconds: Int? {
    count == 0 ? nil : Int(exactly: (totalMilliseconds / Double(count)).rounded())
  }

  public var medianMilliseconds: Int? { percentile(50) }
  public var p95Milliseconds: Int? { percentile(95) }

  /// The number of responses that took this long or less.
  package func count(withinMilliseconds limit: Int) -> UInt64 {
    counts.reduce(0) { $1.key <= limit ? $0 &+ $1.value : $0 }
  }

  package mutating func add(_ other: ResponseTimes) { counts.merge(other.counts, uniquingKeysWith: &+) }

  /// The responses after an earlier reading of the same counters. A counter that has fallen has begun again.
  package func since(_ earlier: ResponseTimes) -> ResponseTimes {
    var added: [Int: UInt64] = [:]
    for (milliseconds, now) in counts {
      let before = earlier.counts[milliseconds] ?? 0
      if now != before { added[milliseconds] = now > before ? now - before : now }
    }
    return ResponseTimes(added)
  }

  /// The shortest time within which this share of the responses began (the nearest-rank method).
  private func percentile(_ percent: Double) -> Int? {
    let rank = Double(count) * percent / 100
    var reached = 0.0
    for (milliseconds, responses) in counts.sorted(by: { $0.key < $1.key }) where responses > 0 {
      reached += Double(responses)
      if reached >= rank { return milliseconds }
    }
    return nil
  }
}
