import APITransport
import Logging
import Manager
import NIOCore
import NIOHTTP1
import ServerSupport
import Support

/// The zone endpoint's own metrics.
struct EndpointMetrics: Sendable {
  private let accepted: Counter
  private let commit: Histogram
  private let codes: [Int: Counter]
  private let otherCodes: Counter

  private let failures: [(GatewayError?, Counter)]
  private let purgeNotice: RareNotice
  private let omissionNotice: RareNotice
  private let garbageNotice: RareNotice

  private static let knownCodes = [200, 400, 403, 404, 405, 409, 413, 414, 422, 429, 431, 503]

  init(_ registry: MetricsRegistry, server: String = "door", logger: Logger) {
    // The zone endpoint's purge series have no such label.
    let labels = server == "door" ? [] : [MetricLabel("server", server)]
    purgeNotice = RareNotice(logger)
    omissionNotice = RareNotice(logger)
    garbageNotice = RareNotice(logger)
    func refused(_ reason: String) -> Counter {
      registry.counter(
        "tercet_purges_refused_total",
        help: "PURGE requests that the client must retry, by reason, such as no quorum or overload.",
        labels: [MetricLabel("reason", reason)] + labels)
    }
    failures = [
      (.overloaded, refused("overloaded")), (.noQuorum, refused("noQuorum")), (nil, refused("other")),
    ]
    accepted = registry.counter(
      "tercet_purges_accepted_total", help: "PURGE requests committed by a majority of the managers.",
      labels: labels)
    commit = registry.histogram(
      "tercet_purge_commit_seconds", help: "Time from reading a batch of purges to its commit.",
      labels: labels)
    func counter(_ code: String) -> Counter {
      registry.counter(
        "tercet_http_requests_total", help: "HTTP requests answered, by server and status code.",
        labels: [MetricLabel("server", server), MetricLabel("code", code)])
    }
    codes = Dictionary(uniqueKeysWithValues: Self.knownCodes.map { ($0, counter(String($0))) })
    otherCodes = counter("other")
  }

  func purged(_ count: Int, in time: TimeAmount) {
    accepted.add(UInt64(count))
    commit.observe(Double(time.nanoseconds) / 1e9)
  }

  /// Counts and logs purges that the client must retry.
  func refused(_ count: Int, _ error: GatewayError) {
    let counter = failures.first { $0.0 == error }?.1 ?? failures[failures.count - 1].1
    counter.add(UInt64(count))
    purgeNotice.tell("purges were refused for now", ["reason": "\(error)", "purges": "\(count)"])
  }

  /// Logs a purge that has lost a header, because many clients do not read the answer.
  func incomplete(_ omission: String) {
    omissionNotice.tell("a purge was not carried out whole", ["reason": "\(omission)"])
  }

  /// Logs input that is not HTTP.
  func garbage(from address: SocketAddress?, _ reason: any Error) {
    garbageNotice.tell(
      "the zone endpoint received an invalid HTTP request",
      [
        "address": "\(address?.endpoint ?? "unknown")", "reason": "\(reason)",
        "remedy":
          "the zone endpoint uses plain HTTP; check the client at that address, and zoneEndpoint.allow in tercetd.yaml",
      ])
  }

  func answered(_ status: HTTPResponseStatus) {
    (codes[Int(status.code)] ?? otherCodes).add()
  }
}
