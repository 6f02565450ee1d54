public import Cluster
internal import Support
internal import Timing

/// An element of the output of several containers.
public enum ContainerLogPart: Sendable {
  case lines([LogLine])
  /// The log of this task cannot be read, or not to its end. The other logs continue.
  case missing(TaskID, any Error)
}

extension DockerEngine {
  /// How often a followed service is polled for new tasks.
  private static let newTaskPollInterval = Duration.seconds(1)
  /// The numbers of single lines and of batches that wait for a reader before backpressure reaches the engine.
  private static let waitingLines = 1024
  private static let waitingBatches = 4

  /// The lines of a task's, a service's or a stack's containers on this node, in the order of their time. If the query
  /// follows, the lines of several containers interleave as they come.
  ///
  /// - Returns: a sequence that throws `DockerError`, and that ends at once when there is no such container and the
  ///   query does not follow.
  public func logs(_ query: LogQuery) -> AsyncThrowingStream<LogLine, any Error> {
    .producing(buffering: Self.waitingLines) { yield in
      try await self.collect(query) { part in
        switch part {
        case .lines(let lines): for line in lines { try await yield(line) }
        case .missing(_, let error): throw error
        }
      }
    }
  }

  /// Reads logs like `logs(_:)`, but in batches, and an unreadable log does not end the others. It maps each
  /// part, because wrapping the stream in a plain one would lose its backpressure.
  public func logParts<Part: Sendable>(
    _ query: LogQuery, as transform: @escaping @Sendable (ContainerLogPart) -> Part
  ) -> AsyncThrowingStream<Part, any Error> {
    .producing(buffering: Self.waitingBatches) { yield in
      try await self.collect(query) { part in try await yield(transform(part)) }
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

  private typealias Deliver = @Sendable (ContainerLogPart) async throws -> Void

  private func collect(_ query: LogQuery, _ deliver: @escaping Deliver) async throws {
    if query.follows { try await follow(query, deliver) } else { try await merge(query, deliver) }
  }

  private func merge(_ query: LogQuery, _ deliver: @escaping Deliver) async throws {
    var merge = TimeMerge<LogLine> { $0.nanoseconds }
    for log in try await taskLogs(query) {
      guard let earliest = await earliestTime(of: log, query.span) else { continue }
      merge.add(from: earliest) { [self] in
        .producing(buffering: Self.waitingBatches) { yield in
          try await self.send(log, query.span) { part in
            if case .lines(let lines) = part { try await yield(lines) } else { try await deliver(part) }
          }
        }
      }
    }
    try await merge.run { try await deliver(.lines($0)) }
  }

  private func follow(_ query: LogQuery, _ deliver: @escaping Deliver) async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
      var containers: Set<String> = []
      var tasks: Set<TaskID> = []
      while true {
        for log in try await taskLogs(query) {
          let isNewTask = tasks.insert(log.task).inserted
          guard containers.insert(log.container).inserted else { continue }
          if !log.isArchived {
            group.addTask { [self] in try await send(log, query.span, to: deliver) }
          } else if isNewTask {
            try await send(log, query.span, to: deliver)
          }
        }
        if case .task = query.scope { break }
        try await sleep(Self.newTaskPollInterval)
      }
      try await group.waitForAll()
    }
  }

  private func taskLogs(_ query: LogQuery) async throws -> [TaskLog] {
    // A container has no log while it is being created or removed.
    let present = try await containers(labels: query.scope.labels)
      .filter { !["created", "removing", "dead"].contains($0.state) }.compactMap { TaskLog($0) }
    let tasks = Set(present.map(\.task))
    let ended = await endedTasks(sinceMilliseconds: query.sinceNanoseconds.map { $0 / 1_000_000 })
      .filter { query.scope.contains($0) && !$0.container.isEmpty && !tasks.contains($0.task) }
    return present + ended.map { TaskLog($0) }
  }

  /// A time that no line precedes; nil if the log has no line in the span. A node may have 2,000 archived logs, which
  /// must not all be open at once.
  private func earliestTime(of log: TaskLog, _ span: LogSpan) async -> Int64? {
    guard log.isArchived else { return .min }
    var first: Int64?
    do {
      try await archive?.read(log.task, span) { line in
        first = line.nanoseconds
        throw CancellationError()
      }
      return nil
    } catch {
      // A real failure recurs when the log is sent, which reports it.
      return first ?? .min
    }
  }

  /// Delivers one task's log in batches.
  private func send(_ log: TaskLog, _ span: LogSpan, to deliver: Deliver) async throws {
    let failure = try await LineBatcher.run(isFollowed: span.follows) { [self] batcher in
      try await read(log, span) { line in
        try await batcher.add(
          LogLine(
            task: log.task, service: log.service, slot: log.slot, stream: line.stream,
            nanoseconds: line.nanoseconds, text: line.text))
      }
    } deliver: { lines in
      try await deliver(.lines(lines))
    }
    if let failure { try await deliver(.missing(log.task, failure)) }
  }

  private func read(_ log: TaskLog, _ span: LogSpan, to deliver: (LogLines.Line) async throws -> Void)
    async throws
  {
    do {
      if !log.isArchived, let details = try await details(of: log.container) {
        if span.follows, span.mayPoll, try await !followsAcrossRotations() {
          return try await poll(details, of: log.task, span, deliver)
        }
        return try await read(details, span, to: deliver)
      }
    } catch DockerError.refused(_, let status, _) where status == 404 || status == 409 {
      // The container was removed since the listing.
    }
    try await archive?.read(log.task, span, deliver)
  }
}

/// The place of one task's output.
private struct TaskLog: Sendable {
  let task: TaskID
  let service: ServiceName
  let slot: Int
  let container: String
  /// The container is gone.
  let isArchived: Bool

  /// Returns nil when the container lacks Tercet's labels.
  init?(_ summary: ContainerSummary) {
    let labels = summary.labels
    guard let task = Labels.taskID(labels[Labels.task]), let stack = labels[Labels.stack],
      let service = labels[Labels.service], let slot = labels[Labels.slot].flatMap({ Int($0) })
    else { return nil }
    self.task = task
    self.service = ServiceName(stack: stack, service: service)
    self.slot = slot
    container = summary.id
    isArchived = false
  }

  init(_ record: TaskRecord) {
    task = record.task
    service = record.name
    slot = record.slot
    container = record.container
    isArchived = true
  }
}

extension LogQuery {
  fileprivate var span: LogSpan {
    var span = LogSpan(
      tail: tail, sinceNanoseconds: sinceNanoseconds, untilNanoseconds: untilNanoseconds, follows: follows)
    // Telemetry follows every task all the time, and an idle task must cost nothing.
    if case .task = scope { return span }
    span.mayPoll = true
    return span
  }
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
