public import APIDocuments
import APITransport
import AsyncHTTPClient
import Cluster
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
          try await self.read(body) { lines in
            for line in lines where line.starts(with: "data: ".utf8) {
              let document = try JSON.decode(Document.self, from: line.dropFirst(6))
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

  /// Reads a stream's lines as they arrive. Silence counts toward the timeout only while the reader waits, so a slow
  /// reader does not make the manager seem gone.
  func read(
    _ body: HTTPClientResponse.Body, _ take: ([[UInt8]]) async throws -> Void
  ) async throws {
    var splitter = LineSplitter()
    var silentBeats = 0
    for try await part in body.withBeats(every: .nanoseconds(silence.nanoseconds / 10)) {
      switch part {
      case .element(let buffer):
        silentBeats = 0
        try await take(buffer.withUnsafeReadableBytes { splitter.lines(in: $0) })
      case .beat:
        silentBeats += 1
        guard silentBeats < 10 else { throw HTTPClientError.readTimeout }
      case .end: return
      }
    }
  }

  /// The number of consecutive attempts to open a stream, and the pause between them.
  static let maximumAttempts = 10
  static let attemptInterval = Swift.Duration.milliseconds(500)

  /// Retries, to outlast an election or a manager's restart.
  private func openWithRetries(_ question: Question) async throws -> HTTPClientResponse.Body {
    var failures = 0
    return try await waitFor(every: Self.attemptInterval) { () -> HTTPClientResponse.Body? in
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
  static let waitingElements = 256
}
