import NIOCore

/// Sends `PURGE` requests to a Varnish with a site's own VCL.
struct HTTPPurgeClient: Sendable {
  let endpoint: Endpoint
  let group: any EventLoopGroup

  /// The probe only connects: with Plone's usual VCL each `PURGE` adds a ban, and a `GET` may reach the
  /// backend.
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

  func answer(to request: PurgeRequest) async throws(VarnishError) -> StatusLineDecoder.Answer {
    let line = try await connect(StatusLineDecoder())
    let answers = try? await line.sendForNow([request.head])
    await line.close()
    return answers?.first ?? StatusLineDecoder.Answer(status: PurgeReplyDecoder.notFromVarnish)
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
    try await connect(PurgeReplyDecoder(checksSender: true))
  }

  private func connect<Decoder: ByteToMessageDecoder & Sendable>(
    _ decoder: Decoder
  ) async throws(VarnishError) -> Line<PurgeText, Decoder.InboundOut> where Decoder.InboundOut: Sendable {
    try await Line.open(
      to: endpoint, on: group, decoder: decoder, connectTimeoutMilliseconds: 1_000,
      replyTimeoutMilliseconds: 5_000)
  }
}

/// Decodes the status of each response, and keeps its reason phrase.
struct StatusLineDecoder: NIOSingleStepByteToMessageDecoder {
  struct Answer: Equatable, Sendable {
    var status: Int
    var line: String?
  }

  private var replies = PurgeReplyDecoder(checksSender: true)

  init() { replies.keptHeader = "http/1." }

  mutating func decode(buffer: inout ByteBuffer) throws -> Answer? {
    try replies.decode(buffer: &buffer).map { Answer(status: $0, line: replies.keptValue) }
  }

  mutating func decodeLast(buffer: inout ByteBuffer, seenEOF: Bool) throws -> Answer? {
    try decode(buffer: &buffer)
  }
}
