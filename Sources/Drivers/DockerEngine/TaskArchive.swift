internal import Cluster
internal import Foundation
internal import Logging
internal import Support

/// The node's memory of tasks whose containers may be gone. Exited containers would not do: they hold on to
/// volumes and networks, and `docker container prune` removes them. The actor guards the directory:
///
/// - `TASK.json` is a `TaskRecord`, `TASK.log` the tail of the task's output, and each `LogSegment` a part of the lines
///   before it. All are encrypted, because output may hold secrets.
/// - `TASK.started` marks a task that must not start again, until the task is removed.
/// - `TASK.healthy` marks a running task that has passed its health check. Docker keeps only the last five results.
/// - `TASK.early` marks a running task that has passed only an early check, of which Docker knows nothing.
actor TaskArchive {
  /// Each copy keeps a removed container's log on Docker's disk.
  private static let maximumCopiesOfSlot = 3

  nonisolated let directory: SealedDirectory
  private let budgetBytes: Int
  private let logger: Logger
  private(set) var index: ArchiveIndex
  /// The tasks whose earlier lines are not saved yet. Only the first is being copied.
  private(set) var copies: [TaskID] = []
  /// The container's name and ID, separated by a space.
  private var started: [TaskID: String] = [:]
  private var onceHealthy: Set<TaskID> = []
  private var passedEarly: Set<TaskID> = []
  /// The containers that this process is stopping: their exit is not a failure.
  private(set) var stopping: Set<String> = []

  init(directory path: String, secret: String, budgetBytes: Int, logger: Logger) {
    let directory = SealedDirectory(path, secret: secret, purpose: "tercet ended tasks")
    var index = ArchiveIndex()
    var started = [TaskID: String]()
    var onceHealthy = Set<TaskID>()
    var passedEarly = Set<TaskID>()
    var segments: [LogSegment] = []
    // The names are sorted, so that a record is read before its tail.
    for name in directory.names.sorted() {
      let parts = name.split(separator: ".").map(String.init)
      guard let task = Labels.taskID(parts.first) else { continue }
      if parts.last == "started" {
        started[task] = contents(of: "\(path)/\(name)")
      } else if parts.last == "healthy" {
        onceHealthy.insert(task)
      } else if parts.last == "early" {
        passedEarly.insert(task)
      } else if let segment = LogSegment(name: name) {
        segments.append(segment)
      } else if parts.last == "log", index.entries[task] != nil {
        index.entries[task]?.tailBytes = directory.size(of: name)
      } else if parts.last == "json", let bytes = directory.readBlocking(name),
        let record = try? JSONDecoder().decode(TaskRecord.self, from: Data(bytes))
      {
        index.entries[task] = ArchiveIndex.Entry(record: record)
      } else {
        // A crash has left it incomplete, or the node had another key.
        directory.remove(name)
      }
    }
    for var segment in segments.sorted(by: { $0.number < $1.number }) {
      segment.bytes = directory.size(of: segment.name)
      if index.entries[segment.task]?.tailBytes == nil {
        directory.remove(segment.name)
      } else {
        index.entries[segment.task]?.segments.append(segment)
      }
    }
    self.directory = directory
    self.budgetBytes = budgetBytes
    self.logger = logger
    self.index = index
    self.started = started
    self.onceHealthy = onceHealthy
    self.passedEarly = passedEarly
  }

  // MARK: Tasks that were healthy

  /// Takes all containers of the node, and returns them with `wasHealthy` and their early passes.
  func recordHealth(of containers: [ContainerObservation]) -> [ContainerObservation] {
    let running = containers.filter { $0.condition == .running }
    for task in onceHealthy.subtracting(running.map(\.task)) {
      onceHealthy.remove(task)
      unlink(path(task, "healthy"))
    }
    for container in running where container.health == .healthy && !onceHealthy.contains(container.task) {
      onceHealthy.insert(container.task)
      saveHealthMark("healthy", of: container.task)
    }
    for task in passedEarly.subtracting(running.filter { $0.health != .healthy }.map(\.task)) {
      passedEarly.remove(task)
      unlink(path(task, "early"))
    }
    return containers.map { container in
      var container = container
      container.wasHealthy = container.health == .unhealthy && onceHealthy.contains(container.task)
      if passedEarly.contains(container.task) { container.earlyCheck = .passed }
      return container
    }
  }

  func markEarlyPass(of task: TaskID) {
    passedEarly.insert(task)
    saveHealthMark("early", of: task)
  }

  /// The file is not synchronized, because a crash of the machine ends the container too.
  private func saveHealthMark(_ kind: String, of task: TaskID) {
    attempt("cannot save that a task is healthy") {
      try directory.create()
      try Data().write(to: URL(fileURLWithPath: path(task, kind)))
    }
  }

  // MARK: Tasks that start once

  func hasStarted(_ task: TaskID) -> Bool { started[task] != nil }

  /// Returns when the mark is on disk.
  func markStarted(_ task: DesiredTask, container: String) throws {
    let text = StartMark.text(for: task, container: container)
    do {
      try directory.create()
      try AtomicFile(path(task.id, "started")).write(Array(text.utf8), mode: 0o600)
    } catch {
      throw DockerError.startNotRecorded(directory: directory.path, reason: "\(error)")
    }
    started[task.id] = text
  }

  /// A task of any kind stays ended when its container is pruned, or it would get past its restart limit.
  func markEnded(_ record: TaskRecord, container: String) {
    guard !hasStarted(record.task) else { return }
    let task = DesiredTask(
      id: record.task, service: record.name, slot: record.slot, node: "", revision: record.revision,
      attempt: 0)
    attempt { try markStarted(task, container: container) }
  }

  func forgetStart(of task: TaskID) {
    if started.removeValue(forKey: task) != nil { unlink(path(task, "started")) }
  }

  /// How each marked task is reported if its container is gone.
  var lastObservations: [ContainerObservation] {
    started.map { task, text in
      let mark = StartMark(text)
      let record = index.entries[task]?.record
      let condition = ContainerObservation.Condition.exited(
        code: record?.exitCode ?? -1, outOfMemory: record?.isOutOfMemory ?? false,
        message: record.map { FailureText($0.message ?? "exit code \($0.exitCode ?? -1)") }
          ?? "its container was removed")
      return ContainerObservation(
        task: task, identity: mark.identity ?? record?.identity ?? mark.identityByName, name: mark.name,
        container: mark.container, condition: condition, health: .unchecked)
    }
  }

  // MARK: Ended tasks

  func beginStop(of container: String) { stopping.insert(container) }
  func endStop(of container: String) { stopping.remove(container) }

  /// The last five of each slot, and all that have ended since a time. The oldest is first.
  func records(since milliseconds: Int64?) -> [TaskRecord] {
    let recent = index.recent
    return index.entries.values.map(\.record)
      .filter { recent.contains($0.task) || $0.endedMilliseconds >= milliseconds ?? .max }
      .sorted { $0.task < $1.task }
  }

  /// The first record of a container stands.
  func add(_ record: TaskRecord) {
    guard index.entries[record.task]?.record.container != record.container else { return }
    remove(record.task)
    index.entries[record.task] = ArchiveIndex.Entry(record: record)
    trim()
    saveRecord(of: record.task)
  }

  func lacksLog(of task: TaskID) -> Bool { index.entries[task].map { $0.tailBytes == nil } ?? false }

  func store(tail lines: [LogLines.Line], of task: TaskID) {
    guard lacksLog(of: task) else { return }
    attempt { try directory.writeBlocking(Array(lines.map(\.stored).joined().utf8), to: "\(task).log") }
    index.entries[task]?.tailBytes = directory.size(of: "\(task).log")
    trim()
  }

  /// The removal also gives up space if the disk has filled meanwhile.
  func removeRecords(besides services: KeptLogs) {
    for (task, entry) in index.entries where !services.contains(entry.record.name) { remove(task) }
    trim()
  }

  private func trim() {
    let limit = index.limit(budget: budgetBytes, freeBytes: directory.freeBytes)
    while let eviction = index.nextEviction(limit: limit) {
      switch eviction {
      case .task(let task): remove(task)
      case .oldestSegment(let task):
        if let segment = index.entries[task]?.segments.removeFirst() { directory.remove(segment.name) }
        markIncomplete(task)
      }
    }
  }

  private func remove(_ task: TaskID) {
    guard let entry = index.entries.removeValue(forKey: task) else { return }
    for name in entry.segments.map(\.name) + ["\(task).log", "\(task).json"] { directory.remove(name) }
  }

  // MARK: Copies of earlier lines

  /// - Returns: false if the slot's tasks end faster than their logs can be copied.
  func enqueueCopy(of task: TaskID) -> Bool {
    guard let own = index.entries[task]?.record else { return false }
    // The mark stays if this process ends during the copy.
    markIncomplete(task)
    let waiting = copies.compactMap { index.entries[$0]?.record }
    guard waiting.count(where: { $0.name == own.name && $0.slot == own.slot }) < Self.maximumCopiesOfSlot
    else { return false }
    copies.append(task)
    return true
  }

  /// - Throws: `CancellationError` if the segment cannot be written, or the task has been removed from the archive.
  func store(_ bytes: [UInt8], as segment: LogSegment) async throws {
    do { try await directory.write(bytes, to: segment.name) } catch {
      logger.warning("cannot save an ended task's earlier lines", metadata: ["error": "\(error)"])
      throw CancellationError()
    }
    guard index.entries[segment.task] != nil else {
      directory.remove(segment.name)
      throw CancellationError()
    }
    var segment = segment
    segment.bytes = directory.size(of: segment.name)
    index.entries[segment.task]?.segments.append(segment)
    trim()
  }

  func endCopy(of task: TaskID, isComplete: Bool) {
    copies.removeAll { $0 == task }
    guard isComplete else { return markIncomplete(task) }
    guard index.entries[task]?.segments.first?.number == 0 else { return }
    index.entries[task]?.record.lacksLines = nil
    saveRecord(of: task)
  }

  private func markIncomplete(_ task: TaskID) {
    guard index.entries[task]?.record.lacksLines != true else { return }
    index.entries[task]?.record.lacksLines = true
    saveRecord(of: task)
  }

  // MARK: Reading

  /// Delivers a task's lines with one segment in memory. A query that reaches beyond the tail waits for the copy.
  nonisolated func read(_ task: TaskID, _ span: LogSpan, _ deliver: (LogLines.Line) async throws -> Void)
    async throws
  {
    let count = span.tail ?? .max
    let since = span.sinceNanoseconds ?? .min
    let until = span.untilNanoseconds ?? .max
    let tail = LogLines.Line.all(storedIn: try await directory.read("\(task).log") ?? [])
    if count > tail.count, since <= tail.first?.nanoseconds ?? .max {
      try await waitUntil(every: .milliseconds(100)) { await !copies.contains(task) }
      let segments = await index.entries[task]?.segments ?? []
      var laterLines = segments.reduce(tail.count) { $0 + $1.lineCount }
      for segment in segments {
        laterLines -= segment.lineCount
        guard count > laterLines, segment.newestNanoseconds >= since else { continue }
        let lines = LogLines.Line.all(storedIn: try await directory.read(segment.name) ?? [])
        for line in lines.suffix(count - laterLines) where line.nanoseconds >= since {
          guard line.nanoseconds <= until else { return }
          try await deliver(line)
        }
      }
    }
    for line in tail.suffix(count) where line.nanoseconds >= since && line.nanoseconds <= until {
      try await deliver(line)
    }
  }

  // MARK: Files

  private func path(_ task: TaskID, _ kind: String) -> String { "\(directory.path)/\(task).\(kind)" }

  private func saveRecord(of task: TaskID) {
    guard let record = index.entries[task]?.record else { return }
    attempt { try directory.writeBlocking(Array(try JSONEncoder().encode(record)), to: "\(task).json") }
  }

  /// Tasks run and are replaced even if nothing can be saved.
  private func attempt(_ failure: Logger.Message = "cannot save an ended task", _ body: () throws -> Void) {
    do { try body() } catch {
      logger.warning(failure, metadata: ["directory": "\(directory.path)", "error": "\(error)"])
    }
  }
}
