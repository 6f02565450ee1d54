public import APIDocuments
import AsyncHTTPClient
public import Cluster
import NIOCore
import Support

// The logs of one node. A followed log resumes when the node's manager restarts.

extension OperatorClient {
  /// The output of a service's or a stack's containers on one node.
  ///
  /// - Parameter isMasked: hides a service's secrets.
  public func logs(of scope: LogScope, _ range: LogRange, at manager: Manager, isMasked: Bool = false)
    -> LogStream<LogLine>
  {
    let name =
      switch scope {
      case .service(let service): service.description
      case .stack(let stack): Self.escaped(stack)
      }
    return log("/v1/logs/\(name)\(isMasked ? "/masked" : "")", range, at: manager)
  }

  /// A service's output line by line.
  ///
  /// - Returns: a stream that ends with a `NodeFailure` if the node could not read all of the output.
  public func logs(
    of service: ServiceName, at manager: Manager, tail: Int?, sinceMilliseconds: Int64?, follows: Bool
  ) -> AsyncThrowingStream<LogLine, any Error> {
    let range = LogRange(tail: tail, sinceMilliseconds: sinceMilliseconds, follows: follows)
    return .producing(buffering: Self.waitingElements) { yield in
      var failure: NodeFailure?
      for try await part in self.logs(of: .service(service), range, at: manager) {
        switch part {
        case .lines(let lines): for line in lines { try await yield(line) }
        case .missing(let reason): failure = NodeFailure(reason)
        }
        if follows, let failure { throw failure }
      }
      if let failure { throw failure }
    }
  }

  /// The log of one node's server of a database.
  public func logs(ofDatabase name: String, _ range: LogRange, at manager: Manager)
    -> LogStream<DatabaseLogLine>
  {
    log("/v1/databases/\(Self.escaped(name))/logs", range, at: manager)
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

  private func log<Line: TimedLine>(_ path: String, _ range: LogRange, at manager: Manager) -> LogStream<Line>
  {
    .producing(buffering: Self.waitingBatches) { yield in
      var place = LogPosition<Line>()
      /// Connections in a row that brought nothing; nil before the first that brought something.
      var failures: Int?
      // Each new connection would repeat them.
      var gaps: Set<LogGap> = []
      while true {
        let start = place.startMilliseconds
        let query = Self.query([
          ("tail", start == nil ? range.tail.map(String.init) : nil),
          ("since", (start ?? range.sinceMilliseconds).map(String.init)),
          ("follow", range.follows ? "1" : nil), ("until", range.untilMilliseconds.map(String.init)),
          ("errors", "1"),
        ])
        do {
          let body = try await self.open(Question(path + query), at: manager)
          try await self.read(body) { texts in
            failures = 0
            var lines = try texts.filter { !$0.isEmpty && !Self.isGap($0) }.map { try Line(json: $0) }
            if range.follows { lines = lines.filter { place.take($0) } }
            if !lines.isEmpty { try await yield(.lines(lines)) }
            for text in texts where Self.isGap(text) {
              let gap = try JSON.decode(LogGap.self, from: text)
              if gaps.insert(gap).inserted { try await yield(.missing(gap.error)) }
            }
          }
          guard range.follows else { return }
        } catch let error as DecodingError {
          throw ClientError.unreadable(error)
        } catch {
          guard range.follows, let count = failures, count < Self.maximumAttempts else { throw error }
          failures = count + 1
        }
        place.reopen()
        guard await pause(for: Self.attemptInterval) else { throw CancellationError() }
      }
    }
  }

  private static let gapPrefix = Array(#"{"error":"#.utf8)

  private static func isGap(_ line: [UInt8]) -> Bool { line.starts(with: gapPrefix) }

  /// A batch has the lines of one read, which is one TLS record of up to 16 KiB.
  private static let waitingBatches = 64
}
