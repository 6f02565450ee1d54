internal import AsyncHTTPClient
internal import NIOCore
internal import NIOHTTP1
internal import Support

/// The range of a container's log to read.
struct LogSpan {
  var tail: Int?
  var sinceNanoseconds: Int64?
  /// The end of the span, inclusive.
  var untilNanoseconds: Int64?
  var follows = false
  /// Whether an engine that loses followed lines in a rotation is polled instead.
  var mayPoll = false
}

extension DockerEngine {
  /// The engine writes each line separately, and waking up for a few lines costs more than handling them. So a pause
  /// follows a small read. It is too short for the engine to fill the socket, which takes about 200 lines.
  private static let smallReadBytes = 16 << 10
  private static let gatheringPause = Swift.Duration.microseconds(300)

  /// Reads one container's log from the engine.
  func read(
    _ container: ContainerDetails, _ span: LogSpan, to deliver: (LogLines.Line) async throws -> Void
  ) async throws {
    let body = try await client.stream(request(container, span))
    var lines = LogLines()
    var frames = LogFrames()
    var splitter = LineSplitter()
    try await client.translated {
      for try await chunk in body {
        let messages =
          container.config.hasTerminal
          ? terminalMessages(in: chunk, &splitter) : try messages(in: chunk, &frames)
        for message in messages {
          if let line = lines.line(after: message.bytes, on: message.stream) { try await deliver(line) }
        }
        if chunk.readableBytes < Self.smallReadBytes { await pause(for: Self.gatheringPause) }
      }
      if let line = lines.line(after: splitter.finish(), on: .output) { try await deliver(line) }
      for line in lines.finish() { try await deliver(line) }
    }
  }

  /// With a terminal there is one output, unframed.
  private func terminalMessages(in chunk: ByteBuffer, _ splitter: inout LineSplitter) -> [LogFrames.Frame] {
    var messages = chunk.withUnsafeReadableBytes { splitter.lines(in: $0) }.map { $0 + [0x0a] }
    if splitter.pendingBytes > LogLines.maximumLineBytes { messages.append(splitter.finish()) }
    return messages.map { LogFrames.Frame(stream: .output, bytes: $0) }
  }

  private func messages(in chunk: ByteBuffer, _ frames: inout LogFrames) throws -> [LogFrames.Frame] {
    do { return try chunk.withUnsafeReadableBytes { try frames.frames(in: $0) } } catch {
      throw DockerError.unexpectedAnswer(
        what: "read a container's log", reason: "a frame has an unknown header")
    }
  }

  private func request(_ container: ContainerDetails, _ span: LogSpan) -> EngineRequest {
    EngineRequest(
      .get, "/containers/\(container.id)/logs",
      query: [
        "stdout": "true", "stderr": "true", "timestamps": "true", "follow": span.follows ? "true" : "false",
        "tail": span.tail.map { String($0) } ?? "all",
        "since": span.sinceNanoseconds.map(Timestamp.seconds) ?? "0",
        // The engine reads "0" as no limit, and otherwise stops at the first later line.
        "until": span.untilNanoseconds.map(Timestamp.seconds) ?? "0",
      ], what: "read the log of \(container.name.drop { $0 == "/" })")
  }
}
