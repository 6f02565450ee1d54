/// The response times of one route's HTTP requests in one HAProxy process, since that process started.
package struct RouteTiming: Hashable, Sendable {
  enum Arrival: String {
    /// The request comes from a client. Each request enters at exactly one node.
    case entered
    /// The request comes from a router, usually that of another node.
    case forwarded
  }

  /// The last part of the key that tracks all running requests. See `Rendering.countWait`.
  static let openKey = "open"

  /// The number of responses for each rounded wait in milliseconds, for the requests that have entered here.
  package var entered: [Int: UInt64] = [:]
  /// The same for the requests that have entered elsewhere.
  package var forwarded: [Int: UInt64] = [:]
  /// The requests that have entered here and have no response header yet.
  package var inFlight: Int { max(0, unanswered) }
  /// The table's entries are read one after the other, so under load this may be off by a few, and negative.
  private var unanswered = 0

  package init() {}

  /// Reads the answer to `show table`, whose entries look like
  ///
  ///     0x55d0: key=service:shop_web/entered/3000 use=0 exp=0 conn_cnt=12 conn_cur=0
  ///
  /// - Returns: the timings by the route's name in the `Balancing`.
  static func all(in answer: String) -> [String: RouteTiming] {
    var timings: [String: RouteTiming] = [:]
    for line in answer.utf8.split(separator: UInt8(ascii: "\n")) {
      let words = line.split(separator: UInt8(ascii: " "))
      func value(_ label: String) -> Substring? {
        words.first { $0.starts(with: label.utf8) }.map { Substring($0.dropFirst(label.utf8.count)) }
      }
      let key = value("key=")?.split(separator: "/", omittingEmptySubsequences: false) ?? []
      guard key.count == 3, let route = Route.taskRouteName(ofID: key[0]),
        let arrival = Arrival(rawValue: String(key[1])),
        let total = value("conn_cnt=").flatMap({ UInt64($0) }),
        let running = value("conn_cur=").flatMap({ Int($0) })
      else { continue }
      timings[route, default: RouteTiming()].add(arrival, wait: key[2], total: total, running: running)
    }
    return timings
  }

  private mutating func add(_ arrival: Arrival, wait: Substring, total: UInt64, running: Int) {
    if arrival == .entered { unanswered += wait == Self.openKey ? running : -running }
    guard let measured = Int(wait) else { return }
    // A wait is negative if the clock was set back meanwhile.
    let milliseconds = max(0, measured)
    switch arrival {
    case .entered: entered[milliseconds, default: 0] += total
    case .forwarded: forwarded[milliseconds, default: 0] += total
    }
  }
}
