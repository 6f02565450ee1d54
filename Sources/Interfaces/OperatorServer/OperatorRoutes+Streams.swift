import APIDocuments
import APITransport
import AsyncAlgorithms
import Cluster
import HTTPTypes
import Hummingbird
import Manager
import NIOCore
import ServerSupport
import ServiceLifecycle
import Timing

// Streams: server-sent events for documents, JSON lines for logs. Each sends data at least every few seconds,
// so that both ends notice a broken connection. All end when the server shuts down.

extension OperatorRoutes {
  @Sendable func watch(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let stack = request.parameter("stack")
    let awaited = try request.number("after", as: UInt64.self) ?? 0
    return try await eventStream(from: ProgressReport?.none) { last in
      // After a stale report the stream ends, so that the client switches to a manager with a quorum.
      if last?.isCurrent == false { return nil }
      if let last {
        let local = await self.reader(for: context).progress(ofStack: stack)
        if last.isEquivalent(to: local), !local.reaches(awaited, before: last) { return [] }
      }
      let progress = await self.confirmedReader(for: context).progress(ofStack: stack)
      last = progress
      return [ServerSentEvent(ProgressReport.eventName, progress)]
    }
  }

  func historyStream(after start: UInt64) async throws -> Response {
    try await eventStream(from: start) { last in
      let page = await self.reader().history(after: last)
      last = max(last, page.appliedIndex)
      return page.records.map { ServerSentEvent(HistoryPage.eventName, $0, id: $0.index) }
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

  func getRequests(_ request: Request, _ context: OperatorContext, kind: FailedRequestPage.Kind) async throws
    -> Response
  {
    let service = try loggedService(context)
    let query = FailedRequestPage.Query(
      kind: kind, tail: try request.number("tail", as: Int.self),
      sinceMilliseconds: try request.number("since", as: Int64.self),
      from: try request.number("from", as: Int.self))
    return .json(try await configuration.failedRequests?(service, query) ?? FailedRequestPage())
  }

  func getLogs(_ request: Request, _ context: OperatorContext, isMasked: Bool) async throws -> Response {
    let service = try loggedService(context)
    let until = try request.number("until", as: Int64.self) ?? .max
    let follows = request.flag("follow")
    let lines = try await gateway.logs(
      of: service, tail: try request.number("tail", as: Int.self),
      sinceMilliseconds: try request.number("since", as: Int64.self, atMost: Self.lastTime), follows: follows)
    return try stream(contentType: "application/x-ndjson") { writer in
      // A day's log has millions of lines, so they are written in batches unless the reader follows them.
      var batch = ByteBuffer()
      do {
        for try await part in lines.withBeats(every: configuration.keepAlive).cancelOnGracefulShutdown() {
          switch part {
          case .element(var line):
            guard line.wallClockMilliseconds <= until,
              let text = isMasked
                ? await gateway.view().state.maskedOutput(line.text, of: line.task) : line.text
            else { continue }
            line.text = text
            batch.writeImmutableBuffer(LogText.buffer(line))
            if !follows, batch.readableBytes < LogText.batchBytes { continue }
          case .beat: batch.writeImmutableBuffer(LogText.keepAlive)
          case .end: break
          }
          if batch.readableBytes > 0 { try await writer.write(batch) }
          batch = ByteBuffer()
          // When following, the stream stays open even if there are no containers yet.
          if case .end = part, !follows { return }
        }
      } catch {
        // The lines before the error still count, if the reader is there.
        if batch.readableBytes > 0 { try? await writer.write(batch) }
        throw error
      }
      // Lines are missing, so the response must not appear complete.
      if !follows { throw CancellationError() }
    }
  }

  /// The largest time, in milliseconds since 1970, that does not overflow in nanoseconds.
  private static let lastTime = Int64.max / 1_000_000

  // MARK: Shared by all streams

  /// Streams the events that `next` returns: at once, then after each change of the view, until it returns
  /// nil. Only a manager with a quorum starts a stream. One that has not heard from a leader for a while ends
  /// its streams, so that clients switch to another manager.
  func eventStream<Place: Sendable>(
    from start: Place, next: @escaping @Sendable (inout Place) async -> [ServerSentEvent]?
  ) async throws -> Response {
    guard await hasRecentLeaderContact() else {
      throw APIFailure(
        .serviceUnavailable, .noQuorum, "it has not heard from a leader for several seconds",
        isTemporary: true)
    }
    guard await confirmedReader().isCurrent else { throw GatewayError.noQuorum }
    return try stream(contentType: "text/event-stream") { writer in
      var place = start
      try await writer.write(contentsOf: (await next(&place) ?? []).map(\.buffer))
      let ticks = merge(await gateway.changes(), beats(every: configuration.keepAlive))
      for await _ in ticks.cancelOnGracefulShutdown() {
        guard await hasRecentLeaderContact(), let events = await next(&place) else { break }
        try await writer.write(
          contentsOf: events.isEmpty ? [ServerSentEvent.keepAlive] : events.map(\.buffer))
        // Coalesces rapid changes: clients need the latest state, not every intermediate step.
        try await Task.sleep(for: configuration.eventInterval)
      }
    }
  }

  private func hasRecentLeaderContact() async -> Bool {
    await gateway.view().unconfirmedFor.milliseconds <= ViewAge.toleratedMilliseconds
  }

  func stream(
    contentType: String, _ body: @escaping @Sendable (inout any ResponseBodyWriter) async throws -> Void
  ) throws -> Response {
    guard streams.enter() else {
      throw APIFailure(
        .serviceUnavailable, .overloaded, "too many streams are open at this manager", isTemporary: true)
    }
    let slot = StreamSlot(streams)
    return Response(
      status: .ok, headers: [.contentType: contentType, .cacheControl: "no-store"],
      body: ResponseBody { writer in
        try await body(&writer)
        try await writer.finish(nil)
        withExtendedLifetime(slot) {}
      })
  }
}

/// One slot of the stream limit. It is released with the response, even if the body is never written.
private final class StreamSlot: Sendable {
  private let streams: StreamLimit

  init(_ streams: StreamLimit) { self.streams = streams }

  deinit { streams.leave() }
}

extension ProgressReport {
  /// Whether only the applied index differs. Controller decisions and purges raise it constantly.
  fileprivate func isEquivalent(to other: ProgressReport) -> Bool {
    var other = other
    other.appliedIndex = appliedIndex
    return self == other
  }

  /// Whether the awaited log entry was applied since the last report. A waiting client needs that report even
  /// if nothing else changed.
  fileprivate func reaches(_ index: UInt64, before last: ProgressReport) -> Bool {
    last.appliedIndex < index && index <= appliedIndex
  }
}

/// Lines of JSON; an empty one keeps the connection alive.
enum LogText {
  static let keepAlive = ByteBuffer(string: "\n")
  static let batchBytes = 32 << 10

  static func buffer(_ line: LogLine) -> ByteBuffer { ByteBuffer(string: JSON.text(line) + "\n") }
}

/// One event of a stream (HTML Living Standard, section 9.2).
struct ServerSentEvent {
  let name: String
  let data: String
  let id: UInt64?

  init(_ name: String, _ document: some Encodable, id: UInt64? = nil) {
    self.name = name
    data = JSON.text(document)
    self.id = id
  }

  /// A comment line, which clients ignore.
  static let keepAlive = ByteBuffer(string: ":\n\n")

  var buffer: ByteBuffer {
    let idLine = id.map { "id: \($0)\n" } ?? ""
    return ByteBuffer(string: "\(idLine)event: \(name)\ndata: \(data)\n\n")
  }
}
