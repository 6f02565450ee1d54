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
        let began = ContinuousClock.now
        guard await hasRecentLeaderContact(), let events = await next(&place) else { break }
        let work = ContinuousClock.now - began
        try await writer.write(
          contentsOf: events.isEmpty ? [ServerSentEvent.keepAlive] : events.map(\.buffer))
        // Coalesces rapid changes: clients need the latest state, not every intermediate step. The report of a large
        // stack costs more and changes for longer, so the pause grows with the work.
        try await Task.sleep(for: max(configuration.eventInterval, min(work * 4, .milliseconds(500))))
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
