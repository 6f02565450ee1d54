import NIOCore

/// Sends `PURGE` requests to a Varnish with a site's own VCL.
struct HTTPPurgeClient: Sendable {
  let endpoint: Endpoint
  let group: any EventLoopGroup

  /// Only connects: with Plone's usual VCL each `PURGE` adds a ban, and a `GET` may reach the backend.
  func isReachable() async -> Bool {
    guard let line = try? await connect() else { return false }
    await line.close()
    return true
  }

  /// Varnish's status for each request.
  func answers(to requests: [PurgeRequest]) async throws(VarnishError) -> [(
    request: PurgeRequest, status: Int
  )] {
    var statuses: [Int] = []
    while statuses.count < requests.count {
      statuses += try await self.statuses(of: requests[statuses.count...].prefix(1_000))
    }
    return zip(requests, statuses).map { ($0, $1) }
  }

  func status(of request: PurgeRequest) async throws(VarnishError) -> Int {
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
