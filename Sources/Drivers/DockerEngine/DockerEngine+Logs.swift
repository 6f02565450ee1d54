internal import AsyncHTTPClient
public import Cluster
internal import NIOCore
internal import Support
internal import Timing

extension DockerEngine {
  /// How often a followed service is polled for new tasks.
  private static let newTaskPollInterval = Duration.seconds(1)
  /// The number of lines buffered for a reader before backpressure reaches the engine.
  private static let waitingLines = 1024

  /// The lines of a task's, a service's or a stack's containers on this node. Lines of one container keep their order,
  /// those of several interleave as they come.
  ///
  /// - Returns: a sequence that throws `DockerError`, and that ends at once when there is no such container and the
  ///   query does not follow.
  public func logs(_ query: LogQuery) -> AsyncThrowingStream<LogLine, any Error> { logs(query) { $0 } }

  /// Like `logs(_:)`, but maps each line. Wrapping the stream in another one would lose its backpressure.
  public func logs<Line: Sendable>(
    _ query: LogQuery, as transform: @escaping @Sendable (LogLine) -> Line
  ) -> AsyncThrowingStream<Line, any Error> {
    .producing(buffering: Self.waitingLines) { yield in
      try await self.collect(query) { line in try await yield(transform(line)) }
    }
  }

  /// The last lines of a task's output, for messages about it. Secrets are not redacted.
  public func lastLogLines(of task: TaskID, count: Int) async throws -> [String] {
    var lines: [String] = []
    for try await line in logs(LogQuery(scope: .task(task), tail: count)) { lines.append(line.text) }
    return lines.suffix(count)
  }

  func lastLines(of container: ContainerDetails, count: Int) async throws -> [String] {
    let lines = Mailbox()
    try await withDeadline(.seconds(5), what: "read the container's last lines") { [self] in
      try await read(container, LogSpan(tail: count)) { await lines.append($0.text) }
    }
    return await lines.texts.suffix(count).filter { !$0.isEmpty }
  }

  private actor Mailbox {
    var texts: [String] = []
    func append(_ text: String) { texts.append(text) }
  }

  private func collect(
    _ query: LogQuery, _ deliver: @escaping @Sendable (LogLine) async throws -> Void
  ) async throws {
    let labels = query.scope.labels
    try await withThrowingTaskGroup(of: Void.self) { group in
      var known: Set<String> = []
      var knownTasks: Set<TaskID> = []
      while true {
        // A container has no log while it is being created or removed.
        for container in try await containers(labels: labels)
        where !["created", "removing", "dead"].contains(container.state)
          && known.insert(container.id).inserted
        {
          guard let task = Labels.taskID(container.labels[Labels.task]) else { continue }
          knownTasks.insert(task)
          group.addTask { [self] in
            do {
              guard let details = try await details(of: container.id) else {
                return try await replay(task, query, deliver)
              }
              try await read(details, query.span) { line in
                if let line = LogLine(line, container.labels) { try await deliver(line) }
              }
            } catch DockerError.refused(_, let status, _) where status == 404 || status == 409 {
              // It was removed since the listing.
              try await replay(task, query, deliver)
            }
          }
        }
        for record in await endedTasks(sinceMilliseconds: query.sinceNanoseconds.map { $0 / 1_000_000 })
        where query.scope.contains(record) && !record.container.isEmpty
          && knownTasks.insert(record.task).inserted
        {
          known.insert(record.container)
          try await replay(record.task, query, deliver)
        }
        if case .task = query.scope { break }
        guard query.follows else { break }
        try await sleep(Self.newTaskPollInterval)
      }
      try await group.waitForAll()
    }
  }

  /// Delivers the archived lines of a task whose container is gone.
  private func replay(_ task: TaskID, _ query: LogQuery, _ deliver: (LogLine) async throws -> Void)
    async throws
  {
    guard let archive, let record = await archive.index.entries[task]?.record else { return }
    try await archive.read(task, query.span) { line in
      try await deliver(
        LogLine(
          task: task, service: record.name, slot: record.slot, stream: line.stream,
          nanoseconds: line.nanoseconds, text: line.text))
    }
  }

  func read(
    _ container: ContainerDetails, _ span: LogSpan, _ deliver: (LogLines.Line) async throws -> Void
  ) async throws {
    let body = try await client.stream(request(container, span))
    var lines = LogLines()
    var frames = LogFrames()
    var splitter = LineSplitter()
    try await client.translated {
      for try await chunk in body {
        // With a terminal there is one output, unframed.
        let messages =
          container.config.hasTerminal
          ? splitter.lines(in: chunk.readableBytesView).map {
            LogFrames.Frame(stream: .output, bytes: $0 + [0x0a])
          }
          : try messages(in: chunk, &frames)
        for message in messages {
          if let line = lines.line(after: message.bytes, on: message.stream) { try await deliver(line) }
        }
      }
      if let line = lines.line(after: splitter.finish(), on: .output) { try await deliver(line) }
      for line in lines.finish() { try await deliver(line) }
    }
  }

  private func messages(in chunk: ByteBuffer, _ frames: inout LogFrames) throws -> [LogFrames.Frame] {
    do { return try frames.frames(in: chunk.readableBytesView) } catch {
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
      ], what: "read the log of \(container.name.drop { $0 == "/" })")
  }
}

/// The range of a container's log to read.
struct LogSpan {
  var tail: Int?
  var sinceNanoseconds: Int64?
  var follows = false
}

extension LogQuery {
  fileprivate var span: LogSpan { LogSpan(tail: tail, sinceNanoseconds: sinceNanoseconds, follows: follows) }
}

extension LogQuery.Scope {
  fileprivate func contains(_ record: TaskRecord) -> Bool {
    switch self {
    case .task(let task): record.task == task
    case .service(let name): record.name == name
    case .stack(let stack): record.name.stack == stack
    }
  }

  fileprivate var labels: [String: String] {
    switch self {
    case .task(let task): [Labels.task: task.description]
    case .service(let name): [Labels.stack: name.stack, Labels.service: name.service]
    case .stack(let stack): [Labels.stack: stack]
    }
  }
}

extension LogLine {
  /// Nil when the container lacks Tercet's labels.
  fileprivate init?(_ line: LogLines.Line, _ labels: [String: String]) {
    guard let task = Labels.taskID(labels[Labels.task]), let stack = labels[Labels.stack],
      let service = labels[Labels.service], let slot = labels[Labels.slot].flatMap({ Int($0) })
    else { return nil }
    self.init(
      task: task, service: ServiceName(stack: stack, service: service), slot: slot, stream: line.stream,
      nanoseconds: line.nanoseconds, text: line.text)
  }
}
