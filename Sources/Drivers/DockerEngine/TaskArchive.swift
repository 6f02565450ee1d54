internal import Cluster
internal import Crypto
internal import Foundation
internal import Logging
internal import Support

/// The node's memory of tasks whose containers may be gone. Exited containers would not do: they hold on to
/// volumes and networks, and `docker container prune` removes them. The actor guards the directory:
///
/// - `TASK.json` is a `TaskRecord`, and `TASK.log` the end of the task's output. Both are encrypted,
///   because output may hold secrets.
/// - `TASK.started` marks a task that must not start again, until the task is removed.
/// - `TASK.healthy` marks a running task that has passed its health check. Docker keeps only the last five results.
actor TaskArchive {
  /// For each slot, as in Swarm.
  static let tasksKept = 5
  static let maximumLines = 5_000
  static let maximumLogBytes = 1 << 20
  /// The directory shares its disk with the Raft log.
  private static let maximumBytes = 64 << 20
  private static let recordBytes = 4 << 10

  private let directory: String
  private let key: SymmetricKey
  private let logger: Logger
  private(set) var records: [TaskID: TaskRecord] = [:]
  private var logBytes: [TaskID: Int] = [:]
  /// The container's name and ID, separated by a space.
  private var started: [TaskID: String] = [:]
  private var onceHealthy: Set<TaskID> = []
  /// The containers that this process is stopping: their exit is not a failure.
  private(set) var stopping: Set<String> = []

  init(directory: String, secret: String, logger: Logger) {
    let key = HKDF<SHA256>.deriveKey(
      inputKeyMaterial: SymmetricKey(data: Array(secret.utf8)), info: Array("tercet ended tasks".utf8),
      outputByteCount: 32)
    self.directory = directory
    self.key = key
    self.logger = logger
    let files = FileManager.default
    var (records, logBytes, started) = ([TaskID: TaskRecord](), [TaskID: Int](), [TaskID: String]())
    var onceHealthy: Set<TaskID> = []
    // Sorted, so that a record is read before its log.
    for name in ((try? files.contentsOfDirectory(atPath: directory)) ?? []).sorted() {
      let (path, parts) = ("\(directory)/\(name)", name.split(separator: ".").map(String.init))
      guard let task = Labels.taskID(parts.first) else { continue }
      if parts.last == "started" {
        started[task] = String(decoding: files.contents(atPath: path) ?? Data(), as: UTF8.self)
      } else if parts.last == "healthy" {
        onceHealthy.insert(task)
      } else if parts.last == "log", records[task] != nil {
        logBytes[task] = (try? files.attributesOfItem(atPath: path))?[.size] as? Int ?? 0
      } else if parts.last == "json", let data = Self.decrypt(path, with: key),
        let record = try? JSONDecoder().decode(TaskRecord.self, from: data)
      {
        records[task] = record
      } else {
        // A crash has left it incomplete, or the node had another key.
        unlink(path)
      }
    }
    self.records = records
    self.logBytes = logBytes
    self.started = started
    self.onceHealthy = onceHealthy
  }

  // MARK: Tasks that were healthy

  /// Takes all containers of the node, and returns them with `wasHealthy`.
  func recordHealth(of containers: [ContainerObservation]) -> [ContainerObservation] {
    let running = containers.filter { $0.condition == .running }
    for task in onceHealthy.subtracting(running.map(\.task)) {
      onceHealthy.remove(task)
      unlink(path(task, "healthy"))
    }
    for container in running where container.health == .healthy && !onceHealthy.contains(container.task) {
      onceHealthy.insert(container.task)
      // It is not synchronized, because a crash of the machine ends the container too.
      attempt("cannot save that a task is healthy") {
        try createDirectory()
        try Data().write(to: URL(fileURLWithPath: path(container.task, "healthy")))
      }
    }
    return containers.map { container in
      var container = container
      container.wasHealthy = container.health == .unhealthy && onceHealthy.contains(container.task)
      return container
    }
  }

  // MARK: Tasks that start once

  func hasStarted(_ task: TaskID) -> Bool { started[task] != nil }

  /// Returns when the mark is on disk.
  func markStarted(_ task: Task, container: String) throws {
    let text = "\(task.containerName) \(container)"
    do { try write(Array(text.utf8), to: path(task.id, "started")) } catch {
      throw DockerError.startNotRecorded(directory: directory, reason: "\(error)")
    }
    started[task.id] = text
  }

  /// A task of any kind stays ended when its container is pruned, or it would get past its restart limit.
  func markEnded(_ record: TaskRecord, container: String) {
    guard !hasStarted(record.task) else { return }
    let task = Task(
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
      let (words, record) = (text.split(separator: " ").map(String.init), records[task])
      let condition = ContainerObservation.Condition.exited(
        code: record?.exitCode ?? -1, outOfMemory: record?.isOutOfMemory ?? false,
        message: record.map { FailureText($0.message ?? "exit code \($0.exitCode ?? -1)") }
          ?? "its container was removed")
      return ContainerObservation(
        task: task, name: words.first ?? "", container: words.last ?? "", condition: condition,
        health: .unchecked)
    }
  }

  // MARK: Ended tasks

  func beginStop(of container: String) { stopping.insert(container) }
  func endStop(of container: String) { stopping.remove(container) }

  /// The first record of a container stands.
  func add(_ record: TaskRecord) {
    guard records[record.task]?.container != record.container else { return }
    remove(record.task)
    records[record.task] = record
    let slot = records.values.filter { $0.name == record.name && $0.slot == record.slot }
    for task in slot.map(\.task).sorted().dropLast(Self.tasksKept) { remove(task) }
    trim()
    guard records[record.task] != nil else { return }
    attempt {
      try write(try encrypted(Array(try JSONEncoder().encode(record))), to: path(record.task, "json"))
    }
  }

  func lacksLog(of task: TaskID) -> Bool { records[task] != nil && logBytes[task] == nil }

  func store(_ lines: [LogLines.Line], of task: TaskID) {
    guard lacksLog(of: task) else { return }
    let text = lines.map { "\($0.nanoseconds) \($0.stream.rawValue) \($0.text)\n" }.joined()
    logBytes[task] = text.utf8.count
    attempt { try write(try encrypted(Array(text.utf8)), to: path(task, "log")) }
    trim()
  }

  func lines(of task: TaskID) -> [LogLines.Line] {
    let bytes = Array(Self.decrypt(path(task, "log"), with: key) ?? Data())
    return bytes.split(separator: UInt8(ascii: "\n")).compactMap { line -> LogLines.Line? in
      let parts = line.split(separator: UInt8(ascii: " "), maxSplits: 2, omittingEmptySubsequences: false)
        .map { String(decoding: $0, as: UTF8.self) }
      guard parts.count == 3, let time = Int64(parts[0]), let stream = LogLine.Stream(rawValue: parts[1])
      else { return nil }
      return LogLines.Line(stream: stream, nanoseconds: time, text: parts[2])
    }
  }

  func removeRecords(besides services: Set<ServiceName>) {
    for record in records.values where !services.contains(record.name) { remove(record.task) }
  }

  /// Removes the tasks that ended first until the rest fits.
  private func trim() {
    var total = records.count * Self.recordBytes + logBytes.values.reduce(0, +)
    guard total > Self.maximumBytes else { return }
    for record in records.values.sorted(by: { $0.endedMilliseconds < $1.endedMilliseconds })
    where total > Self.maximumBytes {
      total -= Self.recordBytes + (logBytes[record.task] ?? 0)
      remove(record.task)
    }
  }

  private func remove(_ task: TaskID) {
    guard records.removeValue(forKey: task) != nil else { return }
    logBytes[task] = nil
    for kind in ["log", "json"] { unlink(path(task, kind)) }
  }

  // MARK: Files

  private func path(_ task: TaskID, _ kind: String) -> String { "\(directory)/\(task).\(kind)" }

  private func encrypted(_ bytes: [UInt8]) throws -> [UInt8] {
    // The combined form exists for every nonce of the default size.
    Array(try AES.GCM.seal(bytes, using: key).combined ?? Data())
  }

  /// Nil if the file is missing or damaged.
  private static func decrypt(_ path: String, with key: SymmetricKey) -> Data? {
    guard let data = FileManager.default.contents(atPath: path) else { return nil }
    return try? AES.GCM.open(AES.GCM.SealedBox(combined: data), using: key)
  }

  private func createDirectory() throws {
    guard !FileManager.default.fileExists(atPath: directory) else { return }
    try FileManager.default.createDirectory(
      atPath: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    try AtomicFile.synchronizeDirectory(of: directory)
  }

  private func write(_ bytes: [UInt8], to path: String) throws {
    try createDirectory()
    try AtomicFile(path).write(bytes, mode: 0o600)
  }

  /// Tasks run and are replaced even if nothing can be saved.
  private func attempt(_ failure: Logger.Message = "cannot save an ended task", _ body: () throws -> Void) {
    do { try body() } catch {
      logger.warning(failure, metadata: ["directory": "\(directory)", "error": "\(error)"])
    }
  }
}
