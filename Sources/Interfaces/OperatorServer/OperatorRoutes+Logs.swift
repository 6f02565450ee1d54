import APIDocuments
import APITransport
import Cluster
import HTTPTypes
import Hummingbird
import Manager
import NIOCore
import ServerSupport
import ServiceLifecycle

// This node's logs, as lines of JSON. An empty line keeps the connection alive.

extension OperatorRoutes {
  func addContainerLogRoutes(to router: Router<OperatorContext>) {
    route(router, .get, "/v1/logs/{stack}", for: .deployer) { request, context in
      let stack = try context.parameters.require("stack")
      try context.require(stack: stack)
      guard isValidName(stack) else {
        throw APIFailure(.badRequest, .badRequest, "\(stack.prefix(63)) is not a valid stack name")
      }
      return try send(await gateway.logs(of: .stack(stack), request.logRange()), for: request)
    }
    route(router, .get, "/v1/logs/{stack}/{service}", for: .logReader) { request, context in
      try send(await gateway.logs(of: .service(loggedService(context)), request.logRange()), for: request)
    }
    route(router, .get, "/v1/logs/{stack}/{service}/masked", for: .deployer, getMaskedLogs)
    route(router, .get, "/v1/logs/{stack}/{service}/failed-requests", for: .logReader) {
      try await getRequests($0, $1, kind: .failed)
    }
    route(router, .get, "/v1/logs/{stack}/{service}/slow-requests", for: .logReader) {
      try await getRequests($0, $1, kind: .slow)
    }
  }

  /// Container output may contain passwords, so an operator needs rights to the stack.
  private func loggedService(_ context: OperatorContext) throws -> ServiceName {
    let parts = (try context.parameters.require("stack"), try context.parameters.require("service"))
    if try context.requireCaller().grant != nil { try context.require(stack: parts.0) }
    guard let service = ServiceName("\(parts.0)/\(parts.1)") else {
      throw APIFailure(.badRequest, .badRequest, "\(parts.0)/\(parts.1) is not a valid service name")
    }
    return service
  }

  private func getRequests(_ request: Request, _ context: OperatorContext, kind: FailedRequestPage.Kind)
    async throws
    -> Response
  {
    let service = try loggedService(context)
    let query = FailedRequestPage.Query(
      kind: kind, tail: try request.number("tail", as: Int.self),
      sinceMilliseconds: try request.number("since", as: Int64.self),
      from: try request.number("from", as: Int.self))
    return .json(try await configuration.failedRequests?(service, query) ?? FailedRequestPage())
  }

  @Sendable private func getMaskedLogs(_ request: Request, _ context: OperatorContext) async throws
    -> Response
  {
    let log = try await gateway.logs(of: .service(loggedService(context)), request.logRange())
    return try send(log, for: request) { lines in
      let state = await gateway.view().state
      return lines.compactMap { line in
        guard let text = state.maskedOutput(line.text, of: line.task) else { return nil }
        var masked = line
        masked.text = text
        return masked
      }
    }
  }

  /// A client that has asked for `errors` gets a `LogGap` for each part that cannot be read. For other clients, the
  /// response breaks off, so that it does not appear complete.
  func send<Line: TimedLine>(
    _ log: LogStream<Line>, for request: Request,
    editing edit: @escaping @Sendable ([Line]) async -> [Line] = { $0 }
  ) throws -> Response {
    let follows = request.flag("follow")
    let sendsGaps = request.flag("errors")
    @Sendable func gap(_ reason: String) -> ByteBuffer {
      ByteBuffer(string: JSON.text(LogGap(error: reason.escapingControls)) + "\n")
    }
    return try stream(contentType: "application/x-ndjson") { writer in
      var hasUnsentGap = false
      var hasEnded = false
      do {
        for try await part in log.withBeats(every: configuration.keepAlive).cancelOnGracefulShutdown() {
          switch part {
          case .element(.lines(let lines)):
            var bytes: [UInt8] = []
            for line in await edit(lines) {
              bytes += line.json
              bytes.append(UInt8(ascii: "\n"))
            }
            if !bytes.isEmpty { try await writer.write(ByteBuffer(bytes: bytes)) }
          case .element(.missing(let reason)) where sendsGaps: try await writer.write(gap(reason))
          case .element(.missing): hasUnsentGap = true
          case .beat: try await writer.write(ByteBuffer(string: "\n"))
          case .end: hasEnded = true
          }
          // When following, the stream stays open even if there are no containers yet.
          if hasEnded, !follows { break }
        }
      } catch {
        guard sendsGaps, !(error is CancellationError) else { throw error }
        return try await writer.write(gap("\(error)"))
      }
      if !follows, !hasEnded || hasUnsentGap { throw CancellationError() }
    }
  }
}

extension Request {
  /// - Throws: `APIFailure` for a malformed number.
  func logRange() throws -> LogRange {
    // A later time would overflow in nanoseconds.
    let lastTime = Int64.max / 1_000_000
    return LogRange(
      tail: try number("tail", as: Int.self),
      sinceMilliseconds: try number("since", as: Int64.self, atMost: lastTime),
      untilMilliseconds: try number("until", as: Int64.self).map { min($0, lastTime - 1) },
      follows: flag("follow"))
  }
}
