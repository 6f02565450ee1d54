public import APIDocuments
import APITransport
import AsyncHTTPClient
public import Cluster
import NIOCore
import Support

// Streaming requests. A broken stream is resumed, at another manager if necessary.

extension OperatorClient {
  /// A progress report after each change. Ends with `ClientError` when no manager is reachable any more.
  ///
  /// - Parameter index: the first report that shows this entry comes even if it says nothing else that is new.
  public func progress(
    ofStack stack: String? = nil, after index: UInt64 = 0
  ) -> AsyncThrowingStream<ProgressReport, any Error> {
    following { _ in
      Question("/v1/watch" + Self.query([("stack", stack), ("after", index > 0 ? "\(index)" : nil)]))
    } place: { (_: ProgressReport) in
      0
    } isIncomplete: {
      $0.unheard != nil
    }
  }

  /// The history after an index, including new records as they are applied.
  public func followHistory(after index: UInt64) -> AsyncThrowingStream<HistoryPage.Record, any Error> {
    following(from: index) { place in
      Question("/v1/history?follow=1&after=\(place)")
    } place: { (record: HistoryPage.Record) in
      record.index
    }
  }

  /// The purges after an index, including new ones as they are applied.
  public func followPurges(after index: UInt64) -> AsyncThrowingStream<PurgeLog.Record, any Error> {
    following(from: index) { place in
      Question("/v1/purges?follow=1&after=\(place)")
    } place: { (record: PurgeLog.Record) in
      record.index
    }
  }

  /// The output of a service's containers on one node. A followed stream resumes when the node's manager
  /// restarts.
  ///
  /// - Parameters:
  ///   - tail: the number of last lines of each container; nil for all.
  ///   - since: milliseconds since 1970.
  public func logs(
    of service: ServiceName, at manager: Manager, tail: Int?, sinceMilliseconds: Int64?, follows: Bool,
    isMasked: Bool = false, untilMilliseconds: Int64? = nil
  ) -> AsyncThrowingStream<LogLine, any Error> {
    .producing(buffering: Self.waitingElements) { yield in
      var place = LogPosition()
      /// Connections in a row that brought nothing; nil before the first that brought something.
      var failures: Int?
      while true {
        let start = place.startMilliseconds
        let query = Self.query([
          ("tail", start == nil ? tail.map(String.init) : nil),
          ("since", (start ?? sinceMilliseconds).map(String.init)), ("follow", follows ? "1" : nil),
          ("until", untilMilliseconds.map(String.init)),
        ])
        do {
          let body = try await self.open(
            Question("/v1/logs/\(service.stack)/\(service.service)\(isMasked ? "/masked" : "")" + query),
            at: manager)
          try await self.read(body) { text in
            failures = 0
            guard !text.isEmpty else { return }
            let line = try JSON.decode(LogLine.self, from: text.utf8)
            if !follows || place.take(line) { try await yield(line) }
          }
          guard follows else { return }
        } catch let error as DecodingError {
          throw ClientError.unreadable(error)
        } catch {
          guard follows, let count = failures, count < Self.maximumAttempts else { throw error }
          failures = count + 1
        }
        place.reopen()
        try await Task.sleep(for: Self.pause)
      }
    }
  }

  /// A page of the requests to a service that have failed or were slow at one node.
  public func failedRequests(of service: ServiceName, _ query: FailedRequestPage.Query, at manager: Manager)
    async throws -> FailedRequestPage
  {
    let parameters = Self.query([
      ("tail", query.tail.map { "\($0)" }), ("since", query.sinceMilliseconds.map { "\($0)" }),
      ("from", query.from.map { "\($0)" }),
    ])
    do {
      return try await document(
        "/v1/logs/\(service)/\(query.kind)-requests" + parameters, nil, at: manager, within: .seconds(10))
    } catch let failure as NodeFailure where failure.code == .notFound && query.kind == .slow {
      throw NodeFailure("its version does not record them; upgrade the node", code: .notFound)
    }
  }

  /// Decodes server-sent events, and reconnects when the stream breaks or another manager has a complete view.
  private func following<Document: Decodable & Sendable>(
    from start: UInt64 = 0, question: @escaping @Sendable (UInt64) -> Question,
    place: @escaping @Sendable (Document) -> UInt64,
    isIncomplete: @escaping @Sendable (Document) -> Bool = { _ in false }
  ) -> AsyncThrowingStream<Document, any Error> {
    .producing(buffering: Self.waitingElements) { yield in
      var last = start
      while true {
        let body = try await self.openWithRetries(question(last))
        var hasSearched = false
        do {
          try await self.read(body) { line in
            guard line.hasPrefix("data: ") else { return }
            let document = try JSON.decode(Document.self, from: line.utf8.dropFirst(6))
            // The manager that gives a complete status is asked first from then on.
            if isIncomplete(document), !hasSearched, let status = try? await self.status(),
              status.freshness.warning == nil
            {
              throw NodeFailure("its view is incomplete")
            }
            hasSearched = isIncomplete(document)
            last = place(document)
            try await yield(document)
          }
        } catch let error as DecodingError {
          throw ClientError.unreadable(error)
        } catch {
          // The next connection resumes a broken stream.
        }
        try await Task.sleep(for: .milliseconds(100))
      }
    }
  }

  /// Reads a stream line by line. Silence counts toward the timeout only while the reader waits, so a slow
  /// reader does not make the manager seem gone.
  private func read(
    _ body: HTTPClientResponse.Body, _ take: (String) async throws -> Void
  ) async throws {
    var lines = LineSplitter()
    var silentBeats = 0
    for try await part in body.withBeats(every: .nanoseconds(silence.nanoseconds / 10)) {
      switch part {
      case .element(let buffer):
        silentBeats = 0
        for line in lines.append(buffer) { try await take(line) }
      case .beat:
        silentBeats += 1
        guard silentBeats < 10 else { throw HTTPClientError.readTimeout }
      case .end: return
      }
    }
  }

  /// The number of consecutive attempts to open a stream, and the pause between them.
  private static let maximumAttempts = 10
  private static let pause = Swift.Duration.milliseconds(500)

  /// Retries, to outlast an election or a manager's restart.
  private func openWithRetries(_ question: Question) async throws -> HTTPClientResponse.Body {
    var failures = 0
    return try await waitFor(every: Self.pause) { () -> HTTPClientResponse.Body? in
      do throws(ClientError) {
        return try await open(question)
      } catch {
        failures += 1
        guard error.attempts != nil, failures < Self.maximumAttempts else { throw error }
        return nil
      }
    }
  }

  /// The number of elements that are buffered before backpressure applies.
  private static let waitingElements = 256
}

/// Cuts a stream of bytes into lines.
struct LineSplitter {
  private var rest: [UInt8] = []

  /// The lines that these bytes complete, without their ends.
  mutating func append(_ buffer: ByteBuffer) -> [String] {
    var lines: [String] = []
    for byte in buffer.readableBytesView {
      if byte == UInt8(ascii: "\n") {
        lines.append(String(decoding: rest, as: UTF8.self))
        rest.removeAll(keepingCapacity: true)
      } else {
        rest.append(byte)
      }
    }
    return lines
  }
}
