import NIOCore

/// Sends `PURGE` requests to a Varnish with a site's own VCL and interprets the answers.
struct HTTPPurgeClient: Sendable {
  let endpoint: Endpoint
  /// The `Host` of probes and flushes.
  let site: String
  let group: any EventLoopGroup

  /// The optional rule in `deploy/varnish/purger-flush.vcl` answers this with `flushed`; any other VCL takes it for a page.
  var flushRequest: PurgeRequest { PurgeRequest(host: site, path: "/.tercet/flush") }
  private static let flushed = 220

  /// Only connects: with Plone's usual VCL each `PURGE` adds a ban, and a `GET` may reach the backend.
  func isReachable() async -> Bool {
    guard let line = try? await connect() else { return false }
    await line.close()
    return true
  }

  /// Checks that the VCL handles `PURGE` from this node.
  func probe() async throws(VarnishError) {
    let status = try await status(of: PurgeRequest(host: site, path: "/.tercet/probe"))
    guard Self.isPurged(status) else { throw .rulesRefusePurges(endpoint, status: status) }
  }

  /// Empties the cache; returns false if the VCL has no rule for that.
  func flush() async throws(VarnishError) -> Bool {
    if try await status(of: flushRequest) == Self.flushed { return true }
    try await probe()
    return try await status(of: flushRequest) == Self.flushed
  }

  /// Returns the requests that Varnish refuses while it accepts others.
  ///
  /// - Throws: when Varnish is unreachable or refuses every `PURGE`.
  func purge(_ requests: [PurgeRequest]) async throws(VarnishError) -> [PurgeRequest] {
    var unconfirmed: [PurgeRequest] = []
    var rest = requests[...]
    while !rest.isEmpty {
      let statuses = try await statuses(of: rest.prefix(1_000))
      let failed = zip(rest, statuses).filter { !Self.leavesNoPage($0.1) }.map(\.0)
      if !failed.isEmpty { try await probe() }
      unconfirmed += failed
      rest = rest.dropFirst(statuses.count)
    }
    // A refusal has lasting effects, so a passing fault must not count as one.
    var refused: [PurgeRequest] = []
    for request in unconfirmed where !Self.leavesNoPage(try await status(of: request)) {
      refused.append(request)
    }
    if !refused.isEmpty { try await probe() }
    return refused
  }

  /// Older VCL answers 404 for a page that is not cached.
  private static func isPurged(_ status: Int) -> Bool { (200..<300).contains(status) || status == 404 }

  /// Varnish caches nothing under an address that it redirects, declares gone or cannot parse.
  private static func leavesNoPage(_ status: Int) -> Bool {
    isPurged(status) || (300...400).contains(status) || status == 410 || status == 414
  }

  private func status(of request: PurgeRequest) async throws(VarnishError) -> Int {
    try await statuses(of: [request])[0]
  }

  /// Pipelines the requests and returns the statuses up to where Varnish closed the connection: at least one.
  private func statuses(of requests: ArraySlice<PurgeRequest>) async throws(VarnishError) -> [Int] {
    let line = try await connect()
    // The request itself may be the cause, as when it exceeds `http_req_size`; callers find out with a probe.
    let statuses = try? await line.sendForNow(requests.map(\.head))
    await line.close()
    return statuses ?? [PurgeReplyDecoder.notFromVarnish]
  }

  private func connect() async throws(VarnishError) -> PurgeLine {
    try await PurgeLine.open(
      to: endpoint, on: group, decoder: PurgeReplyDecoder(checksSender: true),
      connectTimeoutMilliseconds: 1_000, replyTimeoutMilliseconds: 5_000)
  }
}
